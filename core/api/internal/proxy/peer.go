package proxy

import (
	"fmt"
	"net"
	"sync"

	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/nameservice"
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

// peerListener counts connections as it accepts them, so one user's silent connections cannot displace another's.
type peerListener struct {
	*net.UnixListener
	connections *ratelimit.Quota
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
		release := l.connections.Take(fmt.Sprint(uid), l.limit)
		excess := release == nil
		if excess {
			release = l.connections.Take(fmt.Sprint("spare ", uid), spareConnections)
		}
		if release != nil {
			name := sync.OnceValue(func() string { return userName(uid) }) // later, because NSS can hang
			return &peer{Conn: conn, uid: uid, excess: excess, name: name, release: sync.OnceFunc(release)}, nil
		}
		_ = conn.Close()
	}
}

// userName returns "" if the lookup fails. The controller then knows the caller by UID.
func userName(uid uint32) string {
	if account, err := nameservice.System().UserByID(uid); err == nil {
		return account.Name
	}
	return ""
}
