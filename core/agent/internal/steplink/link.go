// Package steplink delivers the messages between srun and one host or step manager once and in order, over a
// transport that may lose them.
package steplink

import (
	"context"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// Window is how many messages may be unconfirmed.
	Window = 32
	// Rest is the longest time between two calls of Tend. Each wake-up on a node disturbs its tasks.
	Rest = 5 * time.Second
	// Beat is the interval of polls that a user waits for.
	Beat = 100 * time.Millisecond
	// Keepalive is the longest time between two messages.
	Keepalive = 10 * time.Second
	// Silence is the time without a message after which the other end seems unreachable.
	Silence = 25 * time.Second
	// CallerTimeout is how long a transport may report a caller as absent before its step is ended. It may be
	// reconnecting to an agent or a controller. With Keepalive and one repeat, it makes the 70 s of docs/jobs.md.
	CallerTimeout = 55 * time.Second

	defaultWindowBytes = 1 << 20
	bulkBytes          = 256 << 10
	maxOffered         = 4096
	maxOfferedBytes    = 2 << 20
	firstRepeat        = 300 * time.Millisecond
	lastRepeat         = 4 * time.Second
)

// Transport sends a message or loses it. Post must not call back into the link.
type Transport interface{ Post(*wire.StepMessage) }

// Link is one end of a connection. Its methods may be called from any goroutine.
type Link struct {
	transport Transport
	address   *wire.StepMessage // copied into every message
	group     *Group            // nil: none

	mu       sync.Mutex // guards all below
	changed  sync.Cond
	out      sender
	seen     uint64 // the highest number received in order
	done     uint64 // the highest number that the owner has processed
	heardAt  time.Time
	tendedAt time.Time
	timer    *time.Timer // of the next repeat or keepalive
	closed   bool
}

// sender holds the messages that are not confirmed.
type sender struct {
	queue       []*wire.StepBody // queue[0] has the number confirmed+1
	bytes       int              // of task I/O in queue
	windowBytes int
	confirmed   uint64
	received    uint64 // by the other end, which may not have processed them
	posted      uint64
	probed      uint64    // the value of posted at the last repeat of a single message
	activeAt    time.Time // of the last message or confirmation
	repeat      time.Duration
	backoff     *retry.Backoff
}

// New returns a link to the end that address names.
func New(transport Transport, address *wire.StepMessage) *Link {
	l := &Link{transport: transport, address: address, heardAt: time.Now()}
	l.changed.L = &l.mu
	l.out = sender{windowBytes: defaultWindowBytes, backoff: retry.New(firstRepeat, lastRepeat, retry.NoJitter)}
	l.out.repeat, l.out.activeAt = l.out.backoff.Next(), l.heardAt
	l.tendedAt = l.heardAt
	return l
}

// Reply returns an empty message to the caller that sent m.
func Reply(m *wire.StepMessage) *wire.StepMessage {
	reply := envelope(m)
	reply.ToCaller = true
	return reply
}

func envelope(m *wire.StepMessage) *wire.StepMessage {
	return &wire.StepMessage{
		Job: m.GetJob(), Attempt: m.GetAttempt(), Node: m.GetNode(), Manager: m.GetManager(),
		Caller: m.GetCaller(), CallerNode: m.GetCallerNode(), ToCaller: m.GetToCaller(),
	}
}

// SetWindowBytes bounds the task I/O that SendPaced keeps in flight.
func (l *Link) SetWindowBytes(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out.windowBytes = n
}

// Begin queues a caller's first message, which no keepalive or other message may precede. It is sent by the next call
// of Tend or Send, so the link can be shared before an answer arrives.
func (l *Link) Begin(body *wire.StepBody) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out.queue, l.out.bytes = []*wire.StepBody{body}, size(body)
}

// Send queues a message and never blocks. It does nothing on a closed link.
func (l *Link) Send(body *wire.StepBody) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(body)
}

// SendPaced is Send for bulk data: it first waits until the window has room.
func (l *Link) SendPaced(body *wire.StepBody) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && (len(l.out.queue) >= Window || l.out.bytes >= l.out.windowBytes) {
		l.changed.Wait()
	}
	l.add(body)
}

// Offer is Send for data that must neither wait nor pile up. It reports false, and sends nothing, if the other end is
// too far behind.
func (l *Link) Offer(body *wire.StepBody) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.out.queue) >= maxOffered || l.out.bytes >= maxOfferedBytes {
		return false
	}
	l.add(body)
	return true
}

func (l *Link) add(body *wire.StepBody) {
	if l.closed {
		return
	}
	if len(l.out.queue) == 0 {
		l.out.activeAt = time.Now()
	}
	l.out.queue = append(l.out.queue, body)
	l.out.bytes += size(body)
	l.postNew()
}

func size(body *wire.StepBody) int {
	return len(body.GetOutput().GetData()) + len(body.GetInput().GetData()) + len(body.GetExchange().GetData()) + len(body.GetX11())
}

