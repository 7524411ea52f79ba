// Package lobby implements the pre-authentication connection limit, which keeps unauthenticated clients from
// exhausting a port. Beyond the limit, each new connection closes the oldest unauthenticated one. Every
// listener of a controller has its own limit, and decides when a connection is authenticated.
package lobby

import (
	"container/list"
	"net"
	"sync"
	"time"
)

// Listener is a listener whose connections are guests until they are let in.
type Listener struct {
	net.Listener
	// Grace is the least time that a connection has to authenticate. Meanwhile new ones wait in the kernel's backlog. A
	// small limit needs it, or clients that retry would keep closing each other's connections. Set it before Accept.
	Grace time.Duration

	limit int
	freed chan struct{} // signals that a guest has left

	mu      sync.Mutex
	waiting list.List // of *Guest, the oldest first; guarded by mu
}

// New returns a listener of which at most limit guests wait at a time.
func New(listener net.Listener, limit int) *Listener {
	return &Listener{Listener: listener, limit: limit, freed: make(chan struct{}, 1)}
}

// Accept waits for the next connection, a *Guest, and makes room for it.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	for wait := l.graceLeft(); wait > 0; wait = l.graceLeft() {
		select {
		case <-l.freed:
		case <-time.After(wait):
		}
	}
	guest := &Guest{Conn: conn, lobby: l, since: time.Now()}
	if oldest := l.seat(guest); oldest != nil {
		_ = oldest.Close()
	}
	return guest, nil
}

// graceLeft returns how long a new guest must wait for a place.
func (l *Listener) graceLeft() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest := l.waiting.Front()
	if oldest == nil || l.waiting.Len() < l.limit {
		return 0
	}
	return l.Grace - time.Since(oldest.Value.(*Guest).since)
}

// remove frees a guest's place, if it still has one. It requires mu.
func (l *Listener) remove(guest *Guest) {
	l.waiting.Remove(guest.place)
	select {
	case l.freed <- struct{}{}:
	default:
	}
}

// seat takes a guest in and returns the one that has to go for it, or nil.
func (l *Listener) seat(guest *Guest) *Guest {
	l.mu.Lock()
	defer l.mu.Unlock()
	guest.place = l.waiting.PushBack(guest)
	if l.waiting.Len() <= l.limit {
		return nil
	}
	return l.waiting.Remove(l.waiting.Front()).(*Guest)
}

// Guest is a connection of a Listener.
type Guest struct {
	net.Conn
	lobby *Listener
	place *list.Element
	since time.Time

	ended  bool   // guarded by the lobby's mu, like what follows
	closed func() // nil: nobody wants to know
}

// LetIn lets the connection stay for as long as it likes. closed, unless it is nil, is called
// once when it ends: at once if it has ended already.
func (g *Guest) LetIn(closed func()) {
	g.lobby.mu.Lock()
	g.lobby.remove(g)
	ended := g.ended
	if !ended {
		g.closed = closed
	}
	g.lobby.mu.Unlock()
	if ended && closed != nil {
		closed()
	}
}

// NetConn returns the connection below, as that of tls.Conn does.
func (g *Guest) NetConn() net.Conn { return g.Conn }

// Close closes the connection and frees its place.
func (g *Guest) Close() error {
	g.lobby.mu.Lock()
	g.lobby.remove(g)
	closed := g.closed
	g.ended, g.closed = true, nil
	g.lobby.mu.Unlock()
	if closed != nil {
		closed()
	}
	return g.Conn.Close()
}
