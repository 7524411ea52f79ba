package probe_test

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/lobby/lobbytest"
	"github.com/rowelhq/rowel/core/probe"
)

func TestSlowClientsKeepNoKubeletWaiting(t *testing.T) {
	p := probe.New(nil)
	p.Check("core", probe.OK)
	lobbytest.EndSlowClients(t, lobbytest.Port{
		Serve: p.Serve, Asks: "GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n", Says: "200 OK", Within: 5 * time.Second,
	})
}

func TestRelayOfASlowClusterWaitsForASlowProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		relay, listener := probe.NewRelay(), lobbytest.Listen()
		relay.Tolerate(15*time.Second, time.Minute)
		go func() { _ = relay.Serve(t.Context(), listener) }()
		conn := listener.Dial()
		defer conn.Close()
		time.Sleep(20 * time.Second)
		if _, err := io.WriteString(conn, "GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		if answer, err := io.ReadAll(conn); !strings.HasSuffix(string(answer), "joining") {
			t.Errorf("the answer is %q (%v)", answer, err)
		}
	})
}
