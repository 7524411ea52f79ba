package agent

import (
	"regexp"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRestartedAgentChangesATimeLimit(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 5)
	job.Spec.TimeLimit, job.Spec.Output = time.Hour, "out"
	s.launch(job, script("touch here; sleep 600"))
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/here") })
	n.stop()

	s = startNode(t, n.cfg.SpoolDir).accept()
	if support := s.welcome().GetTimeLimits(); support == nil || len(support.GetExcept()) > 0 {
		t.Errorf("the agent announces %v", support)
	}
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_TimeLimit{
		TimeLimit: &wire.SetTimeLimit{Job: 5, Attempt: job.Attempt, Seconds: 1},
	}})
	if report := s.report(); report.State != core.JobTimeout {
		t.Errorf("report %+v, want TIMEOUT", report)
	}
	want := regexp.MustCompile(`\*\*\* JOB 5 ON \S+ CANCELLED AT [-0-9]+T[:0-9]+ DUE TO TIME LIMIT \*\*\*\n`)
	if got := readFile(t, job.Spec.WorkDir+"/out"); !want.MatchString(got) {
		t.Errorf("the output is %q", got)
	}
}

func TestKillNoticePrecedesTheJobsLastWords(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 5)
	job.Spec.Output, job.Spec.Error = "out", "err"
	s.launch(job, script("trap 'echo bye >&2; exit' TERM; touch here; sleep 600 & wait"))
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/here") })
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{
		Terminate: &wire.Terminate{Job: 5, Attempt: job.Attempt, Cause: wire.KillCause_KILL_CAUSE_PREEMPTION},
	}})
	s.report()
	want := regexp.MustCompile(`(?s)^[^\n]*DUE TO PREEMPTION \*\*\*\n.*bye\n`)
	if got := readFile(t, job.Spec.WorkDir+"/err"); !want.MatchString(got) {
		t.Errorf("the error file is %q", got)
	}
}
