package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestLateResultOfALeaderEndsItsRequeuedComponents(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet(requeueable)
	dependent := r.submit(job(after(dependency(core.AfterOK, component(leader, 2)))))[0]
	r.markDown("n1")
	r.markDown("n0")
	r.exitStopped()
	r.wantHet(leader, "PD PD PD")
	want(t, "a component's own result", r.report(leader+1, core.JobCompleted).Ended, nil)
	want(t, "the leader's", r.report(leader, core.JobCompleted).Ended, []core.JobID{leader, leader + 1, leader + 2})
	r.wantHet(leader, "CD CD CD")
	want(t, "a dependent", standing(r, dependent), "free")
}

func TestComponentsStopWhileTheLeadersEpilogRuns(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet()
	r.tell(leader, core.JobReport{State: core.JobFailed, ExitCode: 3, Completing: true})
	r.wantHet(leader, "CG CG CG")
	r.exitStopped()
	r.wantHet(leader, "F F F")
	want(t, "exit code", r.View().Job(leader+1).ExitCode, 3)
}

func TestLostComponentFailsAJobThatForbidsARequeue(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet(noRequeue)
	r.markDown("n1")
	r.exitStopped()
	r.wantHet(leader, "NF NF NF")
}

func TestFaultOnAComponentsOtherNodeRequeuesTheJob(t *testing.T) {
	r := hetReplica(t)
	leader := r.submitHet(job(), job(on(2)))
	r.plan(core.Start{Job: leader, Nodes: []string{"n0"}}, core.Start{Job: leader + 1, Nodes: []string{"n1", "n2"}})
	r.tell(leader+1, core.JobReport{State: core.JobNodeFail, Unstarted: true, FaultyNode: "n2"})
	r.wantHet(leader, "CG CG")
	r.exitStopped()
	r.wantHet(leader, "PD PD")
}

func TestComponentOfARequeuingJobTakesUpdatesForItsNextAttempt(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet()
	nice := func(offset uint32) core.Code {
		return r.code(core.UpdateJobs{JobSelection: these(component(leader, offset)), Changes: core.JobChanges{Nice: most(5)}, By: "ann"})
	}
	want(t, "while it runs", nice(1), "update_job_started")
	r.requeue(leader)
	want(t, "while the leader stops", nice(1), "")
	r.report(leader, core.JobCancelled)
	want(t, "once that is pending", nice(2), "")
	r.exitStopped()
	want(t, "nice values", []uint32{r.View().Job(leader + 1).Spec.Nice, r.View().Job(leader + 2).Spec.Nice}, []uint32{5, 5})
}

func TestComponentsAreForgottenTogether(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet()
	must(r.cancel(component(leader, 1)))
	r.exitStopped()
	want(t, "forgotten", one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index}).Jobs, 0)
}

func TestComponentHasTheGraceTimeOfItsLeader(t *testing.T) {
	r := preempting(t, 7, func(s *core.ClusterSpec) { s.QOS = []core.QOS{{Name: "slow", GraceTime: core.Duration(time.Minute)}} })
	r.addNode("n0", 4, 0)
	leader := r.submitHet(job(in(core.PreemptCancel), func(s *core.JobSpec) { s.QOS = "slow" }), job(in(core.PreemptCancel)))
	r.plan(r.hetStarts(leader)...)
	r.preempt(r.urgent(cpus(4)), "n1", leader+1)
	want(t, "in its grace time", r.View().Job(leader+1).InGrace(), true)
}

func TestEachHeterogeneousJobOfARequestIsSummedAlone(t *testing.T) {
	r := limitedBy(t, 7, core.Limits{Group: core.Bounds{CPUs: most(3)}})
	first, second := hetSubmission("a", job(), job()), hetSubmission("b", job(), job())
	want(t, "too large together", r.code(hetSubmission("c", job(cpus(2)), job(cpus(2)))) != "", true)
	want(t, "two plain jobs", r.code(submission("d", job(cpus(2)), job(cpus(2)))), "")
	first.Jobs = append(first.Jobs, second.Jobs...)
	want(t, "two that fit", r.code(first), "")
}

func TestOrderedEndOutranksTheReportThatFollows(t *testing.T) {
	lost, unstarted := core.JobReport{State: core.JobNodeFail}, core.JobReport{State: core.JobBootFail, Unstarted: true}
	cancel := func(r *replica, id core.JobID) { must(r.cancel(whole(id))) }
	for name, c := range map[string]struct {
		order    func(*replica, core.JobID)
		report   core.JobReport
		state    core.JobState
		attempts []core.JobState
	}{
		"a cancellation, a loss":         {cancel, lost, core.JobCancelled, nil},
		"a cancellation, a failed start": {cancel, unstarted, core.JobCancelled, nil},
		"a preemption, a failed start":   {func(r *replica, id core.JobID) { r.preempt(r.urgent(cpus(4)), "n1", id) }, unstarted, core.JobPreempted, nil},
		"a lost node, then a requeue": {func(r *replica, id core.JobID) {
			r.markDown("n2")
			r.requeue(id)
		}, core.JobReport{State: core.JobCancelled}, core.JobPending, []core.JobState{core.JobRequeued}},
	} {
		r := preempting(t, 7, nil)
		id := r.runAs(in(core.PreemptCancel), on(2), requeueable)
		c.order(r, id)
		r.tell(id, c.report)
		want(t, name, r.View().Job(id).State, c.state)
		want(t, name+": attempts", attemptStates(r.View()), c.attempts)
	}
}
