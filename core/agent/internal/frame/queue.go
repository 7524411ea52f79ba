package frame

import (
	"io"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
)

const (
	softLimit = 4 << 20  // bytes; above it, Put waits for the consumer
	hardLimit = 32 << 20 // bytes; above it, packets are dropped
	stallTime = time.Second

	// smallPacket is the size up to which Put never waits: acknowledgements must not queue up behind back pressure.
	smallPacket = 1 << 10

	batchSize = 256 << 10 // bytes taken from the queue at once
	copyBelow = 16 << 10  // a smaller body is copied into the write of its header
)

// Queue holds the packets for one consumer, within a memory limit. It slows producers down while the consumer makes
// progress, and drops packets only once the consumer has stalled.
type Queue struct {
	ready     chan struct{} // holds a token while packets may wait
	room      chan struct{} // holds a token after packets were taken
	turnstile chan struct{} // holds a token while a producer waits for room; the others queue up behind it

	mu      sync.Mutex
	packets []*Packet // guarded by mu, like all below
	bytes   int
	movedAt time.Time // when a packet was last taken, or the queue was last empty
	closed  bool
}

// NewQueue returns an empty queue.
func NewQueue() *Queue {
	return &Queue{ready: make(chan struct{}, 1), room: make(chan struct{}, 1), turnstile: make(chan struct{}, 1)}
}

// Put is Offer with back pressure: it first waits for room, unless the consumer has stalled.
func (q *Queue) Put(p *Packet) bool {
	if p.size > smallPacket && q.patience() > 0 {
		q.turnstile <- struct{}{}
		defer func() { <-q.turnstile }()
		for wait := q.patience(); wait > 0; wait = q.patience() {
			select {
			case <-q.room:
			case <-time.After(wait):
			}
		}
	}
	return q.Offer(p)
}

// patience returns how long a producer should wait for room; not positive: not at all.
func (q *Queue) patience() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes < softLimit {
		return 0
	}
	return stallTime - time.Since(q.movedAt)
}

// Offer adds a packet without waiting, or drops it if the queue is full. If the queue is closed it returns false, and
// the caller keeps the packet.
func (q *Queue) Offer(p *Packet) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.closed:
		return false
	case q.bytes >= hardLimit:
		p.Release()
		return true
	case len(q.packets) == 0:
		q.movedAt = time.Now()
	}
	q.packets, q.bytes = append(q.packets, p), q.bytes+p.size
	chans.Notify(q.ready)
	return true
}

// Ready receives a value when Take may return packets.
func (q *Queue) Ready() <-chan struct{} { return q.ready }

// Take removes a batch of the oldest packets.
func (q *Queue) Take() []*Packet {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, bytes := 0, 0
	for ; n < len(q.packets) && bytes < batchSize; n++ {
		bytes += q.packets[n].size
	}
	batch := q.packets[:n:n]
	q.packets, q.bytes, q.movedAt = q.packets[n:], q.bytes-bytes, time.Now()
	if len(q.packets) > 0 {
		chans.Notify(q.ready)
	} else {
		q.packets = nil
	}
	chans.Notify(q.room)
	return batch
}

// Close refuses further packets and returns those that wait.
func (q *Queue) Close() []*Packet {
	q.mu.Lock()
	defer q.mu.Unlock()
	rest := q.packets
	q.packets, q.bytes, q.closed = nil, 0, true
	chans.Notify(q.room)
	return rest
}

// WriteBatch writes and releases packets, with few calls of w.Write. It skips a packet that cannot be encoded.
func WriteBatch(w io.Writer, batch []*Packet) error {
	largest := copyBelow
	for _, p := range batch {
		if p.body == nil { // it is encoded here
			largest = max(largest, p.size)
		}
	}
	buffer := getBuffer(copyBelow + largest)
	defer putBuffer(buffer)
	pending := (*buffer)[:0]
	for _, p := range batch {
		withHead, err := p.appendHead(pending)
		switch {
		case err != nil:
			err = nil
		case len(p.body) < copyBelow:
			pending = append(withHead, p.body...)
		default:
			if _, err = w.Write(withHead); err == nil {
				_, err = w.Write(p.body)
			}
			pending = pending[:0]
		}
		p.Release()
		if err == nil && len(pending) >= copyBelow {
			_, err = w.Write(pending)
			pending = pending[:0]
		}
		if err != nil {
			return err
		}
	}
	if len(pending) == 0 {
		return nil
	}
	_, err := w.Write(pending)
	return err
}
