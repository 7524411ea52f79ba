package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"time"
)

// tracked is a connection that the stream can close.
type tracked struct {
	net.Conn
	stream *Stream
}

// track registers a connection, or closes it if the stream was cut.
func (s *Stream) track(raw net.Conn) (net.Conn, bool) {
	conn := &tracked{Conn: raw, stream: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isCut {
		_ = raw.Close()
		return nil, false
	}
	s.conns[conn] = struct{}{}
	return conn, true
}

// Read says io.EOF on a connection that this side has closed: raft logs any other end of
// one as an error, and stopping is none.
func (t *tracked) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	if errors.Is(err, net.ErrClosed) {
		err = io.EOF
	}
	return n, err
}

// Close closes the connection and forgets it.
func (t *tracked) Close() error {
	t.stream.mu.Lock()
	delete(t.stream.conns, t)
	t.stream.mu.Unlock()
	return t.Conn.Close()
}

// answering is a connection on which raft answers: a peer that does not read is not waited for, nor is a leader that falls silent
// in the middle of a snapshot.
type answering struct {
	net.Conn
	stream *Stream
}

// Read waits for the next request as long as it takes.
func (a answering) Read(p []byte) (int, error) {
	if !a.stream.ReceivingSnapshot.Load() {
		_ = a.SetReadDeadline(time.Time{})
		return a.Conn.Read(p)
	}
	_ = a.SetReadDeadline(time.Now().Add(a.stream.cfg.SnapshotTimeout))
	n, err := a.Conn.Read(p)
	if os.IsTimeout(err) {
		_ = a.Close() // raft would read what is left, to pass over it
	}
	return n, err
}

// Write sends a part of an answer.
func (a answering) Write(p []byte) (int, error) {
	_ = a.SetWriteDeadline(time.Now().Add(a.stream.cfg.Timeout))
	return a.Conn.Write(p)
}
