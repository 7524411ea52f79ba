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

// request is commands of one caller on their way into the log.
type request struct {
	ctx      context.Context
	commands [][]byte
	restores bool         // one of them replaces the state
	outcome  chan outcome // room for one: whoever has it never waits
	claimed  atomic.Bool  // by the proposer, or by the caller that gives up
}

// outcome is what became of a proposal.
type outcome struct {
	results []core.Result // one for each command
	err     error
}

// withdraw takes the proposal back if it has not gone to raft.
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
}

// Proposer turns proposals that wait together into one log entry: one entry costs an
// fsync and a round trip, however many commands are in it.
type Proposer struct {
	Config
	queue    chan *request
	delay    batchdelay.Delay // counts commands
	InFlight chan struct{}    // one for each entry in flight
	Stored   chan struct{}    // signalled after each append to the local log
	flying   sync.WaitGroup   // entries in flight
	ended    chan struct{}    // closed when run has returned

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

// enqueue adds a proposal, or reports that there is no room.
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

// Run proposes batches until drain has closed the queue and it is empty.
func (p *Proposer) Run() {
	defer close(p.ended)
	for first := range p.queue {
		if !p.takeSlot() { // before collecting: what comes meanwhile joins this batch
			if first.withdraw() {
				settle([]*request{first}, p.Server.Gone())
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
			settle(batch, err)
			<-p.InFlight
			continue
		}
		finished := make(chan struct{})
		p.flying.Go(func() {
			_ = future.Error() // waits; finish reads it again
			p.delay.Answered(commands)
			p.finish(batch, future)
			<-p.InFlight
			close(finished)
		})
		p.awaitStored(finished)
	}
}

// awaitStored waits until the local log has the last entry. Raft cannot write another one before that, so a batch
// that is collected any earlier is only smaller, and costs an fsync all the same. Behind a stalled disk it gives up,
// so that raft's enqueue timeout refuses the next batch.
func (p *Proposer) awaitStored(finished <-chan struct{}) {
	select {
	case <-time.After(p.EnqueueTimeout / 10):
	case <-p.Stored:
	case <-finished:
	case <-p.Server.Failure.Done:
	case <-p.Server.Ctx.Done():
	}
}

// takeSlot waits for one of the entries in flight to finish, unless none ever will.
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

// collect returns the first proposal and those that wait behind it, within the bounds of
// an entry and without the ones that were withdrawn.
func (p *Proposer) collect(first *request) (batch []*request, commands int) {
	size := 0
	for next := first; ; {
		if next.claimed.CompareAndSwap(false, true) {
			batch = append(batch, next)
			commands += len(next.commands)
			for _, command := range next.commands {
				size += len(command)
			}
		} else {
			p.delay.Queued(-len(next.commands))
		}
		if commands >= MaxBatch || size >= maxBatchBytes {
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

// submit stamps the batch and hands it to raft's main loop. An error means that it is
// not in the log.
func (p *Proposer) submit(batch []*request) (raft.ApplyFuture, error) {
	entry := &wire.Entry{}
	for _, req := range batch {
		entry.Commands = append(entry.Commands, req.commands...)
		entry.Restores = entry.Restores || req.restores
	}
	return p.enter(entry)
}

// Commit replicates an entry without commands, bypassing the queue, and returns its index.
func (p *Proposer) Commit(entry *wire.Entry) (uint64, error) {
	future, err := p.enter(entry)
	if err != nil {
		return 0, err
	}
	if err := future.Error(); err != nil {
		return 0, err
	}
	return future.Index(), nil
}

// enter is submit for an entry that only lacks its time.
func (p *Proposer) enter(entry *wire.Entry) (raft.ApplyFuture, error) {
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

// finish waits for the entry's result and gives every caller its own.
func (p *Proposer) finish(batch []*request, future raft.ApplyFuture) {
	if err := future.Error(); err != nil {
		settle(batch, p.explain(err))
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
		settle(batch, unknown(response))
	default:
		settle(batch, unknown(fmt.Errorf("state machine returned %T", response)))
	}
}

// settle gives every caller of a batch the same error.
func settle(batch []*request, err error) {
	for _, req := range batch {
		req.outcome <- outcome{err: err}
	}
}

// Drain refuses new proposals and waits for those under way, or for ctx.
func (p *Proposer) Drain(ctx context.Context) {
	p.mu.Lock()
	if !p.closed {
		p.closed = true
		close(p.queue)
	}
	p.mu.Unlock()
	done := make(chan struct{})
	go func() { // outlives drain only if raft owes an answer for good
		defer close(done)
		<-p.ended
		p.flying.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done():
	case <-p.Server.Failure.Done:
	}
}
