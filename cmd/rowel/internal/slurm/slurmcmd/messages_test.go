package slurmcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
)

// The recording submission-messages covers the refusals that need no accounts.
func TestRefusalsHaveSlurmsNames(t *testing.T) {
	refuse := func(code core.Code, operands ...any) error { return core.Refuse(core.Denied, code, operands...) }
	for _, c := range []struct {
		err  error
		want string
	}{
		{refuse("account_not_found", "x", "lab"), "Invalid account or"},
		{refuse("user_not_in_account", "ann", "x", "lab"), "Invalid account or"},
		{refuse("partition_lacks_account", "main", "lab", "x"), "Invalid account or"},
		{refuse("qos_denied_to_account", "lab", "fast", "normal"), "Invalid qos"},
		{refuse("partition_time_limit", "main", "1h"), "Requested time limit"},
		{refuse("job_time_limit", "QOS fast", "1h"), "Job violates"},
		{refuse("partition_max_nodes", "main", 2, 3), "Node count"},
		{refuse("job_size_limit", "QOS fast", 2, "nodes", 3), "Job violates"},
		{errors.New("no jobs on Sundays"), "Unspecified error"},
	} {
		text := c.err.Error()
		f := &command.Failure{Err: slurmcli.SubmissionError{Err: c.err}, Text: "rowel: " + text + "\n"}
		want := "sbatch: error: " + text + "\nsbatch: error: Batch job submission failed: " + c.want
		if got := slurmText([]string{"sbatch"}, f); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOutagesBeginWithSlurmsLine(t *testing.T) {
	refused, late := errors.New("connection refused"), fmt.Errorf("call: %w", context.DeadlineExceeded)
	for _, c := range []struct {
		line string
		err  error
		want string
	}{
		{"sbatch", slurmcli.SubmissionError{Err: late}, "sbatch: error: Batch job submission failed: Socket timed out on send/recv operation\n"},
		{"srun", slurmcli.SubmissionError{Err: refused}, "srun: error: Unable to allocate resources: Unable to contact slurm controller (connect failure)\n"},
		{"sbatch --wait", late, ""}, // the job is queued
		{"sinfo", refused, "slurm_load_partitions: Unable to contact slurm controller (connect failure)\n"},
		{"scontrol show job 7", late, "slurm_load_jobs error: Socket timed out on send/recv operation\n"},
		{"scontrol show node", late, ""},
	} {
		f := &command.Failure{Err: c.err, Code: core.ExitUnavailable}
		TranslateFailure(strings.Fields(c.line), f)
		if f.Text != c.want {
			t.Errorf("%s: got %q, want %q", c.line, f.Text, c.want)
		}
	}
}
