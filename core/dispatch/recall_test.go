package dispatch_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"google.golang.org/protobuf/proto"
)

// outside stands in for the history, which has no record, and for the log.
type outside struct {
	*room
	cluster    dispatch.Cluster
	backup     []byte
	unreadable error
	refusal    error // that has ended the last session
	refuse     func(core.Command) error
	log        strings.Builder
}

func (o *outside) Unrecorded(_ context.Context, _ uint64, jobs []*core.Job) ([]*core.Job, error) {
	return jobs, o.unreadable
}

func (o *outside) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	if o.refuse != nil && o.refuse(command) != nil {
		return nil, o.refuse(command)
	}
	return o.room.Propose(ctx, command)
}

func refusing[C core.Command](kind core.Kind) func(core.Command) error {
	return func(command core.Command) error {
		if _, is := command.(C); is {
			return core.Errorf(kind, "injected")
		}
		return nil
	}
}

// rebuilt is a cluster whose backup has job 1 running on n1 for an hour, and the pending jobs 2 and 3. Job 3 must not start twice.
type rebuilt struct{ *outside }

func rebuild(r *room, edits ...func(*core.RestoreState)) rebuilt {
	return rebuildAfter(r, func() {}, edits...)
}

// rebuildAfter is rebuild with a last change before the save.
func rebuildAfter(r *room, change func(), edits ...func(*core.RestoreState)) rebuilt {
	r.stop()
	time.Sleep(time.Hour)
	r.node("n1")
	r.node("n2")
	hour := r.submitWith(func(s *core.Submission) { s.Spec.TimeLimit = time.Hour }, 1)
	r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: hour, Nodes: []string{"n1"}}}}})
	r.submit(1)
	r.submitWith(func(s *core.Submission) { s.Spec.NoRequeue = true }, 1)
	change()
	saved := r.save()
	time.Sleep(time.Hour)
	return restoreElsewhere(r, saved, recoveredCluster{}, edits...)
}

// restoreElsewhere starts a new cluster from the snapshot of a lost one.
func restoreElsewhere(lost *room, saved []byte, cluster dispatch.Cluster, edits ...func(*core.RestoreState)) rebuilt {
	next := newRoom(lost.t)
	next.stop()
	next.skipped = lost.skipped
	o := &outside{room: next, cluster: cluster, backup: saved}
	o.restore(edits...)
	config := dispatch.Config{Cluster: cluster, Records: o}
	next.Dispatch = dispatch.New(config, next.View, o, &next.heart, hclog.New(&hclog.LoggerOptions{Output: &o.log}))
	next.lead()
	synctest.Wait()
	return rebuilt{o}
}

// restore applies the backup, which is that of the last cluster that this one replaces.
func (o *outside) restore(edits ...func(*core.RestoreState)) {
	o.apply(core.BeginUpload{Upload: "u", SHA256: "ab", Packed: uint64(len(o.backup)), Snapshot: true})
	o.apply(core.UploadPiece{Upload: "u", Data: o.backup})
	replaced := o.cluster.RecoveredFrom()
	restore := core.RestoreState{Upload: "u", Foreign: true, ClusterID: replaced[len(replaced)-1]}
	for _, edit := range edits {
		edit(&restore)
	}
	o.apply(restore)
}

// launch returns that of a saved job's first attempt, a minute after the save.
func (r rebuilt) launch(id core.JobID, nodes ...string) *wire.Job {
	job := *r.job(id)
	job.State, job.Attempt, job.StartedAt, job.Placements = core.JobRunning, 1, r.View().Rebuild().SavedAt.Add(time.Minute), nil
	for _, node := range nodes {
		job.Placements = append(job.Placements, core.Placement{Node: node, Resources: core.Resources{CPUs: 1}})
	}
	return wire.FromJob(&job)
}

func (r rebuilt) result(launch *wire.Job, report core.JobReport) *wire.Recalled {
	report.Job, report.Attempt = core.JobID(launch.GetId()), 1
	return &wire.Recalled{Results: []*wire.KeptResult{{Job: launch, Report: wire.FromReport(report)}}}
}

func helloOf(node string, runs ...core.JobID) *wire.AgentHello {
	return &wire.AgentHello{
		Node: wire.FromRegisterNode(registration(node, "nobody")), Cluster: &wire.ClusterBinding{Id: "lost"}, Recalls: true, Running: running(runs...),
	}
}

// binding returns that of a node which the cluster has welcomed.
func (r rebuilt) binding() *wire.ClusterBinding {
	view := r.View()
	return &wire.ClusterBinding{
		Id: r.cluster.ClusterID(), Restores: view.Restores(), FeatureLevel: view.Level(), Replaces: r.cluster.RecoveredFrom(),
	}
}

