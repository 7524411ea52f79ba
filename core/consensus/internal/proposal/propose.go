// Package proposal implements writes and linearizable reads. Proposer batches concurrent commands into log entries and
// maps raft's errors to error kinds; Reader confirms leadership for reads without writing to the log.
package proposal

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Bounds of the way in.
const (
	maxQueued       = 8192    // proposals that wait
	MaxBatch        = 1024    // commands from which on an entry takes no further proposal
	maxBatchBytes   = 1 << 20 // likewise
	MaxCommandBytes = 16 << 20
	maxInFlight     = 2 // entries between collecting and their results
)

// Propose replicates commands in one entry, and returns a result or an error for each.
func (p *Proposer) Propose(ctx context.Context, commands []core.Command) []core.Result {
	results := make([]core.Result, len(commands))
	req := &request{ctx: ctx, outcome: make(chan outcome, 1)}
	sent := make([]int, 0, len(commands)) // places of the commands that can be
	for i, command := range commands {
		data, err := p.pack(ctx, command)
		if err != nil {
			results[i] = err
			continue
		}
		sent = append(sent, i)
		req.commands = append(req.commands, data)
		req.restores = req.restores || p.Restores(command)
	}
	if len(sent) == 0 {
		return results
	}
	became, err := p.replicate(req)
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
func (p *Proposer) pack(ctx context.Context, command core.Command) ([]byte, error) {
	if err := p.Server.Usable(); err != nil {
		return nil, err
	}
	if p.Server.RaftState() != raft.Leader {
		return nil, p.Server.NotLeader()
	}
	if p.Commits.Refusing.Load() {
		return nil, core.Errorf(core.Unavailable, "command was not replicated: %s", p.Commits.Stall())
	}
	data, err := p.encode(ctx, command)
	if err == nil && len(data) > MaxCommandBytes {
		err = core.Errorf(core.Exhausted, "%T has %d bytes, the limit is %d", command, len(data), MaxCommandBytes)
	}
	return data, err
}

// encode returns the command's bytes as every member of the cluster understands them.
func (p *Proposer) encode(ctx context.Context, command core.Command) ([]byte, error) {
	if p.Level.Cluster() < p.Level.Known { // a leader that was just elected may not have heard how far the cluster is
		if err := p.Server.AwaitEstablished(ctx, p.Server.Raft.Load()); err != nil {
			return nil, err
		}
	}
	data, err := p.Encode(command, p.Level.Cluster())
	if err != nil && core.KindOf(err) != core.Conflict {
		err = core.Errorf(core.Invalid, "encode %T: %w", command, err)
	}
	return data, err
}

// replicate has a proposal applied.
func (p *Proposer) replicate(req *request) ([]core.Result, error) {
	if !p.enqueue(req) {
		if err := p.Server.Usable(); err != nil {
			return nil, err
		}
		return nil, core.Errorf(core.Exhausted, "too many pending proposals (%d): slow down and try again", maxQueued)
	}
	return p.await(req)
}

// await returns the proposal's outcome, or why nobody waits for it any longer.
func (p *Proposer) await(req *request) ([]core.Result, error) {
	var cause error
	select {
	case o := <-req.outcome:
		return o.results, o.err
	case <-req.ctx.Done():
		cause = req.ctx.Err()
	case <-p.Server.Failure.Done:
		cause = p.Server.Usable()
	}
	if req.withdraw() {
		return nil, core.Errorf(core.Unavailable, "command was not replicated: %w", cause)
	}
	select { // the outcome may have come at the same moment
	case o := <-req.outcome:
		return o.results, o.err
	default:
		return nil, unknown(cause)
	}
}

// explain gives an error of raft the kind that tells a caller what to do.
func (p *Proposer) explain(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return p.Server.NotLeader()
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

const (
	ProbeInterval = 2 * time.Second        // time without a commit after which a leader proposes a probe
	probeRetry    = 250 * time.Millisecond // pause between attempts
)

// ProbeCommits makes an idle leader commit an entry every probeEvery, until ctx is done. A log that stops
// advancing therefore always indicates a fault; see commitWatchdog.
//
// A probe is an entry without commands, which every feature level can apply. It takes the same path as a
// client's proposal, and is compacted like any other entry.
func (p *Proposer) ProbeCommits(ctx context.Context) {
	for ctx.Err() == nil {
		retry.Sleep(ctx, max(probeRetry, ProbeInterval-p.Commits.Idle()))
		if _, err := p.Server.Leading(); err == nil && p.Commits.Idle() >= ProbeInterval {
			_, err := p.replicate(&request{ctx: ctx, outcome: make(chan outcome, 1)})
			p.Commits.ProbeErr.Store(&err)
		}
	}
}
