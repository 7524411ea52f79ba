package consensus

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
)

// Bounds of the way in.
const (
	maxQueued       = 8192    // proposals that wait
	maxBatch        = 1024    // commands from which on an entry takes no further proposal
	maxBatchBytes   = 1 << 20 // likewise
	maxCommandBytes = 16 << 20
	maxInFlight     = 2 // entries between collecting and their results
)

// Propose replicates a command and returns what the state machine made of it, which is
// the error if the result is one. It blocks until a majority has the command on disk
// and it is applied here, or ctx is done. Errors by kind: NotLeader and Unavailable,
// not done; Exhausted, not done, too many wait or the command is too large; Unknown,
// maybe done: propose it again with the same request key. A command's own refusal has
// the kind that the state machine gave it.
func (m *Member) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	result := m.ProposeEach(ctx, []core.Command{command})[0]
	if err, failed := result.(error); failed {
		return nil, err
	}
	return result, nil
}

// ProposeEach is Propose for commands that do not depend on each other and wait together: they
// are applied in their order, with nothing between them. An error that Propose would have
// returned for one of them stands in the place of its result.
func (m *Member) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	results := make([]core.Result, len(commands))
	p := &proposal{ctx: ctx, outcome: make(chan outcome, 1)}
	sent := make([]int, 0, len(commands)) // places of the commands that can be
	for i, command := range commands {
		data, err := m.pack(ctx, command)
		if err != nil {
			results[i] = err
			continue
		}
		sent = append(sent, i)
		p.commands = append(p.commands, data)
		p.restores = p.restores || m.cfg.Restores(command)
	}
	if len(sent) == 0 {
		return results
	}
	became, err := m.replicate(p)
	for n, i := range sent {
		if err != nil {
			results[i] = err
		} else {
			results[i] = became[n]
		}
	}
	return results
}

// pack returns a command's bytes, or why it cannot be proposed here.
func (m *Member) pack(ctx context.Context, command core.Command) ([]byte, error) {
	if err := m.server.Usable(); err != nil {
		return nil, err
	}
	if m.server.RaftState() != raft.Leader {
		return nil, m.server.NotLeader()
	}
	if m.commits.Refusing.Load() {
		return nil, core.Errorf(core.Unavailable, "command was not replicated: %s", m.commits.Stall())
	}
	data, err := m.encode(ctx, command)
	if err == nil && len(data) > maxCommandBytes {
		err = core.Errorf(core.Exhausted, "%T has %d bytes, the limit is %d", command, len(data), maxCommandBytes)
	}
	return data, err
}

// replicate has a proposal applied.
func (m *Member) replicate(p *proposal) ([]core.Result, error) {
	if !m.proposer.enqueue(p) {
		if err := m.server.Usable(); err != nil {
			return nil, err
		}
		return nil, core.Errorf(core.Exhausted, "too many pending proposals (%d): slow down and try again", maxQueued)
	}
	return m.await(p)
}

// await returns the proposal's outcome, or why nobody waits for it any longer.
func (m *Member) await(p *proposal) ([]core.Result, error) {
	var cause error
	select {
	case o := <-p.outcome:
		return o.results, o.err
	case <-p.ctx.Done():
		cause = p.ctx.Err()
	case <-m.server.Failure.Done:
		cause = m.server.Usable()
	}
	if p.withdraw() {
		return nil, core.Errorf(core.Unavailable, "command was not replicated: %w", cause)
	}
	select { // the outcome may have come at the same moment
	case o := <-p.outcome:
		return o.results, o.err
	default:
		return nil, unknown(cause)
	}
}

// explain gives an error of raft the kind that tells a caller what to do.
func (m *Member) explain(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return m.server.NotLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrRaftShutdown):
		return core.Errorf(core.Unavailable, "command was not replicated: %w", err)
	default:
		return unknown(err)
	}
}

func unknown(cause error) error {
	return core.Errorf(core.Unknown, "outcome unknown, retry with the same idempotency key or check whether the request was applied: %w", cause)
}
