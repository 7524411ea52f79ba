package slurmcmd

import (
	"errors"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
)

// exitBadOption is how Slurm's sbatch, srun and salloc exit after an invalid option.
const exitBadOption = 255

// TranslateFailure gives Slurm's exit code and wording to a failed command that has one of Slurm's names. If no controller
// answers, it only adds Slurm's line for that.
func TranslateFailure(words []string, f *command.Failure) {
	if len(words) == 0 || !slices.Contains(slurmNames, words[0]) {
		return
	}
	if f.Code == core.ExitUnavailable {
		f.Text = outageText(words, f.Err) + f.Text // batchspawner looks only at the start
		return
	}
	f.Code, f.Text = slurmExitCode(words[0], f), slurmText(words, f)
}

func slurmExitCode(name string, f *command.Failure) int {
	switch exit, explicit := errors.AsType[*command.ExitError](f.Err); {
	case f.Code < core.ExitUsage, explicit && (exit.Err == nil || exit.Code != core.ExitUsage): // a job's, or the user's
		return f.Code
	case f.Code == core.ExitUsage && slices.Contains([]string{"sbatch", "srun", "salloc"}, name):
		return exitBadOption
	}
	return core.ExitFailure
}
