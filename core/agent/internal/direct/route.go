package direct

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	firstRedial = 50 * time.Millisecond
	lastRedial  = 5 * time.Second

	// idleAfter is how long an unused route keeps redialling. A running step sends more often.
	idleAfter = 30 * time.Second
)

// RouteConfig connects a Route to its owner. The functions are called from any goroutine.
type RouteConfig struct {
	// Dial opens a link, and calls slow as the function Dial does.
	Dial func(ctx context.Context, slow func()) (*Conn, error)
	// Receive takes a packet from the node.
	Receive func(*frame.Packet)
	// Relay takes a packet for the node while there is no link.
	Relay func(*frame.Packet)
	// Changed is called with nil when a dialled link is up, and with the reason when dialling fails or is slow.
	Changed func(error)
}

// Route carries the packets of one job attempt to one node: over a link that either side has opened, or else through
// the relay. It dials on first use and keeps redialling while it is in use.
type Route struct {
	config RouteConfig
	ctx    context.Context // the route's lifetime
	cancel context.CancelFunc

	mu      sync.Mutex
	queues  []*frame.Queue // guarded by mu, like all below; one for each link, and one for a dial in progress
	dialing bool           // redial runs
	usedAt  time.Time
}

// NewRoute returns a route that is not connected yet. The caller must close it.
func NewRoute(config RouteConfig) *Route {
	ctx, cancel := context.WithCancel(context.Background())
	return &Route{config: config, ctx: ctx, cancel: cancel}
}

// Close closes the route's links. Later packets use the relay.
func (r *Route) Close() { r.cancel() }

// Send passes a packet on. It blocks only for back pressure.
func (r *Route) Send(p *frame.Packet) {
	queue := r.use()
	if queue == nil || !queue.Put(p) {
		r.config.Relay(p)
	}
}

// Connect starts dialling before the first packet.
func (r *Route) Connect() { r.use() }

// Notify sends a message if there is a link, and never through the relay.
func (r *Route) Notify(m *wire.StepMessage) {
	if queue := r.use(); queue != nil {
		queue.Offer(frame.Of(m))
	}
}

// use returns the queue for the next packet, or nil for the relay.
func (r *Route) use() *frame.Queue {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.usedAt = time.Now()
	if len(r.queues) == 0 && !r.dialing && r.ctx.Err() == nil {
		r.queues, r.dialing = []*frame.Queue{frame.NewQueue()}, true
		go r.redial(r.queues[0])
	}
	if len(r.queues) == 0 {
		return nil
	}
	return r.queues[0]
}

// Serve uses a link that the node has opened, until it ends.
func (r *Route) Serve(c *Conn) { r.run(c, r.addQueue()) }

func (r *Route) run(c *Conn, queue *frame.Queue) {
	c.Run(r.ctx, queue, r.config.Receive)
	r.removeQueue(queue)
}

func (r *Route) addQueue() *frame.Queue {
	queue := frame.NewQueue()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queues = append(r.queues, queue)
	return queue
}

func (r *Route) removeQueue(queue *frame.Queue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queues = slices.DeleteFunc(r.queues, func(q *frame.Queue) bool { return q == queue })
}

// redial keeps a link open while the route needs one. waiting holds the packets sent during the first dial.
func (r *Route) redial(waiting *frame.Queue) {
	backoff := retry.New(firstRedial, lastRedial, retry.HalfJitter)
	for {
		c, queue := r.dial(waiting)
		if waiting = nil; c != nil {
			began := time.Now()
			r.config.Changed(nil)
			r.run(c, queue)
			if time.Since(began) > lastRedial {
				backoff.Reset()
			}
		}
		retry.Sleep(r.ctx, backoff.Next())
		r.mu.Lock()
		needed := r.ctx.Err() == nil && len(r.queues) == 0 && time.Since(r.usedAt) < idleAfter
		r.dialing = needed
		r.mu.Unlock()
		if !needed {
			return
		}
	}
}

// dial returns a new link with its queue, or nil. If that fails or is slow, the packets in waiting use the relay.
func (r *Route) dial(waiting *frame.Queue) (*Conn, *frame.Queue) {
	var settle sync.Once
	giveUp := func(reason error) {
		settle.Do(func() {
			if r.ctx.Err() == nil {
				r.config.Changed(reason)
			}
			if waiting != nil {
				r.removeQueue(waiting)
				for _, p := range waiting.Close() {
					r.config.Relay(p)
				}
				waiting = nil
			}
		})
	}
	c, err := r.config.Dial(r.ctx, func() { giveUp(errors.New("connection timed out")) })
	if err != nil {
		giveUp(err)
		return nil, nil
	}
	settle.Do(func() {}) // from here on, slow has no effect
	if waiting == nil {
		return c, r.addQueue()
	}
	return c, waiting
}
