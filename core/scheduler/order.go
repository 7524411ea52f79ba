package scheduler

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/call"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Site returns the priorities by which pending jobs start, where those are not the sums of their factors. It is nil if
// all are, and on a follower. Any goroutine may call it.
func (s *Scheduler) Site() cluster.Site {
	o := s.order.Load()
	for _, plan := range o.plans {
		if plan.priorities != nil {
			return o
		}
	}
	if o.scores != nil {
		return o.scores
	}
	return nil
}

// UnknownOrder returns the name of a policy that takes the jobs of one of these partitions, or of any if none is given,
// in an order that it does not report. It returns "" if there is none. Any goroutine may call it.
func (s *Scheduler) UnknownOrder(partitions ...string) (policy string) {
	for _, plan := range s.order.Load().plans {
		concerned := plan.partitions == nil || len(partitions) == 0 ||
			slices.ContainsFunc(partitions, func(name string) bool { return slices.Contains(plan.partitions, name) })
		if concerned {
			policy = max(policy, plan.unreported)
		}
	}
	return policy
}

// queueOrder is the order that users see: the gates' scores, and above them the orders of the policies' last plans. It
// is replaced whole, and only if it changes.
type queueOrder struct {
	scores *gate.Scores // nil: none
	plans  map[Policy]planOrder
}

// planOrder is the order of one plan.
type planOrder struct {
	partitions []string // nil: all
	unreported string   // the name of its policy, if the order is not known
	priorities []ranked // nil: the order of the input
	byJob      func() map[rankedJob]uint32
}

// rankedJob is a job in one partition, as long as no operator changes its priority.
type rankedJob struct {
	id        core.JobID
	partition string
	stored    uint32
}

type ranked struct {
	rankedJob
	priority uint32
}

// Priority implements cluster.Site.
func (o *queueOrder) Priority(job *core.Job, partition string) (priority uint32, score float64, given bool) {
	if o.scores != nil {
		priority, score, given = o.scores.Priority(job, partition)
	}
	for _, plan := range o.plans {
		if planned, found := plan.byJob()[rankedJob{job.ID, partition, job.Priority}]; found {
			return planned, score, true
		}
	}
	return priority, score, given
}

func (o *queueOrder) withScores(scores *gate.Scores) *queueOrder {
	if scores == o.scores {
		return o
	}
	return &queueOrder{scores, o.plans}
}

// keepOnly forgets the policies that are no longer active.
func (o *queueOrder) keepOnly(assignments []assignment) *queueOrder {
	plans := maps.Clone(o.plans)
	maps.DeleteFunc(plans, func(policy Policy, _ planOrder) bool {
		return !slices.ContainsFunc(assignments, func(a assignment) bool { return a.policy == policy })
	})
	if len(plans) == len(o.plans) {
		return o
	}
	return &queueOrder{o.scores, plans}
}

// withPlan adds the order of a policy's valid plan for the jobs of a window.
func (o *queueOrder) withPlan(policy Policy, partitions []string, result call.Result, jobs []*eligible.Candidate) *queueOrder {
	next := planOrder{partitions: partitions, priorities: prioritiesOf(result.Plan.Order, jobs)}
	if !result.Plan.Ordered && !followsInput(result.Plan, len(jobs)) {
		next.unreported = result.Policy
	}
	old, known := o.plans[policy]
	if known && old.unreported == next.unreported && slices.Equal(old.partitions, partitions) && slices.Equal(old.priorities, next.priorities) {
		return o
	}
	next.byJob = sync.OnceValue(func() map[rankedJob]uint32 {
		byJob := make(map[rankedJob]uint32, len(next.priorities))
		for _, r := range next.priorities {
			byJob[r.rankedJob] = r.priority
		}
		return byJob
	})
	plans := map[Policy]planOrder{}
	maps.Copy(plans, o.plans)
	plans[policy] = next
	return &queueOrder{o.scores, plans}
}

// prioritiesOf raises the priorities of jobs until they have the order of rows. It returns nil if they have it already.
func prioritiesOf(rows []uint32, jobs []*eligible.Candidate) (priorities []ranked) {
	var behind ranked
	raised := false
	for _, row := range slices.Backward(rows) {
		c, least := jobs[row], behind.priority
		if c.ID > behind.id && priorities != nil && least < math.MaxUint32 { // a tie goes to the lower ID
			least++
		}
		behind = ranked{rankedJob{c.ID, c.Spec.Partition, c.Job.Priority}, max(c.Priority, least)}
		priorities, raised = append(priorities, behind), raised || least > c.Priority
	}
	if !raised {
		return nil
	}
	return priorities
}

// followsInput reports whether a plan visibly takes all jobs in the order of its input, apart from those that it defers.
func followsInput(plan *abi.Plan, jobs int) bool {
	seen, last := make([]bool, jobs), uint32(0)
	for _, proposal := range plan.Proposals {
		if !seen[proposal.Job] && proposal.Reason != abi.BecausePolicy {
			if proposal.Job < last {
				return false
			}
			last = proposal.Job
		}
		seen[proposal.Job] = true
	}
	return !slices.Contains(seen, false)
}
