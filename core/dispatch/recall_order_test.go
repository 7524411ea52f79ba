package dispatch_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// rebuildWithShape saves job 4 while it runs on n1 and n2, which has a boot ID.
func rebuildWithShape(lost *room, isHeterogeneous, requeues bool) rebuilt {
	return rebuildAfter(lost, func() {
		lost.waiveNodeFailures()
		second := registration("n2", "before")
		second.BootID = "first/spool"
		lost.apply(second)
		if isHeterogeneous {
			lost.startOnBoth(func(spec *core.JobSpec) { spec.Requeue = requeues })
		} else {
			id := lost.submitWith(func(s *core.Submission) { s.Spec.Nodes, s.Spec.Tasks, s.Spec.Requeue = 2, 2, requeues }, 1)
			lost.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: []string{"n1", "n2"}}}}})
		}
		lost.skipped = time.Hour // for the new log
	})
}

// savedResult returns that of job 4, which has ended half an hour after the save and was suspended for eight minutes.
func (r rebuilt) savedResult(state core.JobState) *wire.Recalled {
	resumed := &wire.SuspendJob{Job: uint64(savedLeader), Attempt: 1, EarlierNanoseconds: int64(8 * time.Minute)}
	answer := r.cancelledAfter(savedLeader, 30*time.Minute, resumed)
	if state != core.JobCancelled {
		report, _ := wire.ToReport(answer.GetResults()[0].GetReport())
		report.State = state
		answer.Results[0].Report, answer.Results[0].Cancellation = wire.FromReport(report), nil
	}
	return answer
}

// recordsOfSaved describes all attempts of job 4 and its component, and what is left of them in the queue.
func (r rebuilt) recordsOfSaved() string {
	var all []string
	for _, job := range slices.AppendSeq(slices.Collect(r.View().AttemptsEndedSince(0)), slices.Values([]*core.Job{r.job(4), r.View().Job(5)})) {
		if job != nil && job.ID >= savedLeader {
			billed := job.BilledTime(job.StartedAt).Round(time.Minute)
			all = append(all, fmt.Sprintf("%d %s %s %s", job.ID, job.State, billed, job.Failed().Node))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func (r rebuilt) markDown(names ...string) {
	for _, name := range names {
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: name, Down: true}}})
	}
}

func (r rebuilt) returnRebooted() { r.returnAfter(0, "second/spool", &wire.Recalled{})() }

func TestLossOfANodeChangesNoResultFromBeforeTheOutage(t *testing.T) {
	losses := map[string]func(rebuilt){
		"the second node has rebooted":    rebuilt.returnRebooted,
		"the second node is down":         func(r rebuilt) { r.markDown("n2") },
		"both are down, the second first": func(r rebuilt) { r.markDown("n2", "n1") },
		"both are down":                   func(r rebuilt) { r.markDown("n1", "n2") },
	}
	for name, lose := range losses {
		for _, state := range []core.JobState{core.JobCompleted, core.JobFailed, core.JobTimeout, core.JobCancelled} {
			if state == core.JobCancelled && strings.HasPrefix(name, "both") { // it is cancelled again instead
				continue
			}
			for shape := range 4 {
				isHeterogeneous, requeues := shape&1 != 0, shape&2 != 0
				inRoom(t, func(t *testing.T, lost *room) {
					r := rebuildWithShape(lost, isHeterogeneous, requeues)
					defer r.stop()
					answer := r.savedResult(state)
					lose(r)
					r.recall("n1", answer, 1)
					if isHeterogeneous && r.job(savedWorker).State == core.JobCompleting {
						t.Fatal("the component waits for its node")
					}
					want := fmt.Sprintf("4 %s 22m0s ", state)
					if isHeterogeneous {
						want += fmt.Sprintf("; 5 %s 22m0s ", state)
					}
					if got := r.recordsOfSaved(); got != want {
						t.Errorf("%s; heterogeneous: %t, requeues: %t: got %q, want %q", name, isHeterogeneous, requeues, got, want)
					}
				})
			}
		}
	}
}

// The agent repeats an unacknowledged result in each recall, and reports it after the welcome.
func TestFailureWithALostNodeStaysANodeFailure(t *testing.T) {
	for _, isHeterogeneous := range []bool{false, true} {
		for _, hasRebooted := range []bool{false, true} {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuildWithShape(lost, isHeterogeneous, true)
				defer func() { r.stop() }()
				answer := r.savedResult(core.JobFailed)
				if hasRebooted {
					r.returnRebooted()
					r.stop()
					r.lead() // which has not seen that node return
					synctest.Wait()
				}
				r.recall("n1", answer, 1, savedLeader)
				r.recall("n1", answer, 1, savedLeader)
				report, _ := wire.ToReport(answer.GetResults()[0].GetReport())
				r.apply(core.ReportJobs{Reports: []core.JobReport{report}})
				if got := r.recordsOfSaved(); !strings.HasPrefix(got, "4 NODE_FAIL 0s n2; 4 PENDING") {
					t.Errorf("heterogeneous: %t, rebooted: %t: got %s", isHeterogeneous, hasRebooted, got)
				}
			})
		}
	}
}

