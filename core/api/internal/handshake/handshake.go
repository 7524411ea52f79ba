// Package handshake limits how many TLS handshakes a server computes at once.
//
// After a failover every agent connects to the new leader at the same time. Without a limit, thousands of runnable
// handshakes delay Raft's heartbeats until the leader loses its lease, which disconnects every agent again.
//
// Waiting handshakes are served newest first. Their clients have not given up yet, and a user's command does not wait
// behind all agents.
package handshake

import (
	"container/list"
	"crypto/tls"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
)

var errOverloaded = errors.New("too many TLS handshakes are waiting")

// Listener is a listener whose connections take turns in [Wait]. It goes below the TLS listener.
type Listener struct {
	net.Listener
	limits Limits

	mu      sync.Mutex
	free    int       // guarded by mu; 0 while any connection waits
	waiting list.List // of *conn, the newest last; guarded by mu
}

// Limits bound the handshakes of a Listener.
type Limits struct {
	Running int
	Waiting int // beyond it, the oldest fails
	Wait    time.Duration
}

// NewListener returns a Listener that accepts from inner.
func NewListener(inner net.Listener, limits Limits) *Listener {
	return &Listener{Listener: inner, limits: limits, free: limits.Running}
}

// Accept returns the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: raw, listener: l, wake: make(chan struct{}, 1)}, nil
}

// Wait is a tls.Config.GetConfigForClient. It returns when it is the connection's turn. The turn ends at the next read,
// write or close, so a slow client cannot hold it. Connections of other listeners do not wait.
func Wait(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	for below := hello.Conn; ; {
		switch c := below.(type) {
		case *conn:
			if err := c.awaitTurn(); err != nil {
				_ = c.Close() // an alert would look like a refused certificate
				return nil, err
			}
			return nil, nil
		case interface{ NetConn() net.Conn }:
			below = c.NetConn()
		default:
			return nil, nil
		}
	}
}

type conn struct {
	net.Conn
	listener *Listener
	wake     chan struct{} // its turn has come, or it was dropped or closed
	hasTurn  atomic.Bool
}

func (c *conn) awaitTurn() error {
	l := c.listener
	l.mu.Lock()
	if l.free > 0 {
		l.free--
		l.mu.Unlock()
		c.hasTurn.Store(true)
		return nil
	}
	place := l.waiting.PushBack(c)
	if l.waiting.Len() > l.limits.Waiting {
		chans.Notify(l.waiting.Remove(l.waiting.Front()).(*conn).wake)
	}
	l.mu.Unlock()
	timeout := time.NewTimer(l.limits.Wait)
	defer timeout.Stop()
	select {
	case <-c.wake:
		runtime.Gosched() // a woken goroutine runs first; let all other work go ahead
	case <-timeout.C:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting.Remove(place); !c.hasTurn.Load() {
		return errOverloaded
	}
	return nil
}

func (c *conn) endTurn() {
	if !c.hasTurn.Swap(false) {
		return
	}
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	newest := l.waiting.Back()
	if newest == nil {
		l.free++
		return
	}
	next := l.waiting.Remove(newest).(*conn)
	next.hasTurn.Store(true)
	chans.Notify(next.wake)
}

func (c *conn) Read(p []byte) (int, error) {
	c.endTurn()
	return c.Conn.Read(p)
}

func (c *conn) Write(p []byte) (int, error) {
	c.endTurn()
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.endTurn()
	chans.Notify(c.wake)
	return c.Conn.Close()
}

// NetConn returns the underlying connection.
func (c *conn) NetConn() net.Conn { return c.Conn }
