package dispatch_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// shutDownByItsSrun is the result of a job whose srun has heard that n2 shuts down.
func shutDownByItsSrun(node string) core.JobReport {
	return core.JobReport{
		State: core.JobFailed, Reason: core.ReasonNodeDown, ExitCode: 1, Ran: time.Minute, Failure: &core.Failure{Node: node},
	}
}

func (r *room) waiveNodeFailures() {
	spec := core.ClusterSpec{Partitions: []core.Partition{{Name: "main", Default: true}}}
	spec.Jobs.BillNodeFailures = new(false)
	r.apply(core.ReplaceSpec{Spec: spec})
}

// failures describes the attempts that have ended.
func (r *room) failures() string {
	var all []string
	for _, job := range slices.AppendSeq(slices.Collect(r.View().AttemptsEndedSince(0)), r.View().Terminal()) {
		f := job.Failed()
		all = append(all, fmt.Sprintf("%d %s node=%s cause=%s waived=%t", job.ID, job.State, f.Node, f.Cause, f.Waived))
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func TestShutdownIsWaivedOnlyIfItsNodeConfirmsIt(t *testing.T) {
	for name, test := range map[string]struct {
		report      core.JobReport
		isAnnounced bool
		want        string
	}{
		"announced":            {report: shutDownByItsSrun("n2"), isAnnounced: true, want: "node=n2 cause=down waived=true"},
		"unknown to the job":   {report: core.JobReport{State: core.JobCompleted}, isAnnounced: true, want: "node=n2 cause=down waived=true"},
		"only by its srun":     {report: shutDownByItsSrun("n2"), want: "node=n2 cause=unconfirmed_shutdown waived=false"},
		"another job's node":   {report: shutDownByItsSrun("n3"), want: "node= cause=unconfirmed_shutdown waived=false"},
		"from an older agent":  {report: shutDownByItsSrun(""), want: "node= cause=unconfirmed_shutdown waived=false"},
		"its own node's fault": {report: core.JobReport{State: core.JobNodeFail, Failure: &core.Failure{Node: "n2", Cause: "x"}}, want: "node=n1 cause=down waived=true"},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			r.waiveNodeFailures()
			n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
			test.report.Job = r.start("n1", "n2")
			n1.launched()
			if test.isAnnounced {
				n2.repeat(&wire.LaunchObstacles{ShutsDown: true}, 1)
			}
			n1.reportAt(time.Now(), test.report)
			if got := r.failures(); got != "1 NODE_FAIL "+test.want {
				t.Errorf("%s: got %s", name, got)
			}
		})
	}
}

