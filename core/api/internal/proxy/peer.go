package proxy

import (
	"net"
	"os/user"
	"strconv"
	"sync"

	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// spareConnections is how many connections beyond a user's limit stay open long enough to be told the limit.
const spareConnections = 64

// peer is the connection of a local process.
type peer struct {
	net.Conn
	uid     uint32
	excess  bool          // beyond its user's limit
	name    func() string // empty: the lookup of the UID failed
	release func()
}

// Close frees the connection's place in its user's limit.
func (p *peer) Close() error {
	p.release()
	return p.Conn.Close()
}

// connections counts open connections by UID.
type connections struct {
	mu   sync.Mutex
	open map[uint32]int // guarded by mu
}

// add changes a user's count and returns it.
func (c *connections) add(uid uint32, n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n += c.open[uid]
	if lazymap.Set(&c.open, uid, n); n == 0 {
		delete(c.open, uid)
	}
	return n
}

// peerListener counts connections as it accepts them, so one user's silent connections cannot displace another's.
type peerListener struct {
	*net.UnixListener
	connections *connections
	limit       int
}

// Accept returns a *peer.
func (l peerListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		credentials, err := localsock.Peer(conn)
		if err != nil {
			_ = conn.Close()
			continue
		}
		uid := credentials.Uid
		open := l.connections.add(uid, 1)
		accepted := &peer{
			Conn: conn, uid: uid, excess: open > l.limit,
			name:    sync.OnceValue(func() string { return userName(uid) }), // later, because NSS can hang
			release: sync.OnceFunc(func() { l.connections.add(uid, -1) }),
		}
		if open <= l.limit+spareConnections {
			return accepted, nil
		}
		_ = accepted.Close()
	}
}

// userName returns "" if the lookup fails. The controller then knows the caller by UID.
func userName(uid uint32) string {
	if account, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil {
		return account.Username
	}
	return ""
}
