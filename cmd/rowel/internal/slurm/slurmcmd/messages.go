package slurmcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
)

// jobCommands has the native name of each command that submits jobs, and Slurm's words for a refused submission.
var jobCommands = map[string]struct{ native, refused string }{
	"sbatch": {"submit", "Batch job submission failed"},
	"srun":   {"run", "Unable to allocate resources"},
	"salloc": {"alloc", "Job submit/allocate failed"},
}

// slurmText returns an error in Slurm's form: Rowel's explanation with Slurm's prefix, and then the line that Slurm
// ends with, which tools match.
func slurmText(words []string, f *command.Failure) string {
	name := words[0]
	if name == "scontrol" {
		text := withPrefix(f.Text, name, "")
		for _, request := range [][2]string{{"update", "slurm_update"}, {"create", "create"}, {"delete", "delete"}, {"reconfigure", "slurm_reconfigure"}} {
			named := slices.ContainsFunc(words[1:], func(word string) bool { return slurmcli.Abbreviates(word, request[0]) })
			if cause := slurmerr.OfUpdate(f.Err).Name; named && cause != "" {
				return text + request[1] + " error: " + cause + "\n"
			}
		}
		return text
	}
	wording, submits := jobCommands[name]
	if !submits {
		return f.Text
	}
	prefix := name + ": error: "
	text := withPrefix(f.Text, wording.native, prefix)
	if refusal, ok := errors.AsType[slurmcli.SubmissionError](f.Err); ok {
		lead := prefix + wording.refused
		if refusal.TestOnly {
			lead = "allocation failure"
		}
		return text + lead + ": " + cmp.Or(slurmerr.Of(refusal), slurmerr.Unspecified).Name + "\n"
	}
	if missing, ok := errors.AsType[slurmcli.AllocationError](f.Err); ok {
		return text + prefix + allocationText(missing) + "\n"
	}
	return text
}

// outageText returns Slurm's line for a controller that does not answer, by which tools decide to try again.
func outageText(words []string, err error) string {
	name, cause := words[0], slurmerr.Unreachable.Name
	if errors.Is(err, context.DeadlineExceeded) || core.KindOf(err) == core.Unknown { // the request may have been applied
		cause = "Socket timed out on send/recv operation"
	}
	_, submits := errors.AsType[slurmcli.SubmissionError](err)
	namesJobs := func(word string) bool { return strings.HasPrefix(strings.ToLower(word), "job") }
	switch {
	case submits:
		return name + ": error: " + jobCommands[name].refused + ": " + cause + "\n"
	case name == "sacct":
		return "sacct: error: Problem talking to the database: Connection refused\n"
	case name == "sinfo":
		return "slurm_load_partitions: " + cause + "\n"
	case name == "squeue", name == "scancel", name == "scontrol" && slices.ContainsFunc(words, namesJobs):
		return "slurm_load_jobs error: " + cause + "\n"
	}
	return ""
}

// withPrefix replaces "rowel: ", and the command's name after it, on each line.
func withPrefix(text, name, prefix string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(prefix + strings.TrimPrefix(strings.TrimPrefix(line, "rowel: "), name+": "))
	}
	return b.String()
}

func allocationText(e slurmcli.AllocationError) string {
	unconfirmed := "Unable to confirm allocation for job " + e.Job + ": "
	switch {
	case e.Record == nil:
		return unconfirmed + slurmjob.InvalidID
	case e.Record.State == core.JobPending:
		return unconfirmed + "Job is pending execution"
	case e.Record.State == core.JobSuspended:
		return unconfirmed + "Requested operation is presently disabled"
	}
	return "Slurm job " + e.Job + " has expired"
}
