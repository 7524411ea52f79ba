package validate

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// Consent reports whether the policy lets a job run on the nodes in these rows, with a time limit in seconds.
type Consent func(c *eligible.Candidate, rows []uint32, timeLimit uint32) bool

// Adjust makes the scheduler's own changes to a valid plan, for facts that the policy could not see. It gives a job other
// nodes or a longer time limit only with the policy's consent.
func (v *Validator) Adjust(consent Consent) {
	v.consent = consent
	v.dropNeedlessReservations()
	v.deferOvertakers()
	v.packOwnedNodes()
	v.dropOverReserved()
	v.dropBlockSharers()
	v.completeMemoryShares()
	for i := range v.Starts {
		v.extendTimeLimit(&v.Starts[i])
	}
}

// dropNeedlessReservations removes the reservations of jobs that went on to start in another partition.
func (v *Validator) dropNeedlessReservations() {
	started := map[choice]bool{}
	for _, row := range v.input.Alternatives.Job {
		c := v.window.Jobs[row]
		started[choice{c.ID, c.OtherPartition()}] = v.jobs.started[row] == c.Count
	}
	v.Expected = slices.DeleteFunc(v.Expected, func(e core.ExpectedStart) bool { return started[choice{e.Job, e.Partition}] })
}

func (v *Validator) deferOvertakers() {
	if len(v.Starts)+len(v.Preempts) == 0 {
		return
	}
	deferred := v.window.Overtakers(v.plan, v.jobs.started)
	v.jobs.deferred = deferred
	v.Starts = slices.DeleteFunc(v.Starts, func(s core.Start) bool { return deferred[s.Job] })
	v.Preempts = slices.DeleteFunc(v.Preempts, func(s core.Preempt) bool { return deferred[s.Job] })
	v.Expected = slices.DeleteFunc(v.Expected, func(s core.ExpectedStart) bool {
		return deferred[s.Job] && v.window.Queue.Backfill.Of(s.Job) == nil
	})
}

// extendTimeLimit raises a start from its --time-min towards the job's full time limit, as far as that delays no
// backfill reservation or claim, overlaps no advance reservation and exceeds no limit.
func (v *Validator) extendTimeLimit(start *core.Start) {
	c, now := v.jobs.flexible[choice{start.Job, start.Partition}], v.window.Queue.Now
	if c == nil {
		return
	}
	there := v.window.Queue.InPartition(c.Job.Spec, c.Spec.Partition)
	limit, shortest := there.LimitAt(now), c.Spec.LimitAt(now)
	endBy := func(at time.Time) {
		if left := at.Sub(now).Truncate(time.Second); !at.IsZero() && (limit == core.Unlimited || left < limit) {
			limit = left
		}
	}
	endBy(v.window.Queue.LatestEnd(c, start.Nodes))
	for _, expected := range v.Expected {
		if slices.ContainsFunc(expected.Nodes, func(name string) bool { return slices.Contains(start.Nodes, name) }) {
			endBy(expected.At)
		}
	}
	limit = v.window.Queue.ExtendTime(c.Request, start, limit, v.Usage)
	extended, rules := *c.Spec, v.window.Queue.Limits.Rules
	extended.TimeLimit = limit
	ground, refusal := rules.Ground(&extended, now)
	others := ground != v.window.Queue.Match.Ground(c.Region) // the longer job would overlap further reservations
	closed := func(node string) bool { return !rules.Open(ground, node) || others && rules.Divides(ground, node) }
	if limit != core.Unlimited && limit < shortest || refusal != (cluster.Verdict{}) ||
		slices.ContainsFunc(start.Nodes, closed) || others && ground.Partial() && c.Spec.On().Licenses != "" {
		limit = shortest
	}
	var rows []uint32
	for _, name := range start.Nodes {
		rows = append(rows, v.window.Queue.Nodes.Rows[name])
	}
	if limit != shortest && !v.consent(c, rows, eligible.Seconds(limit)) {
		limit = shortest
	}
	if limit != there.TimeLimit {
		start.TimeLimit = limit
	}
}

// RevertReservations reverts the jobs that gave up a backfill reservation for other nodes and gained nothing by the
// plan. It reports whether there were any; then the cycle must be repeated.
func (v *Validator) RevertReservations() (reverted bool) {
	for row, c := range v.window.Jobs {
		if c.Forgoes == nil || v.jobs.started[row] > 0 || slices.ContainsFunc(v.Expected, func(e core.ExpectedStart) bool {
			return e.Job == c.ID && !e.At.IsZero() && !e.At.After(c.Forgoes.At)
		}) {
			continue
		}
		v.window.Queue.Backfill.Revert(c.ID, v.window.Queue.Now)
		reverted = true
	}
	return reverted
}
