package proposal

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/internal/batchdelay"
	"github.com/rowelhq/rowel/core/wire"
)

// request holds the commands of one caller.
type request struct {
	ctx      context.Context
	commands [][]byte
	weight   int          // of all commands
	restores bool         // one of them replaces the state
	outcome  chan outcome // buffered, so that the sender never blocks
	claimed  atomic.Bool  // by the proposer, or by the caller that gives up
}

type outcome struct {
	results []core.Result // one for each command
	err     error
}

// withdraw cancels the request, unless it was passed to raft.
func (p *request) withdraw() bool { return p.claimed.CompareAndSwap(false, true) }

// Config configures a Proposer.
type Config struct {
	Server         *local.Server
	Clock          *fsm.Clock
	Level          *fsm.Level
	Commits        *failstop.CommitWatchdog
	EnqueueTimeout time.Duration

	// See consensus.Config.
	Encode   func(command core.Command, level uint32) ([]byte, error)
	Restores func(core.Command) bool
	Weight   func(core.Command) int
}

// Proposer batches concurrent requests into one log entry, which costs one fsync and one round trip.
//
// A caller's goroutine encodes its commands and puts a request in the queue. It and Run then compete for the request's
// claimed flag. If the caller wins, because its context has ended, the request is withdrawn and certainly not
// replicated. If Run wins, it owns the request and passes its batch to raft. A goroutine for that entry waits for
// Apply, and sends each request exactly one outcome. A caller that stops waiting after that point reports the outcome
// as unknown.
type Proposer struct {
	Config
	queue      chan *request
	delay      batchdelay.Delay // counts commands
	InFlight   chan struct{}    // a semaphore for the entries in flight
	Stored     chan struct{}    // signalled after each append to the local log
	unfinished sync.WaitGroup   // entries in flight
	ended      chan struct{}    // closed when Run has returned

	mu     sync.RWMutex
	closed bool // guarded by mu; nothing is queued any more
}

// New returns a proposer. The caller starts Run, and ends it with Drain.
func New(cfg Config) *Proposer {
	return &Proposer{
		Config:   cfg,
		queue:    make(chan *request, maxQueued),
		InFlight: make(chan struct{}, maxInFlight),
		Stored:   make(chan struct{}, 1),
		ended:    make(chan struct{}),
	}
}

// enqueue adds a request, or reports that the queue is full or closed.
func (p *Proposer) enqueue(req *request) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.closed {
		return false
	}
	select {
	case p.queue <- req:
		p.delay.Queued(len(req.commands))
		return true
	default:
		return false
	}
}

// Run proposes batches until Drain has closed the queue and it is empty.
func (p *Proposer) Run() {
	defer close(p.ended)
	for first := range p.queue {
		if !p.takeSlot() { // first, so that later requests join this batch
			if first.withdraw() {
				failAll([]*request{first}, p.Server.Unavailable())
			}
			continue
		}
		p.delay.Wait()
		batch, commands := p.collect(first)
		p.delay.Sent(commands)
		if len(batch) == 0 {
			<-p.InFlight
			continue
		}
		select {
		case <-p.Stored: // of an earlier entry
		default:
		}
		future, err := p.submit(batch)
		if err != nil {
			p.delay.Answered(commands)
			failAll(batch, err)
			<-p.InFlight
			continue
		}
		finished := make(chan struct{})
		p.unfinished.Go(func() {
			_ = future.Error() // waits; finish reads it again
			p.delay.Answered(commands)
			p.finish(batch, future)
			<-p.InFlight
			close(finished)
		})
		p.awaitStored(finished)
	}
}

// awaitStored waits until the local log has the last entry. Raft cannot write another before that, so an earlier batch
// would only be smaller. If the disk stalls, it gives up, so that raft's enqueue timeout refuses the next batch.
func (p *Proposer) awaitStored(finished <-chan struct{}) {
	select {
	case <-time.After(p.EnqueueTimeout / 10):
	case <-p.Stored:
	case <-finished:
	case <-p.Server.Failure.Done:
	case <-p.Server.Ctx.Done():
	}
}

