package state

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func requeueable(s *core.JobSpec) { s.Requeue = true }

func (r *replica) markDown(node string) {
	r.t.Helper()
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: node, Down: true, Reason: "silent"}}})
}

func (r *replica) reportFirstAttempt(id core.JobID, report core.JobReport) {
	r.t.Helper()
	report.Job, report.Attempt = id, 1
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{report}})
	checkInvariants(r.t.(*testing.T), r.View())
}

func attemptStates(v *View) (states []core.JobState) {
	for ended := range v.AttemptsEndedSince(0) {
		states = append(states, ended.State)
	}
	return states
}

var succeeded = core.JobReport{State: core.JobCompleted}

func TestLateResultReplacesNodeFailure(t *testing.T) {
	const lost = 0
	for name, test := range map[string]struct {
		report core.JobReport
		nodes  uint32
		want   core.JobState
	}{
		"success":              {succeeded, 1, core.JobCompleted},
		"success on two nodes": {succeeded, 2, core.JobCompleted},
		"exit code":            {core.JobReport{State: core.JobFailed, ExitCode: 3}, 1, core.JobFailed},
		"time limit":           {core.JobReport{State: core.JobTimeout}, 1, core.JobTimeout},
		"failure on two nodes": {core.JobReport{State: core.JobFailed, ExitCode: 3}, 2, lost},
		"killed by a shutdown": {core.JobReport{State: core.JobFailed, Signal: 15}, 1, lost},
		"its child was killed": {core.JobReport{State: core.JobFailed, ExitCode: 137}, 1, lost},
		"killed on its return": {core.JobReport{State: core.JobCancelled}, 1, lost},
		"its script never ran": {core.JobReport{State: core.JobFailed, Reason: core.ReasonJobLaunchFailure}, 1, lost},
	} {
		for requeue, presumed := range map[bool]core.JobState{false: core.JobNodeFail, true: core.JobPending} {
			r := newReplica(t)
			r.addNode("n1", 1, 0)
			r.addNode("n2", 1, 0)
			id := r.submit(job(on(test.nodes), func(s *core.JobSpec) { s.Requeue = requeue }))[0]
			r.mustStart(id, []string{"n1", "n2"}[:test.nodes]...)
			r.markDown("n1")
			r.reportFirstAttempt(id, test.report)
			if test.want == lost {
				want(t, name, r.View().Job(id).State, presumed)
				continue
			}
			ended := r.View().Job(id)
			want(t, name, []any{ended.State, ended.ExitCode, len(ended.Placements)}, []any{test.want, test.report.ExitCode, int(test.nodes)})
			want(t, name+": other records", attemptStates(r.View()), nil)
		}
	}
}

func TestLateResultIsIgnoredBelowItsLevel(t *testing.T) {
	r := newReplica(t)
	r.Reach(feature.Results - 1)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	r.markDown("n1")
	r.reportFirstAttempt(id, succeeded)
	wantState(r, id, core.JobNodeFail)
}

func TestLateResultIsBilledOnce(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	r.bill(func(*core.ClusterSpec) {})
	id := r.runFor("ann", "", "n1")
	began := r.View().Job(id).StartedAt
	r.now = r.now.Add(100 * time.Second)
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, HeardAt: began.Add(5 * time.Second)}}})
	for range 2 {
		r.reportFirstAttempt(id, core.JobReport{State: core.JobCompleted, EndedAt: began.Add(40 * time.Second), Ran: 40 * time.Second})
		want(t, "end", r.View().Job(id).EndedAt, began.Add(40*time.Second))
		want(t, "cost", r.costs()[r.View().Rules().Payer(r.View().Job(id).Spec)], 40)
	}
}

func TestLateResultOutlastsTheRetention(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.submit(job(requeueable))[0]
	r.mustStart(id, "n1")
	r.markDown("n1")
	one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	r.reportFirstAttempt(id, succeeded)
	wantState(r, id, core.JobCompleted)
}

func TestLateResultLeavesTheNextAttemptRunning(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	r.addNode("n2", 1, 0)
	id := r.submit(job(requeueable))[0]
	r.mustStart(id, "n1")
	r.markDown("n1")
	r.mustStart(id, "n2")
	r.reportFirstAttempt(id, succeeded)
	wantState(r, id, core.JobRunning)
	want(t, "earlier attempts", attemptStates(r.View()), []core.JobState{core.JobCompleted})
}

func TestRequestedRequeueOutranksSuccess(t *testing.T) {
	for _, silent := range []bool{false, true} {
		r := newReplica(t)
		r.addNode("n1", 1, 0)
		id := r.run("n1")
		one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "ann"})
		if silent {
			r.markDown("n1")
		}
		r.reportFirstAttempt(id, succeeded)
		wantState(r, id, core.JobPending)
	}
}