// greet reports whether a node is asked to recall, and whether it is then welcomed.
func (r rebuilt) greet(hello *wire.AgentHello, answer *wire.Recalled) (isAsked, isWelcomed bool) {
	a := r.open(hello.GetNode().GetName())
	a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}})
	for {
		select {
		case r.refusal = <-a.ended:
			return isAsked, isWelcomed
		case m := <-a.down:
			if m.GetRecall() != nil {
				isAsked = true
				a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Recalled{Recalled: answer}, SentAt: wire.FromTime(time.Now())})
			} else if m.GetWelcome() != nil {
				isWelcomed = proto.Equal(m.GetWelcome().GetCluster(), r.binding())
				a.Abort()
			}
		}
	}
}

// recall lets a node of the lost cluster return.
func (r rebuilt) recall(node string, answer *wire.Recalled, runs ...core.JobID) {
	if isAsked, isWelcomed := r.greet(helloOf(node, runs...), answer); !isAsked || !isWelcomed {
		r.t.Fatalf("asked: %t, welcomed: %t", isAsked, isWelcomed)
	}
}

func (r rebuilt) ended() string {
	var all []string
	for _, job := range slices.AppendSeq(slices.Collect(r.View().AttemptsEndedSince(0)), r.View().Terminal()) {
		all = append(all, fmt.Sprintf("%d %s %s %d:%d %s", job.ID, job.State, job.Elapsed(job.EndedAt), job.ExitCode, job.Signal, job.BatchHost()))
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func TestNodeOfALostClusterRecallsWhatTheBackupLacks(t *testing.T) {
	completed, cancelled := core.JobReport{State: core.JobCompleted, Ran: time.Minute}, core.JobReport{State: core.JobCancelled, Ran: time.Second}
	unfinished := func(launches ...*wire.Job) *wire.Recalled { return &wire.Recalled{Unfinished: launches} }
	for name, test := range map[string]struct {
		returns func(rebuilt)
		want    string
	}{
		"a result": {want: "2 COMPLETED 1m0s 0:0 n2", returns: func(r rebuilt) { r.recall("n2", r.result(r.launch(2, "n2"), completed)) }},
		"running attempts": {want: "2 NODE_FAIL 0s 1:0 n2; 3 NODE_FAIL 0s 1:0 n2", returns: func(r rebuilt) {
			r.recall("n2", unfinished(r.launch(2, "n2"), r.launch(3, "n2")), 2, 3)
		}},
		"an older agent": {want: "3 NODE_FAIL 0s 1:0 n2", returns: func(r rebuilt) { r.recall("n2", &wire.Recalled{}, 2, 3, 99) }},
		"a reboot": {want: "2 NODE_FAIL 0s 1:0 n2", returns: func(r rebuilt) {
			r.recall("n2", r.result(r.launch(2, "n2"), core.JobReport{State: core.JobNodeFail}))
		}},
		"a requeue or a cancellation": {returns: func(r rebuilt) { r.recall("n2", r.result(r.launch(2, "n2"), cancelled)) }},
		"a cancellation": {want: "3 CANCELLED 1s 0:15 n2", returns: func(r rebuilt) {
			r.recall("n2", r.result(r.launch(3, "n2"), cancelled))
		}},
		"a known cancellation": {want: "2 CANCELLED 1s 0:15 n2; 70 CANCELLED 1s 0:15 n2", returns: func(r rebuilt) {
			later := r.launch(2, "n2")
			later.Id = 70
			answer := r.result(r.launch(2, "n2"), cancelled)
			answer.Results = append(answer.Results, r.result(later, cancelled).Results...)
			for _, result := range answer.Results {
				result.Cancellation = &wire.Terminate{CancelledBy: "ann"}
			}
			r.recall("n2", answer)
			if by := r.job(2).CancelledBy; by != "ann" {
				r.t.Errorf("cancelled by %q", by)
			}
		}},
		"a known cancellation of a saved attempt": {want: "1 CANCELLED", returns: func(r rebuilt) {
			answer := r.result(r.launch(1, "n1"), cancelled)
			answer.Results[0].Job = nil
			answer.Results[0].Cancellation = &wire.Terminate{CancelledBy: "ann"}
			r.recall("n1", answer)
		}},
		"a failed launch": {returns: func(r rebuilt) {
			r.recall("n2", r.result(r.launch(3, "n2"), core.JobReport{State: core.JobBootFail, Unstarted: true}))
		}},
		"another node's job": {returns: func(r rebuilt) { r.recall("n2", unfinished(r.launch(3, "n1"))) }},
		"a launch before the save": {returns: func(r rebuilt) {
			launch := r.launch(2, "n2")
			launch.StartedAt = wire.FromTime(r.View().Rebuild().SavedAt)
			r.recall("n2", unfinished(launch))
		}},
		"only the second node": {want: "3 NODE_FAIL 0s 1:0 n1", returns: func(r rebuilt) {
			answer := r.result(r.launch(3, "n1", "n2"), completed)
			answer.Unfinished = append(answer.Unfinished, r.launch(2, "n1", "n2"))
			r.recall("n2", answer)
		}},
		"the first node later": {want: "3 FAILED 1m0s 2:0 n1", returns: func(r rebuilt) {
			launch := r.launch(3, "n1", "n2")
			r.recall("n2", r.result(launch, cancelled))
			r.recall("n1", r.result(launch, core.JobReport{State: core.JobFailed, ExitCode: 2, Ran: time.Minute}), 1)
		}},
		"a result of an agent that measures no time": {want: "3 NODE_FAIL 0s 1:0 n2", returns: func(r rebuilt) {
			r.recall("n2", r.result(r.launch(3, "n2"), core.JobReport{State: core.JobCompleted}))
		}},
		"a cancellation with a status": {want: "3 CANCELLED 1s 4:0 n2; 70 CANCELLED 1s 0:9 n2", returns: func(r rebuilt) {
			later := r.launch(3, "n2")
			later.Id = 70
			answer := r.result(r.launch(3, "n2"), core.JobReport{State: core.JobCancelled, Ran: time.Second, ExitCode: 4})
			answer.Results = append(answer.Results, r.result(later, core.JobReport{State: core.JobCancelled, Ran: time.Second, Signal: 9}).Results...)
			r.recall("n2", answer)
		}},
		"a job that the backup lacks": {want: "70 NODE_FAIL 0s 1:0 n2", returns: func(r rebuilt) {
			own, others := r.launch(2, "n2"), r.launch(3, "n1", "n2")
			own.Id, others.Id = 70, 71
			answer := unfinished(own, others)
			again := r.launch(2, "n2")
			again.Id = 72
			answer.Results = r.result(again, cancelled).Results
			r.recall("n2", answer)
		}},
		"requeues were allowed later": {want: "3 CANCELLED 1s 0:15 n2", returns: func(r rebuilt) {
			launch := r.launch(3, "n2")
			launch.Spec = r.launch(2, "n2").Spec
			r.recall("n2", r.result(launch, cancelled))
		}},
		"another job with that ID": {returns: func(r rebuilt) {
			launch := r.launch(3, "n1", "n2")
			launch.SubmittedAt = launch.StartedAt
			r.recall("n2", unfinished(launch))
		}},
		"a second node after the first": {want: "3 COMPLETED 1m0s 0:0 n1", returns: func(r rebuilt) {
			launch := r.launch(3, "n1", "n2")
			r.recall("n1", r.result(launch, completed), 1)
			launch.Attempt++
			r.recall("n2", unfinished(launch))
		}},
		"results without a launch that end nothing": {returns: func(r rebuilt) {
			own, others := &wire.Recalled{}, &wire.Recalled{}
			for _, report := range []core.JobReport{
				{Job: 1, Attempt: 1, State: core.JobCancelled, Ran: time.Second},
				{Job: 1, Attempt: 2, State: core.JobCompleted, Ran: time.Second},
				{Job: 2, State: core.JobCompleted, Ran: time.Second},
				{Job: 99, Attempt: 1, State: core.JobCompleted, Ran: time.Second},
			} {
				own.Results = append(own.Results, &wire.KeptResult{Report: wire.FromReport(report)})
			}
			others.Results = r.result(&wire.Job{Id: 1}, completed).Results
			r.refuse = refusing[core.ReportJobs](core.Unavailable)
			r.recall("n1", own, 1)
			r.recall("n2", others)
		}},
		"a late result": {want: "1 COMPLETED", returns: func(r rebuilt) {
			answer := r.result(&wire.Job{Id: 1}, completed)
			r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: 1, Attempt: 1, State: core.JobNodeFail}}})
			r.recall("n1", answer)
		}},
		"a loss that the archive has brought": {want: "3 COMPLETED", returns: func(r rebuilt) {
			launch := r.launch(3, "n2")
			lost, _ := wire.ToJob(launch)
			lost.State, lost.Reason, lost.EndedAt = core.JobNodeFail, core.ReasonNodeDown, lost.StartedAt.Add(5*time.Minute)
			packed, _ := state.PackHistory([]*core.Job{lost})
			r.apply(core.RecoverJobs{Records: packed})
			r.recall("n2", r.result(launch, completed))
		}},
		"an old drain": {want: "1 FAILED", returns: func(r rebuilt) {
			r.recall("n1", r.result(&wire.Job{Id: 1}, core.JobReport{State: core.JobFailed, ExitCode: 1, Ran: time.Minute, Drain: "epilog failed"}))
			if reason := r.View().Node("n1").DrainReason; reason != "" {
				r.t.Errorf("the node is drained again: %s", reason)
			}
		}},
		"a launch from before the save": {returns: func(r rebuilt) {
			launch := r.launch(3, "n2")
			launch.StartedAt = wire.FromTime(r.View().Rebuild().SavedAt)
			r.recall("n2", unfinished(launch))
		}},
		"a second node's own result": {want: "3 NODE_FAIL 0s 1:0 n1", returns: func(r rebuilt) {
			launch := r.launch(3, "n1", "n2")
			r.recall("n2", unfinished(launch))
			r.recall("n2", r.result(launch, completed))
		}},
		"a saved attempt": {want: "1 COMPLETED", returns: func(r rebuilt) {
			answer := r.result(r.launch(1, "n1"), completed)
			answer.Results[0].Job = nil
			r.recall("n1", answer)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuild(lost)
				defer r.stop()
				test.returns(r)
				got := r.ended()
				hasAllRecords := strings.Count(got, ";") == strings.Count(test.want, ";") && (test.want == "") == (got == "")
				if !strings.HasPrefix(got, test.want) || !hasAllRecords {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}

func TestOnlyANodeOfTheLostClusterIsAskedAndWelcomedOnceItsAnswerIsStored(t *testing.T) {
	for name, test := range map[string]struct {
		edit                func(rebuilt, *wire.AgentHello)
		rerun               bool
		isAsked, isWelcomed bool
		logs                string
	}{
		"as usual":     {isAsked: true, isWelcomed: true, logs: "results recovered"},
		"with --rerun": {rerun: true, isWelcomed: true},
		"an old agent": {isWelcomed: true, edit: func(_ rebuilt, hello *wire.AgentHello) { hello.Recalls = false }},
		"its own node": {isWelcomed: true, edit: func(_ rebuilt, hello *wire.AgentHello) { hello.Cluster.Id = "own" }},
		"a successor's": {edit: func(_ rebuilt, hello *wire.AgentHello) {
			hello.Cluster = &wire.ClusterBinding{Id: "next", Replaces: []string{"own"}}
		}},
		"of a later cluster that is lost too": {isAsked: true, isWelcomed: true, edit: func(_ rebuilt, hello *wire.AgentHello) {
			hello.Cluster = &wire.ClusterBinding{Id: "later", Replaces: []string{"lost"}}
		}},
		"with its attempt numbers": {edit: func(_ rebuilt, hello *wire.AgentHello) { hello.Cluster.Restores = 1 << 20 }},
		"no history":               {isAsked: true, edit: func(r rebuilt, _ *wire.AgentHello) { r.unreadable = context.DeadlineExceeded }},
		"no records":               {isAsked: true, edit: func(r rebuilt, _ *wire.AgentHello) { r.refuse = refusing[core.RecoverJobs](core.Conflict) }},
		"no new limit":             {isAsked: true, edit: func(r rebuilt, _ *wire.AgentHello) { r.refuse = refusing[core.UpdateJobs](core.Unavailable) }},
		"a wrong limit": {
			isAsked: true, isWelcomed: true, logs: "is refused",
			edit: func(r rebuilt, _ *wire.AgentHello) { r.refuse = refusing[core.UpdateJobs](core.Invalid) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRoom(t, func(t *testing.T, lost *room) {
				r, hello := rebuild(lost, func(c *core.RestoreState) { c.Rerun = test.rerun }), helloOf("n1", 1)
				if test.edit != nil {
					test.edit(r, hello)
				}
				isAsked, isWelcomed := r.greet(hello, &wire.Recalled{
					Unfinished: []*wire.Job{r.launch(2, "n1")}, TimeLimits: []*wire.SetTimeLimit{{Job: 1, Attempt: 1}},
				})
				warnings := strings.Join(r.Warnings(), "\n")
				r.stop()
				if isAsked != test.isAsked || isWelcomed != test.isWelcomed || !strings.Contains(r.log.String(), test.logs) {
					t.Errorf("asked: %t, welcomed: %t, and the log has:\n%s", isAsked, isWelcomed, &r.log)
				}
				isOfSuccessor, isRefused := slices.Contains(hello.GetCluster().GetReplaces(), "own"), !isAsked && !isWelcomed
				if strings.Contains(fmt.Sprint(r.refusal), "has replaced this one") != isOfSuccessor {
					t.Errorf("the agent is told: %v", r.refusal)
				}
				if strings.Contains(warnings, "has replaced this one") != isOfSuccessor || (warnings != "") != isRefused {
					t.Errorf("the warnings are %q", warnings)
				}
			})
		})
	}
}

func TestRecalledTimeLimitShortensNoUnlimitedJob(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuild(lost)
		defer r.stop()
		r.apply(core.UpdateJobs{
			JobSelection: core.SelectionOf(r.job(1)), Changes: core.JobChanges{TimeLimit: new(core.Unlimited)}, By: "root", Running: true,
		})
		r.recall("n1", &wire.Recalled{TimeLimits: []*wire.SetTimeLimit{{Job: 1, Attempt: 1, Seconds: 7200}}}, 1)
		if got := r.job(1).Spec.TimeLimit; got != core.Unlimited {
			t.Errorf("the limit is %v", got)
		}
	})
}

