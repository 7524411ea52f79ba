package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// decisionBound is how long a job may seem to wait for a finished one: the queue and the history are read in two requests.
const decisionBound = 5 * time.Second

func dependingOn(kind string, on core.JobRef) []core.Dependency {
	return []core.Dependency{{Kind: kind, On: on}}
}

// decide reports whether the jobs of a dependency have all finished, and if so, whether as it needs.
func (r jobRecords) decide(d core.Dependency) (finished, met bool) {
	jobs := r.elements(d.On)
	if slices.ContainsFunc(jobs, func(job *core.Job) bool { return job == nil || !job.State.Terminal() }) {
		return false, false
	}
	failed := slices.ContainsFunc(jobs, func(job *core.Job) bool { return job.State != core.JobCompleted })
	return true, d.Kind == core.AfterAny || failed == (d.Kind == core.AfterNotOK)
}

// reviewDependents checks that nothing waits for a finished job. It cancels the jobs that can never start.
func (l *chaosLoad) reviewDependents(active []*core.Job, waitingSince map[core.JobID]time.Time) {
	if !slices.ContainsFunc(active, func(job *core.Job) bool { return job.Awaits != nil }) {
		return
	}
	records, err := l.readRecords(l.t.Context())
	if err != nil {
		return
	}
	for _, listed := range active {
		job := records.last(core.JobRef{ID: listed.ID})
		if job == nil || job.State != core.JobPending || job.Awaits == nil {
			continue
		}
		dependency := job.Spec.On().Dependencies[0] // no job has more
		finished, met := records.decide(dependency)
		switch {
		case !finished:
			delete(waitingSince, job.ID)
			continue
		case job.Awaits.Never && !met:
		case waitingSince[job.ID].IsZero():
			waitingSince[job.ID] = time.Now()
			continue
		case time.Since(waitingSince[job.ID]) < decisionBound:
			continue
		default:
			l.t.Errorf("job %d (%s) waits for a finished job: it is pending as %s on %s, and job %s is %s",
				job.ID, job.Spec.Name, job.Reason, dependency, dependency.On, records.elements(dependency.On)[0].State)
		}
		l.abandoned[job.Spec.Name] = true
		_, _ = l.client.Cancel(l.t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: job.ID}}}) // repeated if it fails
	}
}

func TestDependencyCheckerUsesTheLastRecordOfEachElement(t *testing.T) {
	records := jobRecords{
		{ID: 1, State: core.JobPending},
		{ID: 1, State: core.JobCompleted}, // before a restore
		{ID: 2, State: core.JobNodeFail, RequeuedBy: "controller"},
		{ID: 2, State: core.JobCompleted},
		{ID: 4, ArrayID: 3, ArrayIndex: 0, State: core.JobCompleted},
		{ID: 3, ArrayID: 3, ArrayIndex: 1, State: core.JobFailed},
	}
	for _, c := range []struct {
		kind          string
		on            core.JobRef
		finished, met bool
	}{
		{core.AfterAny, core.JobRef{ID: 1}, false, false},
		{core.AfterAny, core.JobRef{ID: 9}, false, false},
		{core.AfterOK, core.JobRef{ID: 2}, true, true},
		{core.AfterNotOK, core.JobRef{ID: 2}, true, false},
		{core.AfterOK, core.JobRef{ID: 1, Offset: new(uint32(1))}, true, true},
		{core.AfterOK, core.JobRef{ID: 3}, true, false},
		{core.AfterAny, core.JobRef{ID: 3}, true, true},
		{core.AfterOK, core.JobRef{ID: 3, Index: new(uint32(0))}, true, true},
	} {
		if finished, met := records.decide(core.Dependency{Kind: c.kind, On: c.on}); finished != c.finished || met != c.met {
			t.Errorf("%s:%s: finished %v, met %v", c.kind, c.on, finished, met)
		}
	}
}
