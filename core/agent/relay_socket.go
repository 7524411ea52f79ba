package agent

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// Limits on the processes that connect to the agent's socket, which every user of the node can.
const (
	maxPendingHellos = 256  // connections of one user that have not sent their hello
	maxEnds          = 1024 // of one user
	helloTimeout     = 10 * time.Second
	maxCallerName    = 128 // bytes
)

// endName names a caller, or without one the host of a job.
type endName struct {
	attempt spool.Attempt
	caller  string
}

// end is a process on this node, or a host that is expected.
type end struct {
	uid      uint32
	expected bool
	down     *frame.Queue
	replaced chan struct{} // closes when its place is another's: places are bounded, and so connections are
	tree     *direct.Tree  // of a caller that has sent to another node; guarded by the relay's mu
}

func newEnd(uid uint32) *end {
	return &end{uid: uid, down: frame.NewQueue(), replaced: make(chan struct{})}
}

// serve takes in callers and hosts until ctx is done.
func (r *relay) serve(ctx context.Context, socket *net.UnixListener) {
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	var pending pendingHellos
	var connections sync.WaitGroup
	defer connections.Wait()
	for {
		conn, err := socket.AcceptUnix()
		if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of file descriptors, say
			r.logger.Warn("cannot accept step connections, retrying", "error", err)
			time.Sleep(100 * time.Millisecond)
			continue
		}
		connections.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			defer conn.Close()
			r.serveConn(conn, &pending)
		})
	}
}

// pendingHellos counts each user's connections that have not sent their hello.
type pendingHellos struct {
	mu    sync.Mutex
	count map[uint32]int // guarded by mu
}

func (s *pendingHellos) add(uid uint32, n int) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lazymap.Set(&s.count, uid, s.count[uid]+n)
	return s.count[uid]
}

// readHello returns nil if a connection sends no valid hello in time, or its user has too many that have sent none.
func (s *pendingHellos) readHello(conn net.Conn, in *bufio.Reader, uid uint32) *wire.StepMessage {
	defer s.add(uid, -1)
	if s.add(uid, 1) > maxPendingHellos {
		return nil
	}
	_ = conn.SetReadDeadline(time.Now().Add(helloTimeout)) // a closed connection fails below
	hello, err := frame.ReadHeader(in)
	if err != nil || len(hello.GetCaller()) > maxCallerName || conn.SetReadDeadline(time.Time{}) != nil {
		return nil
	}
	return hello
}

// serveConn passes on the messages from and to one process, until it disconnects.
func (r *relay) serveConn(conn *net.UnixConn, pending *pendingHellos) {
	in := bufio.NewReaderSize(conn, 16<<10)
	uid, err := step.UserOf(conn)
	if err != nil {
		return
	}
	hello := pending.readHello(conn, in, uid)
	if hello == nil {
		return
	}
	name := endName{attemptOf(hello), hello.GetCaller()}
	this := r.enter(name, uid)
	if this == nil {
		r.tellOfLimit(conn, name, uid)
		return
	}
	_ = conn.SetWriteBuffer(frame.SocketBuffer) // only for speed
	gone := make(chan struct{})
	defer func() {
		close(gone)
		if r.leave(name, this) {
			this.down.Close()
		}
	}()
	go func() { // not in the writer, which may be blocked
		select {
		case <-gone:
		case <-this.replaced:
			_ = conn.Close()
		}
	}()
	if hello.GetCopy() != nil && name.caller != "" {
		_ = frame.Write(conn, &wire.StepMessage{Copy: &wire.StepCopy{}}) // the reader notices a closed connection
	}
	go this.write(conn, gone)
	var copies frame.Copies
	for {
		p, err := copies.Read(in)
		if err != nil {
			return
		}
		m := p.Header
		m.Job, m.Attempt, m.ToCaller, p.UID = hello.GetJob(), hello.GetAttempt(), name.caller == "", uid
		if name.caller != "" {
			m.Caller = name.caller
		}
		r.sendPacket(p)
	}
}

func (e *end) write(conn net.Conn, gone <-chan struct{}) {
	for {
		select {
		case <-gone:
			return
		case <-e.down.Ready():
			_ = frame.WriteBatch(conn, e.down.Take()) // the reader notices a closed connection
		}
	}
}

// enter gives a process its place, nil if that is another user's or they have too many. A host
// finds there what came before it.
func (r *relay) enter(name endName, uid uint32) *end {
	r.mu.Lock()
	defer r.mu.Unlock()
	theirs := 0
	for _, other := range r.ends {
		if other.uid == uid {
			theirs++
		}
	}
	before := r.ends[name]
	if before != nil && before.uid != uid || before == nil && theirs >= maxEnds {
		return nil
	}
	this := newEnd(uid)
	if before != nil {
		this.down = before.down
		close(before.replaced)
	}
	r.ends[name] = this
	return this
}

// tellOfLimit tells a caller that enter has refused why, in a message without a job. A host keeps trying.
func (r *relay) tellOfLimit(conn net.Conn, name endName, uid uint32) {
	if name.caller != "" {
		_ = frame.Write(conn, &wire.StepMessage{Undelivered: fmt.Sprintf( // it is closed either way
			"step connection limit exceeded for uid %d on node %s (%d): run fewer steps at once", uid, r.node, maxEnds)})
	}
}

// leave gives up a place, and returns false if another process has taken it.
func (r *relay) leave(name endName, this *end) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if this.tree != nil {
		this.tree.Close()
	}
	if r.ends[name] != this {
		return false
	}
	delete(r.ends, name)
	return true
}