func TestOnlyItsFirstNodeRaisesTheTimeLimitOfASavedAttempt(t *testing.T) {
	for name, test := range map[string]struct {
		node  string
		order *wire.SetTimeLimit
		want  time.Duration
	}{
		"raised":          {node: "n1", order: &wire.SetTimeLimit{Job: 1, Attempt: 1, Seconds: 7200}, want: 2 * time.Hour},
		"removed":         {node: "n1", order: &wire.SetTimeLimit{Job: 1, Attempt: 1}, want: core.Unlimited},
		"lowered":         {node: "n1", order: &wire.SetTimeLimit{Job: 1, Attempt: 1, Seconds: 60}, want: time.Hour},
		"another attempt": {node: "n1", order: &wire.SetTimeLimit{Job: 1, Attempt: 2, Seconds: 7200}, want: time.Hour},
		"another job":     {node: "n1", order: &wire.SetTimeLimit{Job: 99, Attempt: 1, Seconds: 7200}, want: time.Hour},
		"another node":    {node: "n2", order: &wire.SetTimeLimit{Job: 1, Attempt: 1, Seconds: 7200}, want: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuild(lost)
				defer r.stop()
				r.recall(test.node, &wire.Recalled{TimeLimits: []*wire.SetTimeLimit{test.order}}, 1)
				if got := r.job(1).Spec.TimeLimit; got != test.want {
					t.Errorf("the limit is %v, want %v", got, test.want)
				}
			})
		})
	}
}

