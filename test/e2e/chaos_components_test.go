package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// componentProblem returns what is wrong with a leader and its second component in one state of the cluster, or "".
func componentProblem(leader, other *core.Job) string {
	active := func(job *core.Job) bool { return job.State == core.JobRunning || job.State == core.JobSuspended }
	switch {
	case leader.Attempt != other.Attempt:
		return "the components are in different attempts"
	case active(leader) && other.State == core.JobPending, active(other) && leader.State == core.JobPending:
		return "only one component has started"
	case leader.State.Terminal() && (active(other) || other.State == core.JobPending):
		return "a component is left after its job has ended"
	case leader.StartedAt.IsZero() || other.StartedAt.IsZero():
	case active(leader) && active(other) && !leader.StartedAt.Equal(other.StartedAt): // the end records a delayed launch
		return "the components started at different times"
	case leader.Placements[0].Node == other.Placements[0].Node:
		return "the components share a node"
	}
	return ""
}

// checkPairs applies componentProblem to the heterogeneous jobs of a list, and reports whether all are sound.
func (l *chaosLoad) checkPairs(jobs []*core.Job) bool {
	for _, leader := range jobs {
		at := slices.IndexFunc(jobs, func(job *core.Job) bool { return job.ID == leader.ID+1 && job.HetLeader() == leader.ID })
		if at < 0 {
			continue
		}
		if problem := componentProblem(leader, jobs[at]); problem != "" {
			l.t.Errorf("%s: %s; %s", problem, describeComponent(leader), describeComponent(jobs[at]))
			return false
		}
	}
	return true
}

func describeComponent(job *core.Job) string {
	return fmt.Sprintf("%s is %s in attempt %d on %v since %s", job.DisplayID(), job.State, job.Attempt, job.Placements, job.StartedAt)
}

// watchComponents checks the heterogeneous jobs in the queue, as one controller lists them.
func (l *chaosLoad) watchComponents(ctx context.Context, client *api.Client) {
	for waitFor(ctx, time.Second) {
		ask, cancel := context.WithTimeout(ctx, time.Second)
		jobs, err := client.Jobs(ask, api.JobFilter{All: true})
		cancel()
		l.noteFinished(jobs)
		if err == nil && !l.checkPairs(jobs) {
			return
		}
	}
}

// checkComponents requires that both components of a finished job have ended together.
func (l *chaosLoad) checkComponents(want chaosJob, records jobRecords) {
	if !want.het {
		return
	}
	jobs := []*core.Job{records.last(core.JobRef{ID: want.id}), records.last(core.JobRef{ID: want.id + 1})}
	if jobs[1] == nil || jobs[1].HetLeader() != want.id {
		l.t.Errorf("job %d has no second component", want.id)
		return
	}
	l.checkPairs(jobs)
	disturbed := want.cancelled || l.lostItsNode(nil, want.submitted) || l.rollbacks.touch(period{want.submitted, time.Now()})
	if !disturbed && jobs[0].State != jobs[1].State {
		l.t.Errorf("the components have different results: %s; %s", describeComponent(jobs[0]), describeComponent(jobs[1]))
	}
}

func TestComponentCheckerFindsAJobThatIsTornApart(t *testing.T) {
	record := func(state core.JobState, attempt uint32, second int64, node string) *core.Job {
		job := &core.Job{State: state, Attempt: attempt}
		if state != core.JobPending {
			job.StartedAt, job.Placements = time.Unix(second, 0), []core.Placement{{Node: node}}
		}
		return job
	}
	running, ended := record(core.JobRunning, 1, 1, "n1"), record(core.JobFailed, 1, 1, "n1")
	for name, c := range map[string]struct {
		leader, other *core.Job
		sound         bool
	}{
		"together":        {running, record(core.JobRunning, 1, 1, "n2"), true},
		"still exiting":   {ended, record(core.JobCompleting, 1, 1, "n2"), true},
		"one started":     {running, record(core.JobPending, 1, 0, ""), false},
		"another attempt": {running, record(core.JobRunning, 2, 1, "n2"), false},
		"another time":    {running, record(core.JobRunning, 1, 2, "n2"), false},
		"launched late":   {record(core.JobCompleted, 1, 5, "n1"), record(core.JobCompleting, 1, 1, "n2"), true},
		"one node":        {running, running, false},
		"left running":    {ended, record(core.JobRunning, 1, 1, "n2"), false},
		"left pending":    {ended, record(core.JobPending, 1, 0, ""), false},
	} {
		if problem := componentProblem(c.leader, c.other); (problem == "") != c.sound {
			t.Errorf("%s: got %q", name, problem)
		}
	}
}
