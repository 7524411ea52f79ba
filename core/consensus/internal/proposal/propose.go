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

// Limits of proposals.
const (
	maxQueued       = 8192    // pending requests
	MaxBatch        = 1024    // the weight of commands that closes a batch
	maxBatchBytes   = 1 << 20 // bytes that close a batch
	MaxCommandBytes = 16 << 20
	maxInFlight     = 2 // entries between collecting and their results
)

// Propose replicates commands in one entry, and returns a result or an error for each.
func (p *Proposer) Propose(ctx context.Context, commands []core.Command) []core.Result {
	results := make([]core.Result, len(commands))
	req := &request{ctx: ctx, outcome: make(chan outcome, 1)}
	sent := make([]int, 0, len(commands)) // the indexes of the commands in req
	for i, command := range commands {
		data, err := p.prepare(ctx, command)
		if err != nil {
			results[i] = err
			continue
		}
		sent = append(sent, i)
		req.commands = append(req.commands, data)
		req.weight += p.Weight(command)
		req.restores = req.restores || p.Restores(command)
	}
	if len(sent) == 0 {
		return results
	}
	applied, err := p.replicate(req)
	for n, i := range sent {
		if err != nil {
			results[i] = err
		} else {
			results[i] = applied[n]
		}
	}
	return results
}

// prepare encodes a command, or returns why this member cannot propose it.
func (p *Proposer) prepare(ctx context.Context, command core.Command) ([]byte, error) {
	if err := p.Server.CheckLeader(); err != nil {
		return nil, err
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

// encode encodes a command for the cluster's feature level.
func (p *Proposer) encode(ctx context.Context, command core.Command) ([]byte, error) {
	if p.Level.Cluster() < p.Level.Known { // a new leader may not have applied the latest level yet
		if err := p.Server.AwaitEstablished(ctx, p.Server.Raft.Load()); err != nil {
			return nil, err
		}
	}
	if err := p.Level.CheckServed(); err != nil {
		return nil, err
	}
	data, err := p.Encode(command, p.Level.Cluster())
	if err != nil && core.KindOf(err) != core.Conflict {
		err = core.Errorf(core.Invalid, "encode %T: %w", command, err)
	}
	return data, err
}

func (p *Proposer) replicate(req *request) ([]core.Result, error) {
	if !p.enqueue(req) {
		if err := p.Server.Usable(); err != nil {
			return nil, err
		}
		return nil, core.Errorf(core.Exhausted, "too many pending proposals (%d): slow down and try again", maxQueued)
	}
	return p.await(req)
}

// await returns the request's outcome, or an error if its context ends or the member fails.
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

// mapError gives an error of raft the kind that says whether the command may have been applied.
func (p *Proposer) mapError(err error) error {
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
	probeRetry    = 300 * time.Millisecond // pause between attempts, in which the watchdog sees a commit
)

// ProbeCommits makes an idle leader commit an entry without commands every ProbeInterval, until ctx is done. It takes
// the same path as a client's proposal, so a log that stops advancing always indicates a fault; see
// failstop.CommitWatchdog.
func (p *Proposer) ProbeCommits(ctx context.Context) {
	for ctx.Err() == nil {
		retry.Sleep(ctx, max(probeRetry, ProbeInterval-p.Commits.Idle()))
		if _, err := p.Server.Leading(); err == nil && p.Commits.Idle() >= ProbeInterval {
			_, err := p.replicate(&request{ctx: ctx, outcome: make(chan outcome, 1)})
			p.Commits.ProbeErr.Store(&err)
		}
	}
}
