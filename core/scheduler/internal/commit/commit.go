// Package commit is the last stage of a scheduling cycle. It proposes a plan to the replicated state in log entries of
// bounded size, stores backfill reservations for the next leader, and limits how often pending reasons are written.
package commit

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
)

// The bounds on one log entry, so that no plan holds up other commands.
const (
	maxWeight       = 2048 // a start of a small record weighs 1 plus its nodes
	recordWeight    = 2    // of an expiry, and of each small record that a large one counts as
	reasonWeight    = 2    // reasons are less urgent than the requests that wait behind them
	maxPreempts     = 64   // each examines all jobs on its nodes
	maxReservations = 256  // each names its nodes
)

// Proposer is scheduler.Proposer.
type Proposer interface {
	Propose(ctx context.Context, command core.Command) (core.Result, error)
}

// Committer proposes plans.
type Committer struct {
	Proposer Proposer
	Timeout  time.Duration // for one entry
	Log      hclog.Logger

	// Continues, if set, reports whether a job must be in the same entry as the one before it.
	Continues func(core.JobID) bool
	// Records, if set, returns how many small records a job's counts as.
	Records func(core.JobID) int
}

// Counts is the effect of the entries that were applied.
type Counts struct{ Started, Preempted, Refused, Waits int }

// Commit proposes a plan's parts in order. It stops at the first entry that was not, or perhaps not, applied.
func (c Committer) Commit(ctx context.Context, plan core.Plan) (counts Counts, _ error) {
	for _, part := range c.split(plan) {
		part.Policy, part.Cycle = plan.Policy, plan.Cycle
		if err := c.propose(ctx, part, &counts); err != nil {
			return counts, err
		}
	}
	return counts, nil
}

// split cuts a plan into log entries. Starts precede reasons, and the policy's state goes with the first starts.
func (c Committer) split(plan core.Plan) (parts []core.Plan) {
	continues := func(id core.JobID) bool { return c.Continues != nil && c.Continues(id) }
	for expired := plan.Expired; len(expired) > 0; {
		n := fitting(expired, maxWeight, func(id core.JobID) int { return recordWeight * c.records(id) })
		parts, expired = append(parts, core.Plan{Expired: expired[:n]}), expired[n:]
	}
	for starts, waits, changes := plan.Starts, plan.Waits, plan.State; len(starts)+len(waits)+len(changes) > 0; {
		weight, n, m := 0, 0, 0 // the entry takes n starts and m reasons
		for _, start := range starts {
			startWeight := 1 + len(start.Nodes) + recordWeight*(c.records(start.Job)-1)
			fits := n == 0 || weight+startWeight <= maxWeight
			if !fits && !continues(start.Job) {
				break
			}
			weight += startWeight
			n++
		}
		if room := maxWeight - weight; n == len(starts) && room >= reasonWeight {
			m = fitting(waits, room, func(wait core.Wait) int { return reasonWeight * c.records(wait.Job) })
		}
		parts = append(parts, core.Plan{Starts: starts[:n], Waits: waits[:m], State: changes})
		starts, waits, changes = starts[n:], waits[m:], nil
	}
	for preempts := plan.Preempts; len(preempts) > 0; {
		n := min(len(preempts), maxPreempts)
		for n < len(preempts) && continues(preempts[n].Job) {
			n++
		}
		parts = append(parts, core.Plan{Preempts: preempts[:n]})
		preempts = preempts[n:]
	}
	for accruals := plan.Accruals; len(accruals) > 0; {
		n := fitting(accruals, maxWeight, func(a core.Accrual) int { return reasonWeight * c.records(a.Job) })
		parts, accruals = append(parts, core.Plan{Accruals: accruals[:n]}), accruals[n:]
	}
	for some := range slices.Chunk(plan.Promises, maxReservations) {
		parts = append(parts, core.Plan{Promises: some})
	}
	return parts
}

func (c Committer) records(id core.JobID) int {
	if c.Records == nil {
		return 1
	}
	return c.Records(id)
}

// fitting returns how many items from the start of a list have a weight together, but at least one unless it is empty.
func fitting[T any](list []T, room int, weight func(T) int) int {
	for n, item := range list {
		room -= weight(item)
		if room < 0 && n > 0 {
			return n
		}
	}
	return len(list)
}

func (c Committer) propose(ctx context.Context, plan core.Plan, counts *Counts) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	result, err := c.Proposer.Propose(ctx, core.ApplyPlan{Plan: plan})
	if err != nil {
		return fmt.Errorf("propose plan: %w", err)
	}
	planned, ok := result.(core.Planned)
	if !ok {
		return core.Errorf(core.Internal, "unexpected result %T for a plan", result)
	}
	counts.Started += len(planned.Started)
	counts.Preempted += len(planned.Preempted)
	counts.Refused += len(planned.Refused)
	counts.Waits += len(plan.Waits)
	for _, why := range planned.Refused {
		c.Log.Debug("job start refused because the state has changed", "cycle", plan.Cycle, "error", why)
	}
	return nil
}
