package setup

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

func TestCheckNamesWhatIsWrong(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	open, closed := listener.Addr().String(), "127.0.0.1:0"
	type setup = *wire.GetSetupResponse
	for want, change := range map[string]func(setup){
		"|<nil>":                  func(s setup) { s.Uids = map[string]string{"root": "0"} },
		"|wrong clock":            func(s setup) { s.Time = wire.FromTime(time.Now().Add(time.Hour)) },
		"|wrong clock: this":      func(s setup) { s.Time = wire.FromTime(time.Now().Add(-time.Hour)) },
		"|cannot reach " + closed: func(s setup) { s.RaftAddresses = []string{closed} },
		"|n1 is not in rights":    func(s setup) { s.LoginNode = false },
		"root has 7 on the controller and 0 here, a-b has 8": func(s setup) { s.Uids = map[string]string{"root": "7", "a-b": "8"} },
	} {
		s := &wire.GetSetupResponse{Time: wire.FromTime(time.Now()), ApiAddresses: []string{open}, LoginNode: true}
		change(s)
		var warnings string
		m := &Machine{Roles: []string{Controller, Login}, Holder: pki.Holder{Role: pki.Agent, Name: "n1"}, Warn: func(text string) { warnings += text }}
		err := m.check(t.Context(), s)
		if got := fmt.Sprint(warnings, "|", err); !strings.Contains(got, want) || want[0] == '|' && warnings != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A new controller replaces the one that had its address, whose port is therefore closed.
func TestCheckWarnsOfAClosedPortUnlessThisControllerReplacesIt(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	open := listener.Addr().String()
	setup := &wire.GetSetupResponse{
		Time:         wire.FromTime(time.Now()),
		ApiAddresses: []string{open, open, "127.0.0.1:0"},
		LoginNode:    true,
	}
	for role, warns := range map[string]bool{Login: true, Controller: false} {
		var warnings string
		m := &Machine{
			Roles:  []string{role},
			Holder: pki.Holder{Role: pki.Agent, Name: "n1"},
			Warn:   func(text string) { warnings += text },
		}
		if err := m.check(t.Context(), setup); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(warnings, "opens port 0") != warns {
			t.Errorf("%s: warnings %q, want one of the port: %v", role, warnings, warns)
		}
	}
}
