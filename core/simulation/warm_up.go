package simulation

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A changed specification takes effect at Workload.Start, as it would in a cluster: the jobs of before were submitted and
// started under the baseline's. Otherwise the change could free the nodes of running jobs, which would look like a gain.

// awaitedChange is this side's specification while that of the warm-up is in effect.
type awaitedChange struct {
	spec  core.ClusterSpec
	twins twins

	misplaced bool // a job ran at the start, and could not be given its recorded nodes
	isPlacing bool // the scheduler runs for such jobs alone
}

// beginWarmUp puts the specification for the earlier jobs into effect, if there are any. That is the baseline's, unless the
// change removes what one of them uses, since a cluster would refuse that change. It has no budgets: their automation
// first runs at the start, and until then they would keep the recorded jobs from starting.
func (s *simulation) beginWarmUp() error {
	if s.opens == 0 || s.config.Spec == nil {
		return nil
	}
	change := &awaitedChange{twins: s.twins}
	change.spec, _ = s.store.View().Spec()
	earlier := change.spec
	if x := s.workload.exemptions; x != nil && x.given != nil && x.given != s.config.Spec {
		notes := s.account.notes
		s.account.notes = Tally{}
		baseline, err := s.specification(x.given)
		s.account.notes = notes // those of this side
		if err != nil {
			return err
		}
		if s.strandsEarlierJobs(cluster.New(&baseline)) {
			s.useTwins(change.twins)
		} else {
			earlier = baseline
		}
	}
	earlier.Plugins, s.change = change.spec.Plugins, change
	if err := s.replaceSpec(withoutBudgets(earlier)); err != nil {
		return fmt.Errorf("apply the specification of before the start: %w", err)
	}
	return nil
}

func withoutBudgets(spec core.ClusterSpec) core.ClusterSpec {
	spec.QOS, spec.Accounts, spec.Users = slices.Clone(spec.QOS), slices.Clone(spec.Accounts), slices.Clone(spec.Users)
	for i := range spec.QOS {
		spec.QOS[i].Limits.Budget = ""
	}
	for i := range spec.Accounts {
		spec.Accounts[i].Limits.Budget = ""
	}
	for i := range spec.Users {
		memberships := slices.Clone(spec.Users[i].Accounts)
		for k := range memberships {
			memberships[k].Limits.Budget = ""
		}
		spec.Users[i].Accounts = memberships
	}
	return spec
}

// strandsEarlierJobs reports whether the state's rules lack the partition, account or QOS of a job from before the start.
func (s *simulation) strandsEarlierJobs(baseline *cluster.Rules) bool {
	for i := range s.workload.Requests {
		r := &s.workload.Requests[i]
		if !r.Submit.Before(s.workload.Start) {
			break
		}
		for offset, part := range r.Parts {
			job := part.Spec
			job.Partition = r.recordedKey(offset).Partition
			baseline.Assign(&job)
			if baseline.Lost(s.store.View().Rules(), &job) != "" {
				return true
			}
		}
	}
	return false
}

// onlyEarlierStarts reduces a plan to the starts of the jobs that ran at the start.
func (s *simulation) onlyEarlierStarts(plan core.Plan) core.Plan {
	starts := slices.DeleteFunc(slices.Clone(plan.Starts), func(start core.Start) bool {
		record := s.store.View().Job(start.Job)
		of := s.arrivalOf(cmp.Or(record.HetLeader(), record.ArrayID, record.ID))
		return of == nil || !slices.ContainsFunc(of.request.Runs, func(run Execution) bool { return s.ranAtStart(&run) })
	})
	return core.Plan{Policy: plan.Policy, Cycle: plan.Cycle, Starts: starts}
}

// applyChange ends the warm-up. The jobs that ran then and have no nodes yet get them first, so that no change judges them.
func (s *simulation) applyChange(ctx context.Context) error {
	change := s.change
	if change.misplaced {
		change.isPlacing = true
		if _, err := s.sched.Cycle(ctx); err != nil {
			return err
		}
	}
	s.change = nil
	s.useTwins(change.twins)
	clear(s.defaults)
	if err := s.replaceSpec(change.spec); err != nil {
		return fmt.Errorf("apply the changed specification to the jobs that were there at the start: %w", err)
	}
	return nil
}

func (s *simulation) useTwins(t twins) {
	s.twins, s.policies.originals = t, t.originals
}

// isPast reports whether a request's jobs were accepted before the start of a comparison, so that no rule judges them.
func (s *simulation) isPast(r *Request) bool {
	return s.workload.exemptions != nil && (r.wasQueued || r.Submit.Before(s.workload.Start))
}
