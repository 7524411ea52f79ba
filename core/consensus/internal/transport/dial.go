package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// Dial implements raft.StreamLayer for a target made by joinTarget. It also tries the server's alternate address,
// because a stale address in the Raft configuration cannot be corrected without a quorum.
func (s *Stream) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, address := splitTarget(target)
	alternate := s.Peers.AltAddress(id)
	if alternate == "" || alternate == address {
		return s.dialServer(id, address, timeout)
	}
	return s.dialEither(id, address, alternate, timeout)
}

// dialEither dials both addresses and returns the first connection that reaches the server.
func (s *Stream) dialEither(id, configured, alternate string, timeout time.Duration) (net.Conn, error) {
	type dialled struct {
		address string
		conn    net.Conn
		err     error
	}
	results := make(chan dialled, 2)
	for _, address := range []string{configured, alternate} {
		go func() { // bounded by timeout
			conn, err := s.dialServer(id, address, timeout)
			results <- dialled{address, conn, err}
		}()
	}
	first := <-results
	if first.err != nil {
		first = <-results
		return first.conn, first.err
	}
	if first.address == configured {
		s.Peers.ClearAltAddress(id)
	}
	go func() {
		if late := <-results; late.conn != nil {
			_ = late.conn.Close()
		}
	}()
	return first.conn, nil
}

// dialServer opens a Raft connection and verifies the peer's server and cluster IDs.
func (s *Stream) dialServer(id, address string, timeout time.Duration) (net.Conn, error) {
	h, err := s.cfg.Greet(id, address)
	if err != nil {
		return nil, err
	}
	conn, reply, err := s.handshake(address, PurposeRaft, h, timeout)
	if err != nil {
		return nil, err
	}
	if reply.Cluster != h.Cluster || reply.ServerID != id {
		_ = conn.Close()
		return nil, fmt.Errorf("%s is controller %s of cluster %q, not %s of cluster %q",
			address, reply.ServerID, reply.Cluster, id, h.Cluster)
	}
	return conn, nil
}

// Call performs a handshake and closes the connection. If the peer refuses, it returns an error and the reply.
func (s *Stream) Call(address string, p Purpose, h Hello) (Reply, error) {
	conn, reply, err := s.handshake(address, p, h, s.cfg.Timeout)
	if err != nil {
		return reply, err
	}
	_ = conn.Close()
	return reply, nil
}

func (s *Stream) handshake(address string, p Purpose, h Hello, timeout time.Duration) (net.Conn, Reply, error) {
	var reply Reply
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	raw, err := s.cfg.Dial(ctx, address)
	if err != nil {
		return nil, reply, fmt.Errorf("connect to %s: %w", address, err)
	}
	conn, ok := s.track(raw)
	if !ok {
		return nil, reply, net.ErrClosed
	}
	if err := s.authenticate(raw, timeout); err != nil {
		_ = conn.Close()
		return nil, reply, fmt.Errorf("handshake with %s: %w", address, err)
	}
	if reply, err = s.exchange(conn, address, p, h, timeout); err != nil {
		return nil, reply, err
	}
	return conn, reply, nil
}

// exchange sends a request on a tracked connection, which it closes after an error.
func (s *Stream) exchange(conn net.Conn, address string, p Purpose, h Hello, timeout time.Duration) (reply Reply, err error) {
	_ = conn.SetDeadline(time.Now().Add(timeout))
	err = writeFrame(conn, p, h)
	if err == nil {
		_, err = readFrame(conn, &reply)
	}
	if err == nil && reply.ServerID != "" {
		err = s.checkName(conn.(*trackedConn).Conn, reply.ServerID)
	}
	if err == nil {
		s.Peers.recordReply(reply)
		s.cfg.OnReply(address, reply)
	}
	if err == nil && reply.Refusal != "" {
		err = errors.New(reply.Refusal)
	}
	if err != nil {
		_ = conn.Close()
		return reply, fmt.Errorf("handshake with %s: %w", address, err)
	}
	_ = conn.SetDeadline(time.Time{})
	return reply, nil
}

// Identify performs a PurposeIdentity handshake on conn within ctx's deadline, for callers that have no Stream.
func Identify(ctx context.Context, conn net.Conn, h Hello) (reply Reply, err error) {
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	if err := writeFrame(conn, PurposeIdentity, h); err != nil {
		return reply, err
	}
	_, err = readFrame(conn, &reply)
	return reply, err
}

// keptIdle is how long a connection waits for the next Poll.
const keptIdle = 15 * time.Second

// pollKey names one series of polls.
type pollKey struct {
	address         string
	expects, padded bool
}

// Poll is a Call with PurposeIdentity that is repeated regularly. It uses the last one's connection, which saves a TLS
// handshake. It still connects each time, because a firewall or a DNS record may affect only new connections.
func (s *Stream) Poll(address string, h Hello) (reply Reply, err error) {
	h.Keep = true
	key := pollKey{address, h.Expects, h.Padding != ""}
	last, _ := s.kept.Swap(key, true)
	if last == true { // handshakes would pile up on a slow peer, until all of them and Raft's own time out
		return reply, errors.New("the last request is not answered yet")
	}
	conn, _ := last.(net.Conn)
	if conn != nil {
		reply, err = s.pollAgain(conn, address, h)
	}
	if conn == nil || err != nil { // an older version has closed it
		conn, reply, err = s.handshake(address, PurposeIdentity, h, s.cfg.Timeout)
	}
	s.kept.Store(key, conn)
	return reply, err
}

// pollAgain closes the connection after an error.
func (s *Stream) pollAgain(conn net.Conn, address string, h Hello) (Reply, error) {
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.Timeout)
	defer cancel()
	fresh, err := s.cfg.Dial(ctx, address)
	if err != nil || fresh.Close() != nil || fresh.RemoteAddr().String() != conn.RemoteAddr().String() {
		_ = conn.Close()
	}
	return s.exchange(conn, address, PurposeIdentity, h, s.cfg.Timeout)
}
