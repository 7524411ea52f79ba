package transport

import (
	"context"
	"errors"
	"net"
	"time"
)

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
