package runcmd

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// signalBase is added to a signal number to form an exit code, as in shells.
const signalBase = 128

// jobExitCode maps a finished job to an exit code: its own code, 128+signal if it was killed, or 1 for any other
// failure.
func jobExitCode(j *core.Job) int {
	switch {
	case j.State == core.JobCompleted:
		return core.ExitOK
	case j.State == core.JobFailed && j.Signal != 0:
		return signalBase + int(j.Signal)
	case j.State == core.JobFailed && j.ExitCode != 0:
		return int(j.ExitCode)
	}
	return core.ExitFailure
}

// endMessage describes an abnormal end of a job. It returns "" for a plain exit with any code.
func endMessage(j *core.Job) string {
	switch {
	case j.State == core.JobCompleted, j.State == core.JobFailed && j.Reason == core.ReasonNonZeroExitCode && j.Message == "":
		return ""
	case j.State == core.JobFailed && j.Signal != 0 && (j.Reason == core.ReasonRaisedSignal || j.Message == ""):
		return fmt.Sprintf("job %s was killed by signal %d (%s)", j.DisplayID(), j.Signal,
			unix.SignalName(unix.Signal(j.Signal)))
	}
	text := fmt.Sprintf("job %s ended as %s", j.DisplayID(), j.State)
	if j.State == core.JobCancelled && j.CancelledBy != "" {
		return text + " by " + j.CancelledBy
	}
	return text + reasonSuffix(j)
}

// reasonSuffix formats a job's reason and message, if any, for the end of a sentence.
func reasonSuffix(j *core.Job) string {
	switch {
	case j.Reason == core.ReasonNone && j.Message == "":
		return ""
	case j.Message == "":
		return fmt.Sprintf(": %s", j.Reason)
	case j.Reason == core.ReasonNone:
		return ": " + j.Message
	}
	return fmt.Sprintf(": %s (%s)", j.Reason, j.Message)
}

// exitWithJobs reports abnormal ends on stderr and returns the jobs' highest exit code as an error. The leader
// of a heterogeneous job stands for the components that follow it.
func exitWithJobs(jobs []*core.Job, stderr io.Writer) error {
	code, leader := core.ExitOK, core.JobID(0)
	for _, j := range jobs {
		if j.HetLeader() == j.ID {
			leader = j.ID
		} else if leader != 0 && j.HetLeader() == leader {
			continue
		}
		code = max(code, jobExitCode(j))
		if text := endMessage(j); text != "" {
			command.Warn(stderr, text)
		}
	}
	return command.ExitWith(code)
}

// waitAll waits for all jobs to finish and returns their records.
func waitAll(ctx context.Context, client *api.Client, refs []core.JobRef) ([]*core.Job, error) {
	var jobs []*core.Job
	for _, ref := range refs {
		ended, err := client.Wait(ctx, ref)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, ended...)
	}
	return jobs, nil
}
