package api

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// told collects events as "NAME STATE".
func told(t *testing.T, client *apiclient.Client, after time.Time, follow bool, enough int) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var list []string
	err := client.Events(ctx, after, follow, func(e *wire.Event) error {
		if list = append(list, e.GetName()+" "+e.GetState()); follow && len(list) == enough {
			cancel()
		}
		return nil
	})
	if err != nil && !follow {
		t.Fatal(err)
	}
	return list
}

func TestEventsTellEveryStepOfAJob(t *testing.T) {
	r := alone(t, false)
	id := r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{sleepJob(0)}}).(core.Submitted).Jobs[0]
	r.start(id)
	selection := core.JobSelection{Refs: []core.JobRef{{ID: id}}}
	r.must(core.RequeueJobs{JobSelection: selection, By: "root"})
	r.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed}}})
	r.must(core.CancelJobs{JobSelection: selection, By: "ann"})
	want := []string{"1 PENDING", "n1 IDLE", "1 RUNNING", "1 REQUEUED", "1 PENDING", "1 CANCELLED"}
	if diff := cmp.Diff(want, told(t, r.local(), time.Time{}, false, 0)); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestFollowedEventsGoOn(t *testing.T) {
	r := alone(t, false)
	r.must(core.SubmitJobs{RequestKey: "a", Jobs: []core.Submission{sleepJob(0)}})
	after := r.store.View().Time()
	go func() {
		_, _ = r.Propose(t.Context(), core.SubmitJobs{RequestKey: "b", Jobs: []core.Submission{sleepJob(0)}})
	}()
	if diff := cmp.Diff([]string{"2 PENDING"}, told(t, r.local(), after, true, 1)); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestReportHasWhatRunsAndWhatIsOver(t *testing.T) {
	r := alone(t, false)
	spec := sleepJob(0).Spec
	now := r.store.View().Time()
	r.past = []*core.Job{{
		ID: 300, Spec: &spec, State: core.JobCompleted, Attempt: 1, SubmittedAt: now.Add(-2 * time.Hour), StartedAt: now.Add(-time.Hour), EndedAt: now.Add(-30 * time.Minute),
		Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 2}}},
	}}
	report, err := r.local().Report(t.Context(), &wire.ReportRequest{Since: wire.FromTime(now.Add(-24 * time.Hour))})
	if err != nil || report.GetAll().GetJobs() != 1 || report.GetAll().GetCpuSeconds() != 3600 {
		t.Errorf("it says %v (%v), want a job with an hour of CPU time", report.GetAll(), err)
	}
	if _, err := r.local().Report(t.Context(), &wire.ReportRequest{Archive: true}); core.KindOf(err) != core.NotFound {
		t.Errorf("a report from no archive gives %v", err)
	}
}

func statesOf(events []*wire.Event) (states []string) {
	for _, event := range events {
		states = append(states, event.GetState())
	}
	return states
}

func TestJobEventsAreTheStepsSinceTheRecordBefore(t *testing.T) {
	job := func(state core.JobState, started int64) *core.Job {
		j := &core.Job{ID: 2, Spec: &core.JobSpec{}, State: state}
		if started > 0 {
			j.StartedAt = time.Unix(started, 0)
		}
		return j
	}
	inArray := func(array core.JobID) *core.Job {
		return new(with(*job(core.JobPending, 0), func(j *core.Job) { j.ArrayID = array }))
	}
	for name, c := range map[string]struct {
		before, after *core.Job
		want          string
	}{
		"a new array":      {nil, inArray(2), "PENDING"},
		"a new element":    {nil, inArray(1), ""},
		"started":          {job(core.JobPending, 0), job(core.JobRunning, 1), "RUNNING"},
		"still running":    {job(core.JobRunning, 1), job(core.JobRunning, 1), ""},
		"started, stopped": {job(core.JobPending, 0), job(core.JobSuspended, 1), "RUNNING SUSPENDED"},
		"resumed":          {job(core.JobSuspended, 1), job(core.JobRunning, 1), "RUNNING"},
		"requeued":         {job(core.JobRunning, 1), job(core.JobPending, 0), ""},
		"ended":            {job(core.JobRunning, 1), job(core.JobFailed, 1), "FAILED"},
		"ended before":     {job(core.JobFailed, 1), job(core.JobCancelled, 1), ""},
	} {
		sameList(t, name, statesOf(jobEvents(c.before, c.after, time.Now())), strings.Fields(c.want)...)
	}
	sameList(t, "an attempt that was seen running", statesOf(attemptEvents(job(core.JobRunning, 1), job(core.JobRequeued, 1))),
		"REQUEUED", "PENDING")
	sameList(t, "one that was not", statesOf(attemptEvents(job(core.JobPending, 0), job(core.JobRequeued, 1))), "RUNNING", "REQUEUED",
		"PENDING")
}

func TestNodeEventTellsOfAvailabilityAndNotOfLoad(t *testing.T) {
	drained := core.Node{Drain: true, DrainReason: "fan"}
	for name, c := range map[string]struct {
		before, after core.Node
		events        int
	}{
		"busier":                   {core.Node{}, core.Node{Jobs: 1}, 0},
		"drained without a reason": {core.Node{}, core.Node{Drain: true}, 1},
		"another reason":           {drained, core.Node{Drain: true, DrainReason: "disk"}, 1},
		"down for the same reason": {drained, core.Node{Down: true, DownReason: drained.Why()}, 1},
	} {
		same(t, name, len(nodeEvents(&c.before, &c.after)), c.events)
	}
}

func TestRemovalAndRestoreAreEvents(t *testing.T) {
	f := newFixture(t)
	caller := access{asAdmin, f.view().Rules()}
	f.register("n1", "n2")
	before, saved := f.view(), f.saved()
	f.must(core.RemoveNodes{Names: []string{"n2"}})
	sameList(t, "a removal", statesOf(caller.eventsOf(before, f.view())), "REMOVED")
	valueOf(upload(asAdmin.context(), pipe{}, snapshotService{f.server}.Restore, snapshotOf(saved, 0)...))
	sameList(t, "a restore", statesOf(caller.eventsOf(before, f.view())), "RESTORED")
	sameList(t, "nothing since", statesOf(caller.eventsOf(f.view(), f.view())))
	same(t, "a first look is told of it", slices.Contains(statesOf(caller.eventsOf(state.New().View(), f.view())), "RESTORED"), false)
}

func TestFollowerOfEventsGetsAFirstAnswerAndThenOnlyNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		coded(t, "a client that is gone",
			errOf(download(t.Context(), pipe{failAt: 1}, clusterService{f.server}.Events, &wire.EventsRequest{})), injected)
		ctx, cancel := context.WithCancel(asAlice.context())
		go func() {
			defer cancel()
			for _, step := range []func(){
				func() { f.must(core.RecordEvents{}) },
				func() { f.pending() },
				func() { f.must(core.RecordEvents{}); f.loseLeader() },
				func() { f.leads.Store(true); f.must(core.RecordEvents{}) },
				func() {},
			} {
				time.Sleep(time.Second)
				step()
			}
		}()
		var got []string
		for _, answer := range valueOf(download(ctx, pipe{}, clusterService{f.server}.Events, &wire.EventsRequest{Follow: true})) {
			got = append(got, strings.Join(statesOf(answer.GetEvents()), " "))
		}
		sameList(t, "answers", got, "", "PENDING", "LEADER")
	})
}
