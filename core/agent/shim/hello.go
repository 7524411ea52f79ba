package shim

import (
	"errors"
	"net"
	"os"
	"time"
)

const (
	helloTimeout = 20 * time.Second // how long a shim may take to answer a call
	helloStep    = time.Second
)

// helloReader reads from a shim, and times out until end is called. It counts the timeout in steps, so the time for
// which the agent itself was stopped counts as one step and is not taken for the shim's fault.
type helloReader struct {
	conn   net.Conn
	waited time.Duration
	ended  bool
}

func (r *helloReader) Read(p []byte) (int, error) {
	for !r.ended {
		_ = r.conn.SetReadDeadline(time.Now().Add(helloStep)) // a closed connection fails below
		n, err := r.conn.Read(p)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if r.waited += helloStep; r.waited >= helloTimeout {
			return n, err
		}
	}
	return r.conn.Read(p)
}

func (r *helloReader) end() {
	r.ended = true
	_ = r.conn.SetReadDeadline(time.Time{})
}