func TestRecalledAttemptEndsAsItDidInTheLostCluster(t *testing.T) {
	const saved, again, once core.JobID = 4, 2, 3
	killed := core.JobReport{State: core.JobFailed, ExitCode: 137, Ran: time.Minute}
	stopped := core.JobReport{State: core.JobCancelled, Ran: time.Minute}
	forNode := &wire.Terminate{Cause: wire.KillCause_KILL_CAUSE_NODE_FAILURE, Failure: &wire.Failure{Node: "n2", Cause: core.CauseDown}}
	forOthers := &wire.Terminate{Cause: wire.KillCause_KILL_CAUSE_PREEMPTION}
	for name, test := range map[string]struct {
		job    core.JobID
		report core.JobReport
		order  *wire.Terminate
		want   string
	}{
		"saved, and killed by its user": {job: saved, report: killed, want: "4 FAILED node= cause= waived=false"},
		"later, and killed by its user": {job: again, report: killed, want: "2 FAILED node= cause= waived=false"},

		"saved, and shut down": {job: saved, report: shutDownByItsSrun("n2"), want: "4 NODE_FAIL node=n2 cause=unconfirmed_shutdown waived=false"},
		"later, and shut down": {job: again, report: shutDownByItsSrun("n2"), want: "2 NODE_FAIL node=n2 cause=unconfirmed_shutdown waived=false"},
		"once, and shut down":  {job: once, report: shutDownByItsSrun("n2"), want: "3 NODE_FAIL node=n2 cause=unconfirmed_shutdown waived=false"},

		"saved, and stopped for a node": {job: saved, report: stopped, order: forNode, want: "4 NODE_FAIL node=n2 cause=down waived=true"},
		"once, and stopped for a node":  {job: once, report: stopped, order: forNode, want: "3 NODE_FAIL node=n2 cause=down waived=true"},
		"once, and told too late":       {job: once, report: shutDownByItsSrun("n2"), order: forNode, want: "3 NODE_FAIL node=n2 cause=down waived=true"},
		"succeeded before the order": {
			job: saved, report: core.JobReport{State: core.JobCompleted, Ran: time.Minute}, order: forNode, want: "4 COMPLETED node= cause= waived=false",
		},

		"saved, and preempted": {job: saved, report: stopped, order: forOthers, want: "4 NODE_FAIL node= cause=down waived=true"},
		"saved, and requeued": {
			job: saved, report: stopped, order: &wire.Terminate{Cause: wire.KillCause_KILL_CAUSE_REQUEUE},
			want: "4 NODE_FAIL node= cause=down waived=true",
		},
		"once, and preempted": {job: once, report: stopped, order: forOthers, want: "3 PREEMPTED node= cause= waived=false"},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildAfter(lost, func() {
				lost.waiveNodeFailures()
				lost.start("n1", "n2")
			})
			defer r.stop()
			answer := r.result(r.launch(test.job, "n1", "n2"), test.report)
			answer.Results[0].Cancellation = test.order
			if test.job == saved {
				answer.Results[0].Job = nil
			}
			r.recall("n2", &wire.Recalled{})
			r.recall("n1", answer, 1, saved)
			if got := r.failures(); got != test.want {
				t.Errorf("%s: got %s", name, got)
			}
		})
	}
}

func TestFirstNodeDatesAFailureThatAnotherHasRecalled(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuild(lost)
		defer r.stop()
		launch := r.launch(3, "n1", "n2")
		r.recall("n2", r.result(launch, core.JobReport{State: core.JobNodeFail, Ran: time.Minute}))
		r.recall("n1", r.result(launch, shutDownByItsSrun("n2")), 1)
		if got := r.ended(); got != "3 NODE_FAIL 1m0s 1:0 n1" {
			t.Errorf("got %s", got)
		}
	})
}

func TestSecondNodeRecordsTheAttemptWhoseTasksTheRebuildKills(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuild(lost)
		defer r.stop()
		later := r.launch(2, "n1", "n2")
		later.Id = 70
		r.recall("n2", &wire.Recalled{Unfinished: []*wire.Job{r.launch(2, "n1", "n2"), later}}, 2, 70)
		if got := r.ended(); got != "2 NODE_FAIL 0s 1:0 n1; 70 NODE_FAIL 0s 1:0 n1" {
			t.Errorf("got %s", got)
		}

		r.recall("n1", r.result(r.launch(2, "n1", "n2"), core.JobReport{State: core.JobCompleted, Ran: time.Minute}), 1)
		if job := r.job(2); job.State != core.JobCompleted {
			t.Errorf("after its first node's result, the job is %s", job.State)
		}
		r.recall("n2", &wire.Recalled{Unfinished: []*wire.Job{later}}, 70)
		if got := r.ended(); got != "2 COMPLETED 1m0s 0:0 n1; 70 NODE_FAIL 0s 1:0 n1" {
			t.Errorf("in the end: got %s", got)
		}
	})
}

func TestOrderToStopNamesTheFailedNode(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.connect("n1", "a")
		r.node("n2")
		r.start("n1", "n2")
		n1.launched()
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Down: true}}})
		for {
			if order := n1.next().GetTerminate(); order != nil {
				if failure := order.GetFailure(); failure.GetNode() != "n2" || failure.GetCause() != core.CauseDown {
					t.Errorf("the order is %v", order)
				}
				return
			}
		}
	})
}

