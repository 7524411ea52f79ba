package simulation

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// dependenciesOf gives a request's prerequisites the IDs of this simulation. One that has ended so long ago that the
// state has forgotten it counts as met, and so does a refused one unless it is missing.
func (s *simulation) dependenciesOf(r *Request) (list []core.Dependency, anyOf bool) {
	for _, p := range r.After {
		if s.isMissing(r, p) {
			continue // another one may be met; see lacksPrerequisite
		}
		if p.Kind != core.Singleton {
			p.On.ID = s.arrivals.all[p.Request].id
			if p.On.ID != 0 { // else it was refused
				p.On.ID += core.JobID(p.Component)
			}
			if _, err := s.store.View().Resolve(p.On); err != nil && r.AnyOf {
				return nil, false
			} else if err != nil {
				continue
			}
		}
		p.Kind = s.dependencyKind(r, p)
		list = append(list, p.Dependency)
	}
	return list, r.AnyOf && len(list) > 1
}

// dependencyKind returns the kind that a recorded dependency has in the replay. A job that ran had its dependencies met,
// so it also runs after a prerequisite that the baseline's replay may kill, but not after one that a changed limit kills.
func (s *simulation) dependencyKind(r *Request, p Prerequisite) string {
	if s.workload.exemptions == nil || r.AnyOf || !r.ran() {
		return p.Kind
	}
	switch before := &s.arrivals.all[p.Request]; p.Kind {
	case core.AfterNotOK:
		return core.AfterAny
	case core.AfterOK, core.AfterCorr:
		mayFail := hasFailedFor(r, p, before.request) || s.mayBeKilledInBaseline(before.request)
		if mayFail && !s.limitKills(before) {
			return core.AfterAny
		}
	}
	return p.Kind
}

// hasFailedFor reports whether the record lacks a success of before that a job of r needed, although that job ran.
func hasFailedFor(r *Request, p Prerequisite, before *Request) bool {
	isByElement := p.Kind == core.AfterCorr && r.Array && before.Array
	if !isByElement {
		return slices.ContainsFunc(before.Runs, hasNotSucceeded)
	}
	failed := map[uint32]bool{}
	for _, run := range before.Runs {
		failed[run.Index] = hasNotSucceeded(run)
	}
	return slices.ContainsFunc(r.Runs, func(run Execution) bool { return hasStarted(run) && failed[run.Index] })
}

func hasNotSucceeded(run Execution) bool { return run.Fails || !hasStarted(run) }

// mayBeKilledInBaseline reports whether a replay can end a request's jobs early although nothing has changed.
func (s *simulation) mayBeKilledInBaseline(r *Request) bool {
	if s.config.Operations != nil {
		return true
	}
	baseline := s.workload.exemptions.baseline
	for offset, part := range r.Parts {
		mode := baseline.Class(assigned(baseline, r.recordedKey(offset))).Level.Preempt
		isRequeued := part.Spec.Requeue && !part.Spec.NoRequeue
		if mode == core.PreemptCancel || (mode == core.PreemptRequeue && !isRequeued) {
			return true
		}
	}
	return false
}

// limitKills reports whether this side's time limit ends a job of a queued request that had succeeded.
func (s *simulation) limitKills(a *arrival) bool {
	record := s.store.View().Job(a.id)
	if record == nil || a.exemption&fromTimeLimit != 0 {
		return false
	}
	return slices.ContainsFunc(a.request.Jobs(), func(run Execution) bool {
		return !run.Fails && !run.Background && isCutShort(a.request, &run, s.allowedTime(record))
	})
}

// isMissing reports whether a prerequisite ran in the baseline, and can no longer be met on this side: it was refused, so
// that its user would have had no job ID to name, or it was killed although it had to succeed.
func (s *simulation) isMissing(r *Request, p Prerequisite) bool {
	x := s.workload.exemptions
	if x == nil || p.Kind == core.Singleton {
		return false
	}
	before := &s.arrivals.all[p.Request]
	if _, isRefused := s.account.refusals[p.Request]; isRefused {
		return before.request.ran() && !x.unfit[p.Request]
	}
	if s.dependencyKind(r, p) != core.AfterOK {
		return false
	}
	for i, run := range before.request.Jobs() {
		isNamed := p.On.Index == nil || *p.On.Index == run.Index
		if isNamed && s.account.outcomes[before.first+i].Fate == FateKilled {
			return true
		}
	}
	return false
}

// lacksPrerequisite reports whether missing prerequisites keep a request from ever starting.
func (s *simulation) lacksPrerequisite(r *Request) bool {
	missing := 0
	for _, p := range r.After {
		if s.isMissing(r, p) {
			missing++
		}
	}
	return missing > 0 && (!r.AnyOf || missing == len(r.After))
}
