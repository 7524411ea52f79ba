package pmi

import (
	"io"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// inbox is a non-blocking socket that one goroutine reads. Other goroutines can wait for it to catch up.
type inbox struct {
	conn syscall.RawConn

	mu      sync.Mutex // guards the fields below
	changed sync.Cond
	idle    bool // the reader has asked for more input and found none
	stopped bool
}

func newInbox(conn syscall.RawConn) *inbox {
	in := &inbox{conn: conn}
	in.changed.L = &in.mu
	return in
}

func (in *inbox) Read(data []byte) (n int, err error) {
	if closed := in.conn.Read(func(fd uintptr) bool {
		in.mu.Lock()
		defer in.mu.Unlock()
		n, err = unix.Read(int(fd), data)
		if in.idle = err == unix.EAGAIN; in.idle {
			in.changed.Broadcast()
		}
		return !in.idle
	}); closed != nil {
		return 0, closed
	}
	if n == 0 && len(data) > 0 {
		return 0, io.EOF
	}
	return max(n, 0), err
}

// stop tells drain that the reader will not read again.
func (in *inbox) stop() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.stopped = true
	in.changed.Broadcast()
}

// drain returns when the reader has handled everything that was written before the call, or has stopped.
func (in *inbox) drain() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for !in.stopped && (!in.idle || in.unread() > 0) {
		in.changed.Wait()
	}
}

// unread returns the number of bytes in the socket, or 0 if it is closed.
func (in *inbox) unread() (n int) {
	_ = in.conn.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) })
	return n
}
