package shim

import (
	"bufio"
	"errors"
	"net"
	"os"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire"
)

// accept serves the srun processes of the job's user until the listener is closed.
func (s *steps) accept(listener *net.UnixListener) {
	for {
		conn, err := listener.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of descriptors: the callers wait in the backlog until steps end
			time.Sleep(steplink.Beat)
			continue
		}
		peer, err := localsock.Peer(conn)
		if err != nil || peer.Uid != s.job.info.Spec.UID && int(peer.Uid) != os.Geteuid() {
			_ = conn.Close()
			continue
		}
		s.mu.Lock()
		s.callers[conn] = int(peer.Pid)
		s.mu.Unlock()
		go s.serveConn(conn)
	}
}

// socketTransport queues messages for one srun.
type socketTransport chan *wire.StepMessage

// Post implements steplink.Transport.
func (t socketTransport) Post(m *wire.StepMessage) {
	chans.Offer(t, m)
}

// serveConn passes one srun's messages to the manager. The end of the connection means that srun has exited.
func (s *steps) serveConn(conn *net.UnixConn) {
	replies, gone := make(socketTransport, 2*steplink.Window), make(chan struct{})
	go func() {
		for {
			select {
			case <-gone:
				return
			case m := <-replies:
				_ = writeMessage(conn, m) // the reader notices a closed connection
			}
		}
	}()
	var caller string
	for in := bufio.NewReader(conn); ; {
		m := &wire.StepMessage{}
		if protodelim.UnmarshalFrom(in, m) != nil || !s.job.is(m.GetJob(), m.GetAttempt()) ||
			caller != "" && m.GetCaller() != caller {
			break
		}
		caller = m.GetCaller()
		s.Take(m, replies)
	}
	s.Take(&wire.StepMessage{Caller: caller, Undelivered: "srun has exited", Final: true}, replies)
	close(gone)
	_ = conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.callers, conn)
}
