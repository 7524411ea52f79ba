package step

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	window      = 32                     // messages that may be under way to one end
	firstRepeat = 300 * time.Millisecond // before what is not confirmed is said again
	lastRepeat  = 4 * time.Second
	signOfLife  = 10 * time.Second // at most between two messages
	silence     = 25 * time.Second // after which the other end seems to be away
	beat        = 100 * time.Millisecond
)

// link carries what two ends say to each other, each thing once and in order, over a way that
// may lose messages.
type link struct {
	way     Way
	address *wire.StepMessage // copied into every message

	mu      sync.Mutex
	changed *sync.Cond       // on mu
	last    uint64           // guarded by mu, like all below; the number of the last that was said
	waiting []*wire.StepBody // not confirmed; the last one has the number last
	seen    uint64           // all up to this number has come
	saidAt  time.Time        // when something was last said, again or for the first time, or confirmed
	repeat  time.Duration    // how long to wait for a confirmation
	backoff *retry.Backoff   // the next values of repeat
	closed  bool
	heardAt time.Time // or when the link was made
}

func newLink(way Way, address *wire.StepMessage) *link {
	l := &link{way: way, address: address, heardAt: time.Now()}
	l.backoff = retry.New(firstRepeat, lastRepeat, retry.NoJitter)
	l.repeat = l.backoff.Next()
	l.changed = sync.NewCond(&l.mu)
	return l
}

// say sends something. It waits while too much is under way, and does nothing on a closed link.
func (l *link) say(body *wire.StepBody) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.waiting) >= window && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return
	}
	l.add(body)
}

// add sends one thing more; the caller holds mu.
func (l *link) add(body *wire.StepBody) {
	l.last++
	l.waiting = append(l.waiting, body)
	l.saidAt = time.Now()
	if l.last == 1 || l.known() {
		l.post(l.last, body)
	}
}

// known reports whether the other end knows of this one; the caller holds mu. A host learns of its caller by the first
// message. What comes before that tells it that an earlier host was lost, so the rest is held back.
func (l *link) known() bool { return l.address.GetToCaller() || l.last > uint64(len(l.waiting)) }

// post sends one message; the caller holds mu.
func (l *link) post(number uint64, body *wire.StepBody) {
	l.way.Post(&wire.StepMessage{
		Job: l.address.GetJob(), Attempt: l.address.GetAttempt(), Node: l.address.GetNode(),
		Caller: l.address.GetCaller(), CallerNode: l.address.GetCallerNode(), ToCaller: l.address.GetToCaller(),
		Number: number, Confirmed: l.seen, Body: body,
	})
}

// take reads a message and returns what it says, nil if that is nothing new.
func (l *link) take(m *wire.StepMessage) *wire.StepBody {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heardAt = time.Now()
	if confirmed := l.last - uint64(len(l.waiting)); m.GetConfirmed() > confirmed && m.GetConfirmed() <= l.last {
		heldBack := !l.known()
		l.waiting = l.waiting[m.GetConfirmed()-confirmed:]
		if heldBack {
			for i, body := range l.waiting {
				l.post(m.GetConfirmed()+1+uint64(i), body)
			}
		}
		l.backoff.Reset()
		l.repeat, l.saidAt = l.backoff.Next(), time.Now()
		l.changed.Broadcast()
	}
	if m.GetNumber() == 0 {
		return nil
	}
	fresh := m.GetNumber() == l.seen+1
	if fresh {
		l.seen++
	}
	l.post(0, nil) // what was known already is confirmed again: that was lost
	if !fresh {
		return nil
	}
	return m.GetBody()
}

// tend says again what was not confirmed for long, and now and then that this end lives.
func (l *link) tend(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	since := now.Sub(l.saidAt)
	switch {
	case l.closed:
	case len(l.waiting) > 0 && since >= l.repeat:
		l.repeat, l.saidAt = l.backoff.Next(), now
		first := l.last - uint64(len(l.waiting)) + 1
		for i, body := range l.waiting {
			if i == 0 || l.known() {
				l.post(first+uint64(i), body)
			}
		}
	case len(l.waiting) == 0 && since >= signOfLife:
		l.add(nil)
	}
}

// flushed reports whether the other end has confirmed everything.
func (l *link) flushed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting) == 0
}

// silent reports whether nothing has come for so long that something must be wrong.
func (l *link) silent(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closed && now.Sub(l.heardAt) >= silence
}

// close makes say return at once, for ever.
func (l *link) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed, l.waiting = true, nil
	l.changed.Broadcast()
}
