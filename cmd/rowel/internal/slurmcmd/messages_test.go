package slurmcmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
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
		if got := strictText([]string{"sbatch"}, f); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
