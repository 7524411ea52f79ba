package pmi

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/agent/pmix"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// pmixServer listens for PMIx clients. It starts the helper when the first one connects, so that a step that does not
// use PMIx pays only for the socket.
type pmixServer struct {
	server    *Server
	listener  *net.TCPListener
	variables []string                // for every task
	program   func() (string, error)  // finds the helper once
	helper    func() (*helper, error) // starts the helper once
	requests  atomic.Pointer[inbox]   // from the helper; nil until it runs
	shm       sharedMemory

	mu     sync.Mutex      // guards the fields below
	joined map[uint32]bool // the local ranks that have connected; true until they finalise
	absent []uint32        // the local ranks that have exited without connecting
}

func newPMIx(s *Server) *pmixServer {
	p := &pmixServer{server: s, joined: map[uint32]bool{}}
	p.program = sync.OnceValues(func() (string, error) { return pmix.Find(s.ctx, s.step.Environment, s.step.Dir) })
	p.helper = sync.OnceValues(func() (*helper, error) { return startHelper(p) })
	return p
}

func listenPMIx(s *Server) (*pmixServer, error) {
	p := newPMIx(s)
	if s.step.Type == PMIx {
		if _, err := p.program(); err != nil {
			return nil, err
		}
	}
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	listener, err := config.Listen(s.ctx, "tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for PMIx clients: %w", err)
	}
	p.listener = listener.(*net.TCPListener)
	p.variables = []string{
		"PMIX_NAMESPACE=" + s.step.name(), "PMIX_HOSTNAME=" + s.step.Nodes[s.step.Node],
		"PMIX_SECURITY_MODE=native,none", "PMIX_GDS_MODULE=hash", "PMIX_BFROP_BUFFER_TYPE=PMIX_BFROP_BUFFER_NON_DESC",
	}
	// A client uses the newest wire format for which it finds a variable.
	for _, version := range []string{"41", "4", "3", "21", "2"} {
		p.variables = append(p.variables,
			fmt.Sprintf("PMIX_SERVER_URI%s=%s.%d;tcp4://%s", version, s.step.serverName(), s.step.Node, listener.Addr()))
	}
	if p.shm = newSharedMemory(s.step); p.shm.path != "" {
		p.variables = append(p.variables, shmVariable+"="+p.shm.path)
	}
	if s.solo {
		p.variables = append(p.variables, "PMI_PORT="+listener.Addr().String(), "PMI_ID=0")
	}
	// MPICH 5 would refuse to choose between two protocols, also under its own mpiexec.
	if _, set := environ.Lookup(s.step.Environment, "MPIR_CVAR_PMI_VERSION"); !set && s.step.Type == Auto {
		p.variables = append(p.variables, "MPIR_CVAR_PMI_VERSION=1")
	}
	return p, nil
}

// serve passes connections to the helper until the Server is closed.
func (p *pmixServer) serve() {
	s := p.server
	defer p.listener.Close()
	defer context.AfterFunc(s.ctx, func() { _ = p.listener.Close() })()
	for {
		conn, err := p.listener.AcceptTCP()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			time.Sleep(10 * time.Millisecond) // out of descriptors
			continue
		}
		switch uid, err := localsock.TCPPeerUID(s.ctx, conn); {
		case err != nil && !errors.Is(err, localsock.ErrNoPeer):
			p.refuse(conn, err)
		case uid != os.Geteuid():
			_ = conn.Close()
		case s.solo:
			p.serveSolo(conn)
		default:
			if p.admit(conn) {
				_ = conn.Close()
			}
		}
	}
}

// admit gives the helper a copy of the connection. On failure it ends the step and takes over the connection.
func (p *pmixServer) admit(conn *net.TCPConn) bool {
	h, err := p.helper()
	if err == nil {
		err = h.pass(conn)
	}
	if err != nil {
		p.refuse(conn, err)
	}
	return err == nil
}

// refuse ends the step. If it closed the connection at once, Open MPI 5 would run as a world of one rank meanwhile.
func (p *pmixServer) refuse(conn *net.TCPConn, err error) {
	p.fail(err)
	context.AfterFunc(p.server.ctx, func() { _ = conn.Close() })
}

func (p *pmixServer) fail(err error) {
	step := p.server.step
	p.server.abort(step.Ranks[step.Node][0], 1, fmt.Sprintf("node %s: %v", step.Nodes[step.Node], err))
}

// setJoined records that a rank has connected (true) or finalised (false).
func (p *pmixServer) setJoined(rank uint32, active bool) {
	p.server.setActive(rank, active)
	p.mu.Lock()
	p.joined[rank] = active
	absent := p.absent
	p.mu.Unlock()
	if active && len(absent) > 0 {
		p.server.abortMissing(absent[0])
	}
}

// drain waits until the connection and finalization of an exited task are recorded. libpmix reports a connection before
// it serves the client, but does not wait for the reply, so a short task can exit before the report is read.
func (p *pmixServer) drain() {
	if requests := p.requests.Load(); requests != nil {
		requests.drain()
	}
}

// leave records the exit of a rank. libpmix would wait forever in a fence for one that never connected.
func (p *pmixServer) leave(rank uint32) {
	p.mu.Lock()
	awaited := false
	if _, joined := p.joined[rank]; !joined {
		p.absent = append(p.absent, rank)
		for _, active := range p.joined {
			awaited = awaited || active
		}
	}
	p.mu.Unlock()
	if awaited {
		p.server.abortMissing(rank)
	}
}

// modex fetches the data that a local rank has committed, for another node.
func (p *pmixServer) modex(rank string, done func(result []string)) {
	h, err := p.helper()
	if err != nil {
		p.fail(err)
		done(nil)
		return
	}
	h.send("modex", h.calls.add(done), rank)
}
