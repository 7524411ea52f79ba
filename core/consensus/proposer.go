package consensus

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/internal/batchdelay"
	"github.com/rowelhq/rowel/core/wire"
)

// proposal is commands of one caller on their way into the log.
type proposal struct {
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
func (p *proposal) withdraw() bool { return p.claimed.CompareAndSwap(false, true) }

// proposer turns proposals that wait together into one log entry: one entry costs an
// fsync and a round trip, however many commands are in it.
type proposer struct {
	member *Member
	clock  *fsm.Clock
	queue  chan *proposal
	delay  batchdelay.Delay // counts commands
	slots  chan struct{}    // one for each entry in flight
	stored chan struct{}    // signalled after each append to the local log
	flying sync.WaitGroup   // entries in flight
	ended  chan struct{}    // closed when run has returned

	mu     sync.RWMutex
	closed bool // guarded by mu; nothing is queued any more
}

func newProposer(m *Member, c *fsm.Clock) *proposer {
	return &proposer{
		member: m, clock: c,
		queue:  make(chan *proposal, maxQueued),
		slots:  make(chan struct{}, maxInFlight),
		stored: make(chan struct{}, 1),
		ended:  make(chan struct{}),
	}
}

// enqueue adds a proposal, or reports that there is no room.
func (p *proposer) enqueue(proposal *proposal) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.closed {
		return false
	}
	select {
	case p.queue <- proposal:
		p.delay.Queued(len(proposal.commands))
		return true
	default:
		return false
	}
}

// run proposes batches until drain has closed the queue and it is empty.
func (p *proposer) run() {
	defer close(p.ended)
	for first := range p.queue {
		if !p.takeSlot() { // before collecting: what comes meanwhile joins this batch
			if first.withdraw() {
				settle([]*proposal{first}, p.member.server.Gone())
			}
			continue
		}
		p.delay.Wait()
		batch, commands := p.collect(first)
		p.delay.Sent(commands)
		if len(batch) == 0 {
			<-p.slots
			continue
		}
		select {
		case <-p.stored: // of an earlier entry
		default:
		}
		future, err := p.submit(batch)
		if err != nil {
			p.delay.Answered(commands)
			settle(batch, err)
			<-p.slots
			continue
		}
		finished := make(chan struct{})
		p.flying.Go(func() {
			_ = future.Error() // waits; finish reads it again
			p.delay.Answered(commands)
			p.finish(batch, future)
			<-p.slots
			close(finished)
		})
		p.awaitStored(finished)
	}
}

// awaitStored waits until the local log has the last entry. Raft cannot write another one before that, so a batch
// that is collected any earlier is only smaller, and costs an fsync all the same. Behind a stalled disk it gives up,
// so that raft's enqueue timeout refuses the next batch.
func (p *proposer) awaitStored(finished <-chan struct{}) {
	select {
	case <-time.After(p.member.cfg.Timing.Enqueue / 10):
	case <-p.stored:
	case <-finished:
	case <-p.member.server.Failure.Done:
	case <-p.member.server.Ctx.Done():
	}
}

// takeSlot waits for one of the entries in flight to finish, unless none ever will.
func (p *proposer) takeSlot() bool {
	select {
	case p.slots <- struct{}{}:
		return true
	case <-p.member.server.Failure.Done:
		return false
	case <-p.member.server.Ctx.Done():
		return false
	}
}

// collect returns the first proposal and those that wait behind it, within the bounds of
// an entry and without the ones that were withdrawn.
func (p *proposer) collect(first *proposal) (batch []*proposal, commands int) {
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
		if commands >= maxBatch || size >= maxBatchBytes {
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
func (p *proposer) submit(batch []*proposal) (raft.ApplyFuture, error) {
	entry := &wire.Entry{}
	for _, proposal := range batch {
		entry.Commands = append(entry.Commands, proposal.commands...)
		entry.Restores = entry.Restores || proposal.restores
	}
	return p.enter(entry)
}

// enter is submit for an entry that only lacks its time.
func (p *proposer) enter(entry *wire.Entry) (raft.ApplyFuture, error) {
	m := p.member
	r := m.server.Raft.Load()
	if err := m.server.AwaitEstablished(m.server.Ctx, r); err != nil {
		return nil, err
	}
	at := p.clock.Latest() // a probe must not carry a briefly wrong clock into an idle cluster's time
	if len(entry.Commands) > 0 || at.IsZero() {
		at = p.clock.Stamp()
	}
	entry.TimeUnixNano = at.UnixNano()
	data, err := proto.Marshal(entry)
	if err != nil {
		return nil, core.Errorf(core.Internal, "encode entry: %w", err)
	}
	return r.Apply(data, m.cfg.Timing.Enqueue), nil
}

// finish waits for the entry's result and gives every caller its own.
func (p *proposer) finish(batch []*proposal, future raft.ApplyFuture) {
	if err := future.Error(); err != nil {
		settle(batch, p.member.explain(err))
		return
	}
	switch response := future.Response().(type) {
	case []core.Result:
		for _, proposal := range batch {
			n := len(proposal.commands)
			proposal.outcome <- outcome{results: response[:n:n]}
			response = response[n:]
		}
	case error:
		settle(batch, unknown(response))
	default:
		settle(batch, unknown(fmt.Errorf("state machine returned %T", response)))
	}
}

// settle gives every caller of a batch the same error.
func settle(batch []*proposal, err error) {
	for _, proposal := range batch {
		proposal.outcome <- outcome{err: err}
	}
}

// drain refuses new proposals and waits for those under way, or for ctx.
func (p *proposer) drain(ctx context.Context) {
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
	case <-p.member.server.Failure.Done:
	}
}
