package runcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
)

// slurmName returns sbatch, srun or salloc.
func slurmName(c *cli.Context) string { return c.Command.Aliases[0] }

// stage has the lines that Slurm's srun and salloc print at one stage of an allocation. JOB stands for the job's ID.
type stage struct{ srun, salloc string }

var (
	stageQueued = stage{
		"job JOB queued and waiting for resources", "Pending job allocation JOB\njob JOB queued and waiting for resources",
	}
	stagePartitionDown = stage{"Partition in DOWN state", "Partition in DOWN state"}
	stageAllocated     = stage{"job JOB has been allocated resources", "job JOB has been allocated resources"}
	stageInterrupted   = stage{
		"Job allocation JOB has been revoked", "Job allocation JOB has been revoked.\nJob aborted due to signal",
	}
	stageCancelled    = stage{"Job has been cancelled", "Job has been cancelled\nJob allocation JOB has been revoked."}
	stageTimeout      = stage{"", "Job JOB has exceeded its time limit and its allocation has been revoked."}
	stageRevoked      = stage{"", "Job allocation JOB has been revoked."}
	stageRelinquished = stage{"", "Relinquishing job allocation JOB"}
)

// progress reports the stages of an allocation.
type progress struct {
	c     *cli.Context
	quiet bool
}

// report prints the lines of a stage, and reports whether it had any.
func (p progress) report(s stage, job core.JobID) bool {
	name, text := slurmName(p.c), s.srun
	if name == "salloc" {
		text = s.salloc
	}
	if text == "" || p.quiet {
		return false
	}
	for line := range strings.SplitSeq(text, "\n") {
		fmt.Fprintf(p.c.App.ErrWriter, "%s: %s\n", name, strings.ReplaceAll(line, "JOB", job.String()))
	}
	return true
}

// reportEnd reports a job that has ended while its allocation was in use. Slurm's lines name only two of the causes.
func (p progress) reportEnd(job *core.Job) {
	s := stageRevoked
	if job.State == core.JobTimeout {
		s = stageTimeout
	}
	if !p.report(s, job.ID) || job.State != core.JobTimeout && job.State != core.JobCancelled {
		command.Warn(p.c.App.ErrWriter, cmp.Or(endMessage(job), errJobFinished.Error()))
	}
}

// terminatedCode returns the exit code after the job was terminated, given that of its command. Slurm passes on the 0 of
// tasks that handled the signal, which reports unfinished work as a success.
func terminatedCode(code int) int { return max(code, core.ExitFailure) }

// failPending returns the error for a job that has ended before it got its nodes.
func (p progress) failPending(job *core.Job) error {
	if job.State == core.JobCancelled {
		p.report(stageCancelled, job.ID)
	}
	return slurmcli.SubmissionError{Err: core.Refuse(core.Conflict, "job_ended_pending", cmp.Or(endMessage(job), errJobFinished.Error()))}
}