// postNew posts the queued messages that the window admits. A caller's window is one message until that is
// confirmed: the other end learns of the caller from it, and takes any other message as a sign that it lost its state.
func (l *Link) postNew() {
	o, window := &l.out, Window
	if o.confirmed == 0 && !l.address.GetToCaller() {
		window = 1
	}
	for o.posted < o.confirmed+uint64(min(window, len(o.queue))) {
		o.posted++
		l.post(o.posted, o.queue[o.posted-o.confirmed-1])
	}
	l.schedule()
}

// schedule has the link tend itself when that is due, for as long as its owner keeps calling Tend.
func (l *Link) schedule() {
	if l.timer == nil {
		l.timer = time.AfterFunc(Keepalive, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			if time.Since(l.tendedAt) < Rest+time.Second {
				l.tend(time.Now())
			}
		})
	}
	due := Keepalive
	if len(l.out.queue) > 0 {
		due = l.out.repeat
	}
	l.timer.Reset(max(Beat, due-time.Since(l.out.activeAt)))
}

func (l *Link) post(number uint64, body *wire.StepBody) {
	m := envelope(l.address)
	m.Number, m.Confirmed, m.Body = number, l.done, body
	if l.seen > l.done {
		m.Received = l.seen
	}
	l.transport.Post(m)
}

// Take reads a message and confirms it. It returns the body, or nil if the message has nothing new.
func (l *Link) Take(m *wire.StepMessage) *wire.StepBody {
	body, fresh := l.Receive(m)
	if fresh {
		l.Confirm(m.GetNumber())
	}
	return body
}

// Receive reads a message. If it is fresh, the owner must call Confirm once it has processed the body, which may be
// nil. That makes the other end wait for a slow owner.
func (l *Link) Receive(m *wire.StepMessage) (body *wire.StepBody, fresh bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heardAt = time.Now()
	l.acknowledged(m)
	switch m.GetNumber() {
	case 0:
		return nil, false
	case l.seen + 1:
		l.seen++
		return m.GetBody(), true
	}
	l.post(0, nil) // a message or a confirmation was lost
	return nil, false
}

func (l *Link) acknowledged(m *wire.StepMessage) {
	o := &l.out
	o.received = max(o.received, m.GetReceived())
	if l.closed || m.GetConfirmed() <= o.confirmed || m.GetConfirmed() > o.posted {
		return
	}
	n := m.GetConfirmed() - o.confirmed
	for _, body := range o.queue[:n] {
		o.bytes -= size(body)
	}
	clear(o.queue[:n])
	o.queue, o.confirmed = o.queue[n:], m.GetConfirmed()
	o.backoff.Reset()
	o.repeat, o.activeAt = o.backoff.Next(), time.Now()
	l.group.confirmed(o.activeAt)
	l.postNew()
	l.changed.Broadcast()
}

// Confirm tells the other end that all messages up to a number are processed.
func (l *Link) Confirm(number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.done = max(l.done, number)
	l.post(0, nil)
}

// Tend repeats messages whose confirmation is late, and sends keepalives.
func (l *Link) Tend(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tendedAt = now
	l.tend(now)
}

func (l *Link) tend(now time.Time) {
	if l.closed {
		return
	}
	defer l.schedule()
	o := &l.out
	idle := now.Sub(o.activeAt)
	switch {
	case o.posted == 0 && len(o.queue) > 0:
		o.activeAt = now
		l.postNew()
	case len(o.queue) > 0 && idle >= o.repeat && (idle >= lastRepeat || !l.group.busy(now)):
		o.repeat, o.activeAt = o.backoff.Next(), now
		l.repeat()
	case len(o.queue) == 0 && idle >= Keepalive && (o.posted > 0 || l.address.GetToCaller()): // see postNew
		l.add(nil)
	}
}

// repeat posts again what the other end may lack. A late confirmation of bulk data more often means a slow reader than a
// loss, so the first repeat of such a window is one message, whose answer says how much has arrived.
func (l *Link) repeat() {
	o := &l.out
	first, last := max(o.confirmed, o.received)+1, o.posted
	if first > last {
		l.post(last, nil) // a duplicate, which only asks for the confirmation
	} else if o.bytes > bulkBytes && first > o.probed {
		o.probed, last = last, first
	}
	for number := first; number <= last; number++ {
		l.post(number, o.queue[number-o.confirmed-1])
	}
}

// Flushed reports whether the other end has confirmed everything, or the link is closed.
func (l *Link) Flushed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.out.queue) == 0
}

// AwaitFlushed waits until Flushed is true or ctx is done, and returns Flushed.
func (l *Link) AwaitFlushed(ctx context.Context) bool {
	defer context.AfterFunc(ctx, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.changed.Broadcast()
	})()
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.out.queue) > 0 && ctx.Err() == nil {
		l.changed.Wait()
	}
	return len(l.out.queue) == 0
}

// Silent reports whether nothing has arrived on an open link for Silence.
func (l *Link) Silent(now time.Time) bool { return l.SilentSince(now.Add(-Silence)) }

// SilentSince reports whether nothing has arrived on an open link after a time.
func (l *Link) SilentSince(at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closed && !l.heardAt.After(at)
}

// Close drops what is queued and all later messages. The link still confirms what it receives.
func (l *Link) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed, l.out.queue = true, nil
	l.changed.Broadcast()
}
