package dispatch

import (
	"sync"
	"sync/atomic"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// maxOutbox bounds what waits to be sent to one agent: more than any node runs at once.
const maxOutbox = 16_384

// Limits on the step messages that wait for one agent or caller. Further ones are dropped, and their senders repeat
// them.
const (
	maxOffered      = 4096
	maxOfferedBytes = 16 << 20
)

// outbox queues the messages to one agent, in order. Adding never blocks.
type outbox struct {
	ready chan struct{} // holds a token while messages may be waiting

	mu      sync.Mutex
	waiting []*wire.ControllerMessage // guarded by mu
	offered int                       // guarded by mu; bytes reserved for step messages
}

func newOutbox() *outbox { return &outbox{ready: make(chan struct{}, 1)} }

// begin adds the first message and sets begun, atomically: begun is true before the message is sent.
func (o *outbox) begin(message *wire.ControllerMessage, begun *atomic.Bool) {
	o.mu.Lock()
	o.waiting = append(o.waiting, message)
	begun.Store(true)
	o.mu.Unlock()
	chans.Notify(o.ready)
}

// push adds a message and reports whether there was room.
func (o *outbox) push(message *wire.ControllerMessage) bool {
	o.mu.Lock()
	full := len(o.waiting) >= maxOutbox
	if !full {
		o.waiting = append(o.waiting, message)
	}
	o.mu.Unlock()
	chans.Notify(o.ready)
	return !full
}

// reserve reports whether there is room for a step message of the given size, and counts it.
func (o *outbox) reserve(size int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) >= maxOffered || o.offered >= maxOfferedBytes {
		return false
	}
	o.offered += size
	return true
}

// take removes and returns all waiting messages.
func (o *outbox) take() []*wire.ControllerMessage {
	o.mu.Lock()
	defer o.mu.Unlock()
	messages := o.waiting
	o.waiting, o.offered = nil, 0
	return messages
}
