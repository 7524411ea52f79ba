package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reportAt sends a report at a time of the node's clock, and waits until it has had its effect.
func (a *agent) reportAt(sent time.Time, report core.JobReport) {
	report.Attempt = 1
	a.say(&wire.AgentMessage{SentAt: wire.FromTime(sent), Kind: &wire.AgentMessage_Reports{
		Reports: &wire.JobReports{Reports: []*wire.JobReport{wire.FromReport(report)}},
	}})
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
}

func TestEndTimeIsCorrectedForSkewAndDelay(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		inRoom(t, func(t *testing.T, r *room) {
			a := r.connect("n1", "a")
			id, end := r.start("n1"), time.Now()
			a.say(&wire.AgentMessage{SentAt: wire.FromTime(end.Add(skew)), Kind: &wire.AgentMessage_Heartbeat{}})
			time.Sleep(10 * time.Second) // the report waits in the socket of a paused leader
			a.reportAt(end.Add(skew), core.JobReport{Job: id, State: core.JobCompleted, EndedAt: end.Add(skew)})
			if off := r.batches[0].Reports[0].EndedAt.Sub(end); off.Abs() > 20*time.Millisecond {
				t.Errorf("skew %v: the end is off by %v", skew, off)
			}
		})
	}
}

func TestUnknownUserDrainsNodesOnlyIfTheUserExists(t *testing.T) {
	const missing = 3_999_999_123
	for name, test := range map[string]struct {
		user      string
		uid       uint32
		ran       bool
		stillRuns bool // on other nodes
		state     core.JobState
		drained   int
	}{
		"no such user":           {user: "3999999123", uid: missing, state: core.JobFailed},
		"outage everywhere":      {user: "ann", uid: missing, state: core.JobPending},
		"deleted user":           {user: "ann", uid: missing, ran: true, state: core.JobPending},
		"only on the nodes":      {user: "3999999123", uid: missing, ran: true, state: core.JobPending, drained: 1},
		"only on the controller": {user: "root", state: core.JobPending, drained: 1},
		"removed from all nodes": {user: "root", ran: true, state: core.JobPending, drained: 3},
		"outage on five nodes":   {user: "root", ran: true, stillRuns: true, state: core.JobPending, drained: 5},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			run := func(node string, report core.JobReport) core.JobState {
				a := r.connect(node, "a")
				spec := *r.job(r.submit(1)).Spec
				spec.User, spec.UID = test.user, test.uid
				jobs := []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}
				report.Job = r.apply(core.SubmitJobs{RequestKey: node, Jobs: jobs}).(core.Submitted).Jobs[0]
				r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: report.Job, Nodes: []string{node}}}}})
				a.reportAt(time.Now(), report)
				if failed := r.job(report.Job).FailedStarts; test.user == "ann" && failed > 0 {
					t.Errorf("%s: the start on %s counts as failed, so an outage would hold the job", name, node)
				}
				return r.job(report.Job).State
			}
			if test.ran {
				run("n0", core.JobReport{State: core.JobCompleted, Usage: core.Usage{MaxRSS: 1}})
			}
			drained := 0
			for _, node := range []string{"n1", "n2", "n3", "n4", "n5"} {
				time.Sleep(time.Minute)
				if got := run(node, core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}); got != test.state {
					t.Errorf("%s: the job on %s is %s, want %s", name, node, got, test.state)
				}
				if r.View().Node(node).Drain {
					drained++
				}
				if test.stillRuns {
					time.Sleep(time.Second)
					run(node+"b", core.JobReport{State: core.JobCompleted, Usage: core.Usage{MaxRSS: 1}})
				}
			}
			if drained != test.drained {
				t.Errorf("%s: %d nodes are drained, want %d", name, drained, test.drained)
			}
		})
	}
}

func TestLostTasksEndAJobOnlyFromItsOwnNodes(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		second, other := r.connect("n2", "a"), r.connect("n3", "a")
		id := r.start("n1", "n2")
		other.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobNodeFail, FaultyNode: "n2"})
		before := r.job(id).State
		second.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobNodeFail})
		if after := r.job(id).State; before != core.JobRunning || after != core.JobNodeFail {
			t.Errorf("the job was %s, then %s; want RUNNING, then NODE_FAIL", before, after)
		}
	})
}
