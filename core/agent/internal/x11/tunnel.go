// Package x11 forwards the X clients of a step's tasks to the display of its srun. Each node has a display of its own
// with a random cookie. The cookie of the user's real display never leaves srun.
package x11

import (
	"bytes"
	"io"
	"math"
	"net"

	"github.com/hashicorp/yamux"
)

// Tunnel is one end of all X connections between srun and a node. Its messages must arrive once and in order.
type Tunnel struct {
	session  *yamux.Session
	incoming *io.PipeWriter
	release  func() // may be nil
}

// link presents the messages as a connection.
type link struct {
	*io.PipeReader
	send func([]byte)
}

func (l link) Write(data []byte) (int, error) {
	l.send(bytes.Clone(data))
	return len(data), nil
}

// newTunnel sets no timeouts: the step's link outlasts failovers and restarts, and decides when a node is lost.
func newTunnel(open func(io.ReadWriteCloser, *yamux.Config) (*yamux.Session, error), send func([]byte)) *Tunnel {
	config := yamux.DefaultConfig()
	config.EnableKeepAlive, config.LogOutput = false, io.Discard
	config.StreamOpenTimeout, config.ConnectionWriteTimeout = 0, math.MaxInt64
	from, incoming := io.Pipe()
	session, _ := open(link{from, send}, config) // it fails only for an invalid configuration
	return &Tunnel{session: session, incoming: incoming}
}

// Take handles a message from the other end. It waits for no X client or server. A nil Tunnel drops it.
func (t *Tunnel) Take(data []byte) {
	if t != nil && len(data) > 0 {
		_, _ = t.incoming.Write(data) // it fails after Close
	}
}

// Close ends all connections. The Tunnel may be nil.
func (t *Tunnel) Close() {
	if t == nil {
		return
	}
	if t.release != nil {
		t.release()
	}
	_ = t.session.Close()
}

// join copies in both directions until either end closes.
func join(socket, stream net.Conn) {
	go func() {
		_, _ = io.Copy(stream, socket)
		_ = stream.Close() // for writing only
	}()
	_, _ = io.Copy(socket, stream)
	_ = socket.Close()
	_, _ = io.Copy(io.Discard, stream) // the other end may be waiting to write
}
