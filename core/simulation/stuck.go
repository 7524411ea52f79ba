package simulation

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// maxExplained bounds the records whose reasons are looked up: each takes a pass over the nodes and the queue.
const maxExplained = 200

// explainPending counts the measured jobs that are left, in all and by reason.
func (s *simulation) explainPending(ctx context.Context, total *int) []Count {
	left := map[core.JobID]int{}
	for id, j := range s.jobs {
		if !j.run.Background {
			left[id]++
		}
	}
	for id, all := range s.arrays {
		for at, split := range all.split {
			if !split && !all.arrival.request.Runs[at].Background {
				left[id]++
			}
		}
	}
	if len(left) > 0 {
		s.storeReasons(ctx)
	}
	var stuck Tally
	for i := range s.arrivals.all {
		a := &s.arrivals.all[i]
		for _, run := range a.request.Jobs() {
			if a.heldBack != nil && !run.Background {
				*total++
				stuck.Add("a limit on submitted jobs never left room for them", 1)
			}
		}
	}
	examples := map[core.Reason]string{}
	for n, id := range slices.Sorted(maps.Keys(left)) {
		*total += left[id]
		if n >= maxExplained {
			stuck.Add("not examined", left[id])
			continue
		}
		why := s.sched.Explain(s.store.View().Job(id))
		if examples[why.Reason] == "" {
			examples[why.Reason] = strings.TrimSuffix(why.Reason.String()+": "+why.Message, ": ")
		}
		stuck.Add(examples[why.Reason], left[id])
	}
	return stuck.List()
}

// storeReasons runs a cycle that writes pending reasons, which the others skip. Only a cycle knows those of budgets and
// policies.
func (s *simulation) storeReasons(ctx context.Context) {
	_, _ = s.newScheduler(reasonsOnly{simulation: s}, false).Cycle(ctx) // after a failure, the jobs have fewer reasons
}

// reasonsOnly is a scheduler.Proposer that applies only the pending reasons of a plan.
type reasonsOnly struct{ simulation *simulation }

// Propose implements scheduler.Proposer.
func (r reasonsOnly) Propose(_ context.Context, command core.Command) (core.Result, error) {
	plan, _ := command.(core.ApplyPlan)
	return r.simulation.apply(core.ApplyPlan{Plan: core.Plan{Waits: plan.Plan.Waits}})
}