func TestSuccessOutranksAnAutomationsRequeue(t *testing.T) {
	r := newReplica(t)
	r.automate("mender")
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	r.accepted(actions(r.View(), "mender", core.Action{Kind: core.ActionRequeue, Job: id, Ahead: true}))
	r.reportFirstAttempt(id, succeeded)
	wantState(r, id, core.JobCompleted)
}

func TestLateResultDecidesDependenciesAgain(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 0)
	r.addNode("n2", 4, 0)
	earlier, running := r.run("n2"), r.run("n2")
	id := r.submit(job(array(t, "0-1")))[0]
	lost, other := r.mustStart(id, "n1"), r.mustStart(id, "n2")
	after := func(list ...core.Dependency) core.JobID {
		return r.submit(job(func(s *core.JobSpec) { s.Terms = &core.Terms{Dependencies: list} }))[0]
	}
	reasons := map[core.JobID]core.Reason{
		after(dependency(core.AfterOK, whole(id))):                                                core.ReasonNone,
		after(dependency(core.AfterOK, element(id, 0)), dependency(core.AfterOK, whole(earlier))): core.ReasonNone,
		after(dependency(core.AfterOK, whole(lost)), dependency(core.AfterOK, whole(running))):    core.ReasonDependency,
		after(dependency(core.AfterNotOK, whole(id))):                                             core.ReasonDependencyNeverSatisfied,
	}
	corresponding := r.submit(job(array(t, "0-1"), func(s *core.JobSpec) {
		s.Terms = &core.Terms{Dependencies: []core.Dependency{dependency(core.AfterCorr, whole(id))}}
	}))[0]
	r.report(earlier, core.JobCompleted)
	one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	r.markDown("n1")
	r.report(other, core.JobCompleted)
	r.reportFirstAttempt(lost, succeeded)
	for job := range r.View().ArrayJobs(corresponding) {
		reasons[job.ID] = core.ReasonNone
	}
	for id, reason := range reasons {
		want(t, "reason of job "+id.String(), r.View().Job(id).Reason, reason)
	}
}

func TestFirstNodeDecidesWhenAnotherIsLost(t *testing.T) {
	for reported, result := range map[core.JobState][]core.JobState{ // without and with --requeue
		core.JobCompleted: {core.JobCompleted, core.JobCompleted},
		core.JobCancelled: {core.JobNodeFail, core.JobPending},
		core.JobFailed:    {core.JobNodeFail, core.JobPending},
	} {
		for i, state := range result {
			r := newReplica(t)
			r.addNode("n1", 1, 0)
			r.addNode("n2", 1, 0)
			id := r.submit(job(on(2), func(s *core.JobSpec) { s.Requeue = i == 1 }))[0]
			r.mustStart(id, "n1", "n2")
			r.markDown("n2")
			wantState(r, id, core.JobCompleting)
			r.reportFirstAttempt(id, core.JobReport{State: reported})
			wantState(r, id, state)
			want(t, "a requeued attempt is NODE_FAIL", slices.Contains(attemptStates(r.View()), core.JobNodeFail), state == core.JobPending)
		}
	}
}

func TestMeasuredSuccessOutranksAPreemption(t *testing.T) {
	for ran, state := range map[time.Duration]core.JobState{time.Second: core.JobCompleted, 0: core.JobPending} {
		r := newReplica(t)
		r.addNode("n1", 1, 0)
		r.edit(func(s *core.ClusterSpec) {
			s.Partitions[0].Preempt = core.PreemptRequeue
			s.Partitions = append(s.Partitions, core.Partition{Name: "owner", Tier: 2})
		})
		victim, owner := r.run("n1"), r.submit(job(func(s *core.JobSpec) { s.Partition = "owner" }))[0]
		r.apply(core.ApplyPlan{Plan: core.Plan{Preempts: []core.Preempt{
			{Start: core.Start{Job: owner, Nodes: []string{"n1"}}, Victims: []core.JobID{victim}},
		}}})
		wantState(r, victim, core.JobCompleting)
		r.reportFirstAttempt(victim, core.JobReport{State: core.JobCompleted, Ran: ran})
		wantState(r, victim, state)
	}
}

func TestLateResultDoesNotUndoACancellation(t *testing.T) {
	r := newReplica(t)
	r.Reach(6) // from level 7, such a job does not end as NODE_FAIL
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	want(t, "refusal", r.cancel(whole(id)), nil)
	r.markDown("n1")
	wantState(r, id, core.JobNodeFail)
	r.reportFirstAttempt(id, succeeded)
	wantState(r, id, core.JobNodeFail)
}