// A node without its spool joins the new cluster even before the restore.
func TestNodeWithANewSpoolHasLostItsJobs(t *testing.T) {
	for _, binding := range []*wire.ClusterBinding{nil, {Id: "own"}} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			time.Sleep(returnTime) // in which its earlier agent might have reconnected
			hello := helloOf("n2")
			hello.Cluster, hello.Node.BootId = binding, "second/other spool"
			if binding != nil { // the restore has kept that registration
				r.apply(wire.ToRegisterNode(hello.GetNode()))
			}
			if _, isWelcomed := r.greet(hello, nil); !isWelcomed {
				t.Fatal(r.refusal)
			}
			r.recall("n1", r.wideResult(startedOnce, core.JobReport{State: core.JobFailed}), 1, startedFirst, startedOnce)
			if got := r.failures(); got != "3 NODE_FAIL node=n2 cause=down waived=true" {
				t.Errorf("bound to %v: got %s", binding, got)
			}
		})
	}
}

func TestAgentCannotCallAResultFinal(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.connect("n1", "a")
		r.node("n2")
		id := r.start("n1", "n2")
		n1.launched()
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Down: true}}})
		n1.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobFailed, Final: true})
		if got := r.failures(); got != "1 NODE_FAIL node=n2 cause=down waived=false" {
			t.Errorf("got %s", got)
		}
	})
}

func TestNodeFailureThatTheLostClusterHasSeenStands(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		failed := core.JobReport{Job: savedLeader, Attempt: 1, State: core.JobFailed, Ran: time.Second}
		r := rebuildAfter(lost, func() {
			lost.start("n1", "n2")
			lost.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Down: true}}})
			lost.apply(core.ReportJobs{Reports: []core.JobReport{failed}})
			lost.submit(1)
			lost.skipped = time.Hour // for the new log
		})
		defer r.stop()
		r.recall("n1", &wire.Recalled{Results: []*wire.KeptResult{{Report: wire.FromReport(failed)}}}, 1)
		if got := r.failures(); got != "4 NODE_FAIL node=n2 cause=down waived=false" {
			t.Errorf("got %s", got)
		}
	})
}

func TestAgentCannotCallAnExitFinal(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.connect("n1", "a")
		r.node("n2")
		id := r.start("n1", "n2")
		n1.launched()
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
		exit := wire.FromReport(core.JobReport{Job: id, Attempt: 1, State: core.JobFailed, Ran: time.Second, Final: true})
		n1.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: &wire.JobReports{Exits: []*wire.JobReport{exit}}}})
		time.Sleep(time.Second)
		if got := r.failures(); got != "1 NODE_FAIL node=n1 cause=down waived=false" {
			t.Errorf("got %s", got)
		}
	})
}

func TestFailureByASignalStandsIfItsNodeReturnsLate(t *testing.T) {
	for _, isAcknowledged := range []bool{true, false} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithShape(lost, false, true)
			defer r.stop()
			answer, runs := r.savedResult(core.JobFailed), []core.JobID{1}
			answer.Results[0].Report.ExitCode = 143
			want := "4 FAILED 22m0s "
			if !isAcknowledged { // the loss of power may have sent it
				runs, want = append(runs, savedLeader), "4 NODE_FAIL 0s n1; 4 PENDING 0s "
			}
			r.markDown("n1", "n2")
			r.recall("n1", answer, runs...)
			if got := r.recordsOfSaved(); got != want {
				t.Errorf("acknowledged: %t: got %q, want %q", isAcknowledged, got, want)
			}
		})
	}
}

// Another node that registers first kills its tasks, and the script may then exit with any status.
func TestWideAttemptThatOutlastsTheRestoreHasNoResult(t *testing.T) {
	for name, test := range map[string]struct {
		nodes      []string
		endsAfter  time.Duration // the restore
		isRecalled bool          // otherwise it is reported after the welcome
		want       core.JobState
	}{
		"recalled":                     {nodes: []string{"n1", "n2"}, endsAfter: time.Second, isRecalled: true, want: core.JobPending},
		"reported":                     {nodes: []string{"n1", "n2"}, endsAfter: time.Second, want: core.JobPending},
		"recalled, from the outage":    {nodes: []string{"n1", "n2"}, endsAfter: -time.Second, isRecalled: true, want: core.JobCompleted},
		"recalled, with only one node": {nodes: []string{"n1"}, endsAfter: time.Second, isRecalled: true, want: core.JobCompleted},
		"reported, with only one node": {nodes: []string{"n1"}, endsAfter: time.Second, want: core.JobCompleted},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			launch := r.launch(startedLater, test.nodes...)
			report := core.JobReport{
				Job: startedLater, Attempt: 1, State: core.JobCompleted, Ran: time.Minute, EndedAt: r.View().Rebuild().At.Add(test.endsAfter),
			}
			answer := &wire.Recalled{Unfinished: []*wire.Job{launch}}
			if test.isRecalled {
				answer = r.result(launch, report)
			}
			r.recall("n1", answer, 1, startedFirst, startedLater)
			n1, hello := r.open("n1"), helloOf("n1", 1, startedFirst, startedLater)
			hello.Cluster.Id = "own"
			n1.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}})
			n1.reportAt(time.Now(), report)
			if got := r.job(startedLater).State; got != test.want {
				t.Errorf("%s: the job is %s", name, got)
			}
		})
	}
}