// takeSlot waits until another entry may be in flight. It returns false if the member ends first.
func (p *Proposer) takeSlot() bool {
	select {
	case p.InFlight <- struct{}{}:
		return true
	case <-p.Server.Failure.Done:
		return false
	case <-p.Server.Ctx.Done():
		return false
	}
}

// collect returns first and the queued requests that fit into the entry, except withdrawn ones.
func (p *Proposer) collect(first *request) (batch []*request, commands int) {
	size, weight := 0, 0
	for next := first; ; {
		if next.claimed.CompareAndSwap(false, true) {
			batch = append(batch, next)
			commands, weight = commands+len(next.commands), weight+next.weight
			for _, command := range next.commands {
				size += len(command)
			}
		} else {
			p.delay.Queued(-len(next.commands))
		}
		if weight >= MaxBatch || size >= maxBatchBytes {
			return batch, commands
		}
		select {
		case queued, open := <-p.queue:
			if !open {
				return batch, commands
			}
			next = queued
		default:
			return batch, commands
		}
	}
}

// submit passes a batch to raft's main loop. An error means that it is not in the log.
func (p *Proposer) submit(batch []*request) (raft.ApplyFuture, error) {
	entry := &wire.Entry{}
	for _, req := range batch {
		entry.Commands = append(entry.Commands, req.commands...)
		entry.Restores = entry.Restores || req.restores
	}
	return p.apply(entry)
}

// Commit replicates an entry without commands, bypassing the queue, and returns its index.
func (p *Proposer) Commit(entry *wire.Entry) (uint64, error) {
	future, err := p.apply(entry)
	if err != nil {
		return 0, err
	}
	if err := future.Error(); err != nil {
		return 0, err
	}
	return future.Index(), nil
}

// apply stamps an entry and passes it to raft.
func (p *Proposer) apply(entry *wire.Entry) (raft.ApplyFuture, error) {
	r := p.Server.Raft.Load()
	if err := p.Server.AwaitEstablished(p.Server.Ctx, r); err != nil {
		return nil, err
	}
	at := p.Clock.Latest() // a probe must not carry a briefly wrong clock into an idle cluster's time
	if len(entry.Commands) > 0 || at.IsZero() {
		at = p.Clock.Stamp()
	}
	entry.TimeUnixNano = at.UnixNano()
	data, err := proto.Marshal(entry)
	if err != nil {
		return nil, core.Errorf(core.Internal, "encode entry: %w", err)
	}
	return r.Apply(data, p.EnqueueTimeout), nil
}

// finish distributes the entry's results to the callers.
func (p *Proposer) finish(batch []*request, future raft.ApplyFuture) {
	if err := future.Error(); err != nil {
		failAll(batch, p.mapError(err))
		return
	}
	switch response := future.Response().(type) {
	case []core.Result:
		for _, req := range batch {
			n := len(req.commands)
			req.outcome <- outcome{results: response[:n:n]}
			response = response[n:]
		}
	case error:
		failAll(batch, unknown(response))
	default:
		failAll(batch, unknown(fmt.Errorf("state machine returned %T", response)))
	}
}

func failAll(batch []*request, err error) {
	for _, req := range batch {
		req.outcome <- outcome{err: err}
	}
}

// Drain refuses new proposals and waits for the pending ones, or for ctx.
func (p *Proposer) Drain(ctx context.Context) {
	p.mu.Lock()
	if !p.closed {
		p.closed = true
		close(p.queue)
	}
	p.mu.Unlock()
	done := make(chan struct{})
	go func() { // outlives Drain only if raft never answers
		defer close(done)
		<-p.ended
		p.unfinished.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done():
	case <-p.Server.Failure.Done:
	}
}
