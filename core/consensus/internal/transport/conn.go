package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"time"
)

// trackedConn is a connection that Stream.Disconnect can close.
type trackedConn struct {
	net.Conn
	stream *Stream
}

// track registers a connection, or closes it and returns false if the stream is isolated.
func (s *Stream) track(raw net.Conn) (net.Conn, bool) {
	conn := &trackedConn{Conn: raw, stream: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isolated {
		_ = raw.Close()
		return nil, false
	}
	s.conns[conn] = struct{}{}
	return conn, true
}

// Read returns io.EOF after a local Close. raft would log any other result as an error during shutdown.
func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, net.ErrClosed) {
		err = io.EOF
	}
	return n, err
}

// Close closes and unregisters the connection.
func (c *trackedConn) Close() error {
	c.stream.mu.Lock()
	delete(c.stream.conns, c)
	c.stream.mu.Unlock()
	return c.Conn.Close()
}

// inboundConn adds deadlines to an accepted Raft connection, so that a peer cannot block raft by not reading
// replies or by stalling in the middle of a snapshot.
type inboundConn struct {
	net.Conn
	stream *Stream
}

// Read has a deadline only while a snapshot is being received.
func (c inboundConn) Read(p []byte) (int, error) {
	if !c.stream.ReceivingSnapshot.Load() {
		_ = c.SetReadDeadline(time.Time{})
		return c.Conn.Read(p)
	}
	_ = c.SetReadDeadline(time.Now().Add(c.stream.cfg.SnapshotTimeout))
	n, err := c.Conn.Read(p)
	if os.IsTimeout(err) {
		_ = c.Close() // raft would otherwise try to drain the rest of the snapshot
	}
	return n, err
}

// Write has a deadline of Config.Timeout.
func (c inboundConn) Write(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(c.stream.cfg.Timeout))
	return c.Conn.Write(p)
}