func TestNoKillDoesNotCoverTheShutdownOfAComponentsFirstNode(t *testing.T) {
	for _, isHeterogeneous := range []bool{false, true} {
		inRoom(t, func(t *testing.T, r *room) {
			n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
			want := core.JobCompleted
			if isHeterogeneous {
				want = core.JobNodeFail
				r.startOnBoth(func(spec *core.JobSpec) { spec.Terms = &core.Terms{NoKill: true} })
			} else {
				r.startWith(noKill, "n1", "n2")
			}
			n2.repeat(&wire.LaunchObstacles{ShutsDown: true}, 1)
			n1.reportAt(time.Now(), core.JobReport{Job: 1, State: core.JobCompleted})
			if got := r.job(1).State; got != want {
				t.Errorf("heterogeneous %t: the job is %s", isHeterogeneous, got)
			}
		})
	}
}

func TestShutdownSparesAJobWhoseComponentThereEndsAlone(t *testing.T) {
	const leader, component core.JobID = 1, 2
	for name, test := range map[string]struct {
		isCancelled bool
		end         core.JobState // that its node has reported; 0: none
		isInEpilog  bool
		failsJob    bool
	}{
		"cancelled":       {isCancelled: true, end: core.JobCancelled},
		"being cancelled": {isCancelled: true},
		"timed out":       {end: core.JobTimeout},
		"in its epilog":   {end: core.JobTimeout, isInEpilog: true},
		"shut down":       {end: core.JobNodeFail, failsJob: true},
	} {
		for _, result := range []core.JobState{core.JobCompleted, core.JobFailed} {
			inRoom(t, func(t *testing.T, r *room) {
				n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
				r.startOnBoth(func(spec *core.JobSpec) { spec.NoRequeue = true })
				n1.launched()
				n2.launched()
				if test.isCancelled {
					r.cancel(component)
				}
				if test.end != 0 {
					end := core.JobReport{Job: component, Attempt: 1, State: test.end, Completing: test.isInEpilog}
					r.apply(core.ReportJobs{Reports: []core.JobReport{end}})
				}
				n2.repeat(&wire.LaunchObstacles{ShutsDown: true}, 1)
				n1.reportAt(time.Now(), core.JobReport{Job: leader, State: result})
				want := result
				if test.failsJob {
					want = core.JobNodeFail
				}
				if got := r.job(leader).State; got != want {
					t.Errorf("%s: the job is %s, want %s", name, got, want)
				}
			})
		}
	}
}

func TestAnnouncedShutdownStopsOnlyTheJobsThatNeedTheNode(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.connect("n1", "a")
		n2 := r.connect("n2", "b")
		want := map[core.JobID]core.JobState{}
		want[r.start("n1", "n2")] = core.JobCompleting
		want[r.startWith(noKill, "n1", "n2")] = core.JobRunning
		want[r.start("n1")] = core.JobRunning
		want[r.start("n2", "n1")] = core.JobRunning // its own shim ends it
		n2.repeat(&wire.LaunchObstacles{SpoolHangs: true}, 1)
		if got := r.job(1).State; got != core.JobRunning {
			t.Errorf("without a shutdown, the job is %s", got)
		}
		n2.repeat(&wire.LaunchObstacles{ShutsDown: true}, 2)
		for id, state := range want {
			if got := r.job(id).State; got != state {
				t.Errorf("job %d is %s, want %s", id, got, state)
			}
		}
	})
}

func TestAnnouncedShutdownStopsAJobInOrder(t *testing.T) {
	holdsNodes := func(s *core.Submission) { s.Payload = core.Payload{Argv: []string{core.HoldCommand}} }
	for name, start := range map[string]func(*room) core.JobID{
		"the first node of a later component": func(r *room) core.JobID { return r.startOnBoth() },
		"an interactive job":                  func(r *room) core.JobID { return r.startWith(holdsNodes, "n1", "n2") },
	} {
		inRoom(t, func(t *testing.T, r *room) {
			n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
			id := start(r)
			n2.repeat(&wire.LaunchObstacles{ShutsDown: true}, 2)
			if got := r.job(id).State; got != core.JobCompleting {
				t.Errorf("%s: while its tasks may save, the job is %s", name, got)
			}
			n1.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobCancelled})
			if job := r.job(id); job.State != core.JobNodeFail || job.Failed().Node != "n2" {
				t.Errorf("%s: the job is %s, after a failure of %q", name, job.State, job.Failed().Node)
			}
		})
	}
}
