package dispatch

import (
	"os/user"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// failingUsers is a name service with one answer.
type failingUsers struct{ err error }

func (f failingUsers) Confirm(uint32) error { return f.err }

func TestWhatBecomesOfAnUnknownUsersJob(t *testing.T) {
	notFound := user.UnknownUserIdError(1001)
	type verdict struct{ requeued, uncounted, avoids bool }
	passing := verdict{requeued: true, uncounted: true, avoids: true}
	for name, c := range map[string]struct {
		onLeader                              error
		noAccount, requeue, ran, hangs, isOld bool
		want                                  verdict
	}{
		"never had an account":           {onLeader: notFound, noAccount: true},
		"with --requeue":                 {onLeader: notFound, noAccount: true, requeue: true, want: verdict{requeued: true}},
		"nor an answer on the leader":    {onLeader: nameservice.ErrNoAnswer, noAccount: true, want: passing},
		"has got an account since":       {noAccount: true, want: passing},
		"only on other nodes":            {onLeader: notFound, noAccount: true, ran: true, want: passing},
		"outage everywhere":              {onLeader: notFound, want: passing},
		"deleted long ago":               {onLeader: notFound, isOld: true, want: verdict{requeued: true, avoids: true}},
		"hangs for long":                 {hangs: true, isOld: true, want: verdict{requeued: true, avoids: true}},
		"hangs here, and has no account": {onLeader: notFound, noAccount: true, hangs: true, want: passing},
	} {
		job := &core.Job{Attempt: 1, Spec: &core.JobSpec{User: "ann", UID: 1001, Requeue: c.requeue}}
		if c.noAccount {
			job.Spec.User = "1001"
		}
		if c.isOld {
			job.Attempt += outageStarts
		}
		report := core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}
		if c.hangs {
			report = core.JobReport{State: core.JobBootFail, Message: "no answer", UnknownUser: true, FaultyNode: "n1", Drain: "no answer"}
		}
		u := users{names: failingUsers{err: c.onLeader}}
		if c.ran {
			u.noteRun(job.Spec)
		}
		report, avoids := u.classify("n1", job, report)
		got := verdict{requeued: report.State == core.JobBootFail && report.Unstarted, uncounted: report.FaultyNode != "", avoids: avoids}
		if got != c.want || report.Drain != "" || report.UnknownUser {
			t.Errorf("%s: %+v, want %+v; the report is %+v", name, got, c.want, report)
		}
	}
}

func TestNodesKnowAJobByItsLaunchName(t *testing.T) {
	job := &core.Job{Spec: &core.JobSpec{Name: "../key", Origin: &core.Origin{LaunchName: "own"}}}
	if name := launchedJob(job).GetSpec().GetName(); name != "own" {
		t.Errorf("the name is %q", name)
	}
}
