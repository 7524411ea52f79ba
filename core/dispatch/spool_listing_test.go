package dispatch_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
)

// startRequeueable connects agents, starts a job with --requeue on their nodes, and disconnects them.
func (r *room) startRequeueable(nodes ...string) core.JobID {
	r.bootID = "first/spool"
	for _, node := range nodes {
		defer r.connect(node, "a").hangUp()
	}
	id := r.submitWith(func(s *core.Submission) { s.Spec.Requeue = true }, len(nodes))
	r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: nodes}}}})
	return id
}

// The hello is that of every release: only the list of attempts tells of the spool.
func TestSpoolCountsInEveryOrder(t *testing.T) {
	down := func(r *room, node string) {
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: node, Down: true}}})
	}
	for name, outage := range map[string]func(*room){
		"nothing":         func(*room) {},
		"failover":        func(r *room) { r.stop(); r.lead(); synctest.Wait() },
		"first node down": func(r *room) { down(r, "n1") },
		"other node down": func(r *room) { down(r, "n2") },
		"both down":       func(r *room) { down(r, "n2"); down(r, "n1") },
		"other node rebooted": func(r *room) {
			r.bootID = "second/spool"
			r.connect("n2", "b").hangUp()
		},
	} {
		for _, boot := range []string{"first/spool", "second/spool"} {
			t.Run(fmt.Sprint(name, ", ", boot), func(t *testing.T) {
				inRoom(t, func(t *testing.T, r *room) {
					id := r.startRequeueable("n1", "n2")
					outage(r)
					r.bootID = boot
					a := r.connect("n1", "b", running(id)...)
					defer a.hangUp()
					if r.job(id).State == core.JobPending && r.Connected(r.View().Node("n1")) {
						t.Error("the job can start again before the node has reported")
					}
					a.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobCompleted})
					if job := r.job(id); job.State != core.JobCompleted || !r.Connected(r.View().Node("n1")) {
						t.Errorf("the job is %s (%s), or the node takes no jobs", job.State, job.Message)
					}
				})
			})
		}
	}
}

func TestJobThatARebootKilledIsRequeued(t *testing.T) {
	for _, test := range []struct {
		report core.JobReport
		want   core.JobState
	}{
		{core.JobReport{State: core.JobNodeFail}, core.JobPending},
		{core.JobReport{State: core.JobFailed, Signal: 15}, core.JobPending},
		{core.JobReport{State: core.JobFailed, ExitCode: 143}, core.JobPending},
		{core.JobReport{State: core.JobFailed, ExitCode: 3}, core.JobFailed},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			test.report.Job = r.startRequeueable("n1")
			unlisted := r.start("n1")
			r.bootID = "second/spool"
			a := r.connect("n1", "b", running(test.report.Job)...)
			defer a.hangUp()
			a.reportAt(time.Now(), test.report)
			if got := r.job(test.report.Job).State; got != test.want || r.job(unlisted).State != core.JobNodeFail {
				t.Errorf("%+v: the job is %s, want %s; the one without a record is %s", test.report, got, test.want, r.job(unlisted).State)
			}
		})
	}
}

func TestOnlyTheFirstNodeHasALateResult(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id := r.startRequeueable("n1", "n2")
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
		a := r.connect("n2", "a", running(id)...)
		defer a.hangUp()
		a.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobCompleted})
		if got := r.job(id).State; got != core.JobPending {
			t.Errorf("the job is %s", got)
		}
	})
}

func TestReturningNodeTakesJobsIfAnAttemptStillRuns(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id := r.startRequeueable("n1")
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
		defer r.connect("n1", "a", running(id)...).hangUp()
		time.Sleep(4 * time.Second)
		if !r.Connected(r.View().Node("n1")) {
			t.Error("the node still takes no jobs")
		}
	})
}
