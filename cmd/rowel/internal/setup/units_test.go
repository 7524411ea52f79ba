package setup

import (
	"net"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestOnlyTheOwnControllerMayHaveItsPorts(t *testing.T) {
	host := newTestHost(t, "n1")
	listener, err := net.Listen("tcp", host.addresses[0])
	must(t, err)
	defer listener.Close()
	m := host.machine(Controller)
	must(t, m.open())

	if err := m.checkPortsFree(t.Context(), m.config); core.KindOf(err) != core.Unavailable {
		t.Errorf("while no controller runs: %v", err)
	}

	host.daemons[controllerUnit] = &daemon{} // it has not created its data yet
	defer delete(host.daemons, controllerUnit)
	if err := m.checkPortsFree(t.Context(), m.config); err != nil {
		t.Errorf("while the controller starts: %v", err)
	}
}
