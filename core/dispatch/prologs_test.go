package dispatch_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// startWithHooks starts a job on two nodes, of which the second runs its prolog at allocation.
func startWithHooks(t *testing.T, r *room) (id core.JobID, n1, n2 *agent) {
	t.Helper()
	n1 = r.connect("n1", "a")
	r.hooks = true
	n2 = r.connect("n2", "b")
	if got := n2.next(); got.GetSlurm().GetClusterName() != core.DefaultClusterName {
		t.Fatalf("n2 was told %v, want the cluster's name", got)
	}
	id = r.start("n1", "n2")
	n1.launched()
	if got := n2.next(); got.GetStartHost().GetId() != uint64(id) {
		t.Fatalf("n2 was told %v, want to start a host", got)
	}
	return id, n1, n2
}

func (a *agent) sayReports(reports *wire.JobReports) {
	a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: reports}})
}

func TestEpilogsOfOtherNodesLearnTheExitCode(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id, n1, n2 := startWithHooks(t, r)
		n1.sayReports(&wire.JobReports{
			Exits:    []*wire.JobReport{wire.FromReport(core.JobReport{Job: id, Attempt: 1, State: core.JobFailed, ExitCode: 3})},
			Statuses: []*wire.JobExit{{Job: running(id)[0], Status: 3 << 8, DerivedStatus: 9}},
		})
		if got := n2.next().GetTerminate().GetExit(); got.GetStatus() != 3<<8 || got.GetDerivedStatus() != 9 {
			t.Errorf("n2 was told the exit %v", got)
		}
	})
}

func TestFailedPrologAtAllocationRequeuesTheJob(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id, n1, n2 := startWithHooks(t, r)
		failure := core.JobReport{Job: id, Attempt: 1, State: core.JobBootFail, Unstarted: true, Drain: "prolog failed"}
		n2.sayReports(&wire.JobReports{Reports: []*wire.JobReport{wire.FromReport(failure)}})
		n1.terminated()
		n1.report(core.JobCancelled, id)
		n1.acked()
		if job := r.job(id); job.State != core.JobPending || job.FailedStarts != 1 || !r.View().Node("n2").Drain || r.View().Node("n1").Drain {
			t.Errorf("job %+v, want it requeued and only n2 drained", job)
		}
	})
}
