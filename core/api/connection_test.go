package api

import (
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/pki"
)

// guests returns a function that makes connections as the lobby accepts them.
func guests(t *testing.T) func() *connection {
	listener := lobby.New(pipeListener{}, 1000)
	return func() *connection {
		guest := valueOf(listener.Accept())
		t.Cleanup(func() { guest.Close() })
		return withConnection(t.Context(), guest).Value(connectionKey{}).(*connection)
	}
}

type pipeListener struct{ net.Listener }

func (pipeListener) Accept() (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

func TestConnectionIsLetInOnceAndCountedUntilItCloses(t *testing.T) {
	conn := guests(t)()
	var closed []string
	conn.markAuthenticated(func() { closed = append(closed, "first") })
	conn.markAuthenticated(func() { closed = append(closed, "second") })
	sameList(t, "while it is open", closed, "second")
	conn.preAuth.Close()
	sameList(t, "afterwards", closed, "second", "first")
	same(t, "an address without a port", conn.from(), "pipe")
}

func TestRefusedCertificateProvesNoController(t *testing.T) {
	for err, want := range map[error]bool{nil: true, errInjected: false} {
		conn := &connection{}
		conn.checked.Store(&certificateCheck{holder: pki.Holder{Role: pki.Controller}, err: err})
		same(t, fmt.Sprint(err), conn.ofController(), want)
	}
}

func TestVerdictOutlastsAReloadOnlyForAnExpiredCertificateOfTheCA(t *testing.T) {
	f := newFixture(t)
	s := f.withCA()
	for name, c := range map[string]struct {
		by   *site
		left time.Duration
		kept bool
	}{"expired": {s, -time.Hour, true}, "valid": {s, time.Hour, false}, "of a CA that is gone": {newSite(t), -time.Hour, false}} {
		conn := f.presenting(c.by.leaf(pki.Agent, "n1", 0))
		conn.secure, conn.checked.Load().until = tls.Server(nil, &tls.Config{}), time.Now().Add(c.left)
		_, _ = conn.verifyCertificate(s.trust)
		same(t, name, len(conn.chain()) > 0, c.kept)
	}
}
