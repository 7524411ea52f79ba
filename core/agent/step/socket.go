package step

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// socketName is where an agent listens in its spool for callers and hosts on its node.
const socketName = "steps"

// postTimeout ends a connection to an agent that hangs. Back pressure alone holds a write for about a second.
const postTimeout = 3 * time.Second

// limitWait is how long a new caller retries while its user has too many connections to the agent.
const limitWait = 5 * time.Second

// Listen makes the socket, in place of an earlier agent's. Every user of the node may connect:
// the agent knows them by their kernel's word.
func Listen(spool string) (listener *net.UnixListener, err error) {
	if listener, err = localsock.ListenPublic(filepath.Join(spool, socketName)); err != nil {
		return nil, fmt.Errorf("socket for steps: %w", err)
	}
	return listener, nil
}

// UserOf returns as whom the process at the other end runs.
func UserOf(conn *net.UnixConn) (uint32, error) {
	peer, err := localsock.Peer(conn)
	if err != nil {
		return 0, err
	}
	return peer.Uid, nil
}

// AgentWay is the way by the agent of the node where this process runs.
type AgentWay struct {
	spool string
	hello *wire.StepMessage // says who this is: a caller, or without one the host of a job

	mu     sync.Mutex
	conn   *net.UnixConn                // guarded by mu; nil: not connected
	copies atomic.Pointer[frame.Copies] // of conn; nil until its agent says that it reads them
}

// NewAgentWay returns the way of a caller of a job's, or of its host if caller is empty.
func NewAgentWay(spool string, job uint64, attempt uint32, caller string) *AgentWay {
	return &AgentWay{spool: spool, hello: &wire.StepMessage{Job: job, Attempt: attempt, Caller: caller, Copy: &wire.StepCopy{}}}
}

// Post sends a message if there is a connection.
func (w *AgentWay) Post(m *wire.StepMessage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn == nil {
		return
	}
	_ = w.conn.SetWriteDeadline(time.Now().Add(postTimeout))
	batch := []*frame.Packet{frame.Of(m)}
	if copies := w.copies.Load(); copies != nil {
		copies.Shorten(batch)
	}
	if err := frame.WriteBatch(w.conn, batch); err != nil {
		_ = w.conn.Close() // half a message may have gone: Follow starts anew
		w.conn = nil
	}
}

// Follow gives each what comes, from one goroutine, until ctx is done. It connects again to an agent that was
// restarted, and calls connected whenever it is. An error says that this process may not connect at all, or
// that its user has too many connections.
func (w *AgentWay) Follow(ctx context.Context, connected func(), each func(*wire.StepMessage)) error {
	began, admitted, refusal := time.Now(), false, ""
	for known := false; ctx.Err() == nil; {
		conn, err := w.connect()
		if errors.Is(err, fs.ErrPermission) && !known {
			return core.Errorf(core.Invalid, "connect to this node's agent: %w; users need search permission (x) on the path to its spool", err)
		}
		if err == nil {
			known = true
			connected()
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			for in := bufio.NewReaderSize(conn, 32<<10); ; {
				p, err := frame.Read(in)
				if err != nil {
					break
				}
				if m, err := p.Decode(); err == nil && m.GetJob() == 0 && m.GetUndelivered() != "" {
					refusal = m.GetUndelivered()
				} else if m.GetCopy() != nil && m.GetJob() == 0 {
					w.copies.Store(new(frame.Copies))
				} else if err == nil {
					admitted = true
					each(m)
				}
			}
			stop()
			_ = conn.Close()
		}
		if refusal != "" && !admitted && time.Since(began) > limitWait {
			return core.Errorf(core.Exhausted, "%s", refusal)
		}
		refusal = ""
		retry.Sleep(ctx, steplink.Beat)
	}
	return nil
}

func (w *AgentWay) connect() (conn *net.UnixConn, err error) {
	conn, err = localsock.Dial(filepath.Join(w.spool, socketName))
	if err != nil {
		return nil, err
	}
	_ = conn.SetWriteBuffer(frame.SocketBuffer) // only for speed
	if err := frame.Write(conn, w.hello); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conn = conn
	w.copies.Store(nil)
	return conn, nil
}
