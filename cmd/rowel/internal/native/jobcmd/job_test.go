package jobcmd_test

import (
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func TestAnErrorOfTheControllerIsOneLineWithItsExitCode(t *testing.T) {
	for code, want := range map[connect.Code]int{
		connect.CodeNotFound:           core.ExitFailure,
		connect.CodeFailedPrecondition: core.ExitFailure,
		connect.CodePermissionDenied:   core.ExitFailure,
		connect.CodeInvalidArgument:    core.ExitBadInput,
		connect.CodeInternal:           core.ExitFailure,
	} {
		f := rowel.NewFakeAPI(t)
		f.Refuse = connect.NewError(code, clitest.ErrSaid)
		got := f.Run(t, "job", "show", "7")
		if diff := cmp.Diff(clitest.Result{Code: want, Stderr: "rowel: what the controller said\n"}, got); diff != "" {
			t.Errorf("%s: %s", code, diff)
		}
	}
}

func TestJobShowPrintsARecordAsScontrolDoes(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Jobs = []*core.Job{clitest.RunningJob()}
	f.Payload = &core.Payload{Argv: []string{"python3", "train.py"}}
	want := `JobId=7 JobName=train
   UserId=alice(1000) GroupId=100
   Priority=1048576 Nice=0 Partition=main
   JobState=RUNNING Reason=None Attempt=1
   ExitCode=0:0
   RunTime=01:00:05 TimeLimit=01:30:00
   SubmitTime=2026-12-01T10:00:00 StartTime=2026-12-01T10:59:55 EndTime=2026-12-01T12:29:55
   NumNodes=2 NumTasks=4 CPUs/Task=2 MinMemoryNode=2G
   NodeList=n[1-2]
   Policy=backfill@1.0.0 Cycle=42
   Comment=fold 1
   Command=python3 train.py
   WorkDir=/home/alice
   StdOut=slurm-%j.out
   StdErr=slurm-%j.out
`
	if diff := cmp.Diff(want, f.Run(t, "job", "show", "7").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestJobShowPrintsEachRecordOfAnArray(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Jobs = []*core.Job{clitest.PendingArray(), clitest.FailedElement()}
	want := `JobId=12 JobName=sweep
   ArrayJobId=12 ArrayTaskId=4-7
   UserId=bob(1001) GroupId=100
   Priority=1048476 Nice=100 Partition=main
   JobState=PENDING Reason=Resources Attempt=0
   Message=64 CPUs are not free on one node
   ExitCode=0:0
   RunTime=00:00:00 TimeLimit=UNLIMITED
   SubmitTime=2026-12-01T11:59:00 StartTime=Unknown EndTime=Unknown
   NumNodes=1 NumTasks=1 CPUs/Task=64 MinMemoryNode=0
   NodeList=
   Policy= Cycle=0
   WorkDir=/home/bob
   StdOut=slurm-%A_%a.out
   StdErr=slurm-%A_%a.out

JobId=13 JobName=sweep
   ArrayJobId=12 ArrayTaskId=3
   UserId=bob(1001) GroupId=100
   Priority=1048476 Nice=100 Partition=main
   JobState=FAILED Reason=RaisedSignal Attempt=1
   ExitCode=0:9
   RunTime=00:00:42 TimeLimit=UNLIMITED
   SubmitTime=2026-12-01T11:59:00 StartTime=2026-12-01T11:59:10 EndTime=2026-12-01T11:59:52
   NumNodes=1 NumTasks=1 CPUs/Task=64 MinMemoryNode=0
   NodeList=n1
   Policy=backfill@1.0.0 Cycle=41
   WorkDir=/home/bob
   StdOut=slurm-%A_%a.out
   StdErr=slurm-%A_%a.out
`
	if diff := cmp.Diff(want, f.Run(t, "job", "show", "12").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestJobIsShownWithItsTerms(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	job := clitest.PendingArray()
	job.Spec.Account, job.Spec.QOS, job.Spec.Gres, job.Spec.Exclusive = "physics", "long", "gpu:2", true
	job.Spec.Terms = &core.Terms{
		Constraint: "ib", Exclude: "n3", Partitions: "main,long", Begin: clitest.Now, MinTime: time.Hour, MailOn: "END",
		Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 7}}, {Kind: core.Singleton}},
	}
	f.Jobs = []*core.Job{job}
	got := f.Run(t, "job", "show", "12").OK(t)
	for _, line := range []string{
		"Account=physics QOS=long", "Partitions=main,long", "Dependency=afterok:7,singleton", "TresPerNode=gpu:2 OverSubscribe=EXCLUSIVE",
		"Features=ib ExcNodeList=n3", "MailType=END", "TimeMin=01:00:00",
	} {
		if !strings.Contains(got, line) {
			t.Errorf("%s is not in\n%s", line, got)
		}
	}
}
