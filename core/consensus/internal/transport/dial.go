package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// Dial connects to a server for raft and introduces this member. The address is what
// qualify made: the ID of the server that is meant, and where it is. A server that was
// found elsewhere is tried there as well: the log can be behind the world, and only who
// reaches a quorum can change it.
func (s *Stream) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, address := unqualify(target)
	elsewhere := s.Peers.AltAddress(id)
	if elsewhere == "" || elsewhere == address {
		return s.dialServer(id, address, timeout)
	}
	return s.dialEither(id, address, elsewhere, timeout)
}

// dialEither connects to the server at the first of two addresses that is its.
func (s *Stream) dialEither(id, home, elsewhere string, timeout time.Duration) (net.Conn, error) {
	type dialled struct {
		address string
		conn    net.Conn
		err     error
	}
	results := make(chan dialled, 2)
	for _, address := range []string{home, elsewhere} {
		go func() { // ends with the stream at the latest
			conn, err := s.dialServer(id, address, timeout)
			results <- dialled{address, conn, err}
		}()
	}
	first := <-results
	if first.err != nil {
		first = <-results
		return first.conn, first.err
	}
	if first.address == home {
		s.Peers.ClearAltAddress(id)
	}
	go func() {
		if late := <-results; late.conn != nil {
			_ = late.conn.Close()
		}
	}()
	return first.conn, nil
}

// dialServer connects to the server with the ID at one address.
func (s *Stream) dialServer(id, address string, timeout time.Duration) (net.Conn, error) {
	h, err := s.cfg.Greet(id, address)
	if err != nil {
		return nil, err
	}
	conn, reply, err := s.introduce(address, PurposeRaft, h, timeout)
	if err != nil {
		return nil, err
	}
	if reply.Cluster != h.Cluster || reply.ServerID != id {
		_ = conn.Close()
		return nil, fmt.Errorf("%s is server %s of cluster %q, not %s of cluster %q",
			address, reply.ServerID, reply.Cluster, id, h.Cluster)
	}
	return conn, nil
}

// ask does a handshake that is not for raft and closes the connection. A refusal is an
// error; the answer then still says who refused.
func (s *Stream) Call(address string, p Purpose, h Hello) (Reply, error) {
	conn, reply, err := s.introduce(address, p, h, s.cfg.Timeout)
	if err != nil {
		return reply, err
	}
	_ = conn.Close()
	return reply, nil
}

func (s *Stream) introduce(address string, p Purpose, h Hello, timeout time.Duration) (net.Conn, Reply, error) {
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
	_ = conn.SetDeadline(time.Now().Add(timeout))
	err = writeFrame(conn, p, h)
	if err == nil {
		_, err = readFrame(conn, &reply)
	}
	if err == nil && reply.ServerID != "" {
		err = s.checkName(raw, reply.ServerID)
	}
	if err == nil {
		s.Peers.answered(reply)
		s.cfg.OnReply(address, reply)
	}
	if err == nil && reply.Refusal != "" {
		err = errors.New(reply.Refusal)
	}
	if err != nil {
		_ = conn.Close()
		return nil, reply, fmt.Errorf("introduce to %s: %w", address, err)
	}
	_ = conn.SetDeadline(time.Time{})
	return conn, reply, nil
}

// askWho does the handshake that asks who is there.
func Identify(ctx context.Context, conn net.Conn, h Hello) (a Reply, err error) {
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	if err := writeFrame(conn, PurposeIdentity, h); err != nil {
		return a, err
	}
	_, err = readFrame(conn, &a)
	return a, err
}
