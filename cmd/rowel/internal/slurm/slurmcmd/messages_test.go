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
	for text, want := range map[string]string{
		`account "x" does not exist; use --account with one of: lab`:              "Invalid account or",
		`user ann is not a member of account "x"; the user's accounts: lab`:       "Invalid account or",
		"partition main does not allow account lab":                               "Invalid account or",
		"account lab is not allowed to use QOS fast; allowed: normal":             "Invalid qos",
		"partition main has a maximum time limit of 1h: request less with --time": "Requested time limit",
		"QOS fast has a maximum time limit of 1h: request less with --time":       "Job violates",
		"partition main allows at most 2 nodes per job, not 3":                    "Node count",
		"QOS fast allows at most 2 nodes per job, not 3":                          "Job violates",
		"no jobs on Sundays": "Unspecified error",
	} {
		f := &command.Failure{Err: slurmcli.SubmissionError{Err: errors.New(text)}, Text: "rowel: " + text + "\n"}
		want = "sbatch: error: " + text + "\nsbatch: error: Batch job submission failed: " + want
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
		if TranslateFailure(strings.Fields(c.line), f); f.Text != c.want {
			t.Errorf("%s: got %q, want %q", c.line, f.Text, c.want)
		}
	}
}
