package step

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// socketName is where an agent listens in its spool for callers and hosts on its node.
const socketName = "steps"

// postTimeout ends a connection to an agent that hangs. Back pressure alone holds a write for about a second.
const postTimeout = 3 * time.Second

// Listen makes the socket, in place of an earlier agent's. Every user of the node may connect:
// the agent knows them by their kernel's word.
func Listen(spool string) (listener *net.UnixListener, err error) {
	path := filepath.Join(spool, socketName)
	unready := path + ".new" // until everybody may connect: who is refused then need not try again
	if err := os.Remove(unready); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("socket for steps: %w", err)
	}
	err = atSocket(spool, filepath.Base(unready), func(address *net.UnixAddr) (err error) {
		if listener, err = net.ListenUnix("unix", address); err == nil {
			listener.SetUnlinkOnClose(false)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("socket for steps: %w", err)
	}
	if err := errors.Join(os.Chmod(unready, 0o666), os.Rename(unready, path)); err != nil {
		return nil, errors.Join(fmt.Errorf("socket for steps: %w", err), listener.Close())
	}
	return listener, nil
}

// atSocket calls use with the address of a socket in the spool, by way of /proc: an address may have a hundred
// bytes, and a spool be anywhere.
func atSocket(spool, name string, use func(*net.UnixAddr) error) error {
	fd, err := unix.Open(spool, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &os.PathError{Op: "open", Path: spool, Err: err}
	}
	defer unix.Close(fd)
	return use(&net.UnixAddr{Net: "unix", Name: filepath.Join("/proc/self/fd", strconv.Itoa(fd), name)})
}

// UserOf returns as whom the process at the other end runs.
func UserOf(conn *net.UnixConn) (uint32, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var peer *unix.Ucred
	if failed := raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); failed != nil {
		return 0, failed
	}
	if err != nil {
		return 0, err
	}
	return peer.Uid, nil
}

// AgentWay is the way by the agent of the node where this process runs.
type AgentWay struct {
	spool string
	hello *wire.StepMessage // says who this is: a caller, or without one the host of a job

	mu   sync.Mutex
	conn *net.UnixConn // guarded by mu; nil: not connected
}

// NewAgentWay returns the way of a caller of a job's, or of its host if caller is empty.
func NewAgentWay(spool string, job uint64, attempt uint32, caller string) *AgentWay {
	return &AgentWay{spool: spool, hello: &wire.StepMessage{Job: job, Attempt: attempt, Caller: caller}}
}

// Post sends a message if there is a connection.
func (w *AgentWay) Post(m *wire.StepMessage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn == nil {
		return
	}
	_ = w.conn.SetWriteDeadline(time.Now().Add(postTimeout))
	if err := frame.Write(w.conn, m); err != nil {
		_ = w.conn.Close() // half a message may have gone: Follow starts anew
		w.conn = nil
	}
}

// Follow gives each what comes, from one goroutine, until ctx is done. It connects again to an agent that was
// restarted, and calls connected whenever it is. An error says that this process may not connect at all.
func (w *AgentWay) Follow(ctx context.Context, connected func(), each func(*wire.StepMessage)) error {
	for known := false; ctx.Err() == nil; {
		conn, err := w.connect()
		if errors.Is(err, fs.ErrPermission) && !known {
			return core.Errorf(core.Invalid, "reach this node's agent: %w. Users must be able to pass to its spool", err)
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
				if m, err := p.Decode(); err == nil {
					each(m)
				}
			}
			stop()
			_ = conn.Close()
		}
		select {
		case <-ctx.Done():
		case <-time.After(steplink.Beat):
		}
	}
	return nil
}

func (w *AgentWay) connect() (conn *net.UnixConn, err error) {
	err = atSocket(w.spool, socketName, func(address *net.UnixAddr) (err error) {
		conn, err = net.DialUnix("unix", nil, address)
		return err
	})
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
	return conn, nil
}