func TestSuspendedJobOfARebootedNodeEndsAsOfTheSave(t *testing.T) {
	for _, isSpooled := range []bool{false, true} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildAfter(lost, func() {
				node := registration("n1", "nobody")
				node.BootID = "first/spool"
				lost.apply(node)
				id := lost.start("n1")
				lost.apply(core.SuspendJobs{JobSelection: core.SelectionOf(lost.job(id)), By: "root"})
			})
			defer r.stop()
			hello, resumed := helloOf("n1"), &wire.SuspendJob{Job: 4, Attempt: 1, EarlierNanoseconds: int64(10 * time.Minute)}
			hello.Node.BootId = "second/spool"
			answer := &wire.Recalled{Suspensions: []*wire.SuspendJob{resumed}}
			if isSpooled {
				hello.Running = running(4)
				report := wire.FromReport(core.JobReport{Job: 4, Attempt: 1, State: core.JobNodeFail, EndedAt: time.Now()})
				answer = &wire.Recalled{Results: []*wire.KeptResult{{Report: report, Suspension: resumed}}}
			}
			r.refuse = refusing[core.RecoverJobs](core.Internal) // no later suspension counts
			r.greet(hello, answer)
			if got := r.ended(); !strings.Contains(got, "4 NODE_FAIL 1s") {
				t.Errorf("in the spool: %t; got %q", isSpooled, got)
			}
		})
	}
}

func TestNodeThatWasMarkedDownRecallsTheSuspensionOfItsResult(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuild(lost)
		defer r.stop()
		r.skipped = time.Hour
		report := core.JobReport{Job: 1, Attempt: 1, State: core.JobCompleted, EndedAt: r.job(1).StartedAt, Ran: 30 * time.Minute}
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
		resumed := &wire.SuspendJob{Job: 1, Attempt: 1, EarlierNanoseconds: int64(10 * time.Minute)}
		r.recall("n1", &wire.Recalled{Results: []*wire.KeptResult{{Report: wire.FromReport(report), Suspension: resumed}}})
		if got, want := r.ended(), "1 COMPLETED 20m0s 0:0 n1"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
