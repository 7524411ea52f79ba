package slurmcmd

import (
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// exitBadOption is how Slurm's sbatch, srun and salloc exit after an invalid option.
const exitBadOption = 255

// StrictFailure gives Slurm's exit code and wording to a failed command that has one of Slurm's names, if the cluster is
// in strict mode. If no controller answers, it adds Slurm's line for that in either mode.
func StrictFailure(words []string, f *command.Failure) {
	if len(words) == 0 || !slices.Contains(slurmNames, words[0]) {
		return
	}
	if f.Code == core.ExitUnavailable {
		f.Text = outageText(words, f.Err) + f.Text // batchspawner looks only at the start
		return
	}
	code, text := strictExitCode(words[0], f), strictText(words, f)
	if (code != f.Code || text != f.Text) && isStrict(words) {
		f.Code, f.Text = code, text
	}
}

func strictExitCode(name string, f *command.Failure) int {
	switch exit, explicit := errors.AsType[*command.ExitError](f.Err); {
	case f.Code < core.ExitUsage, explicit && (exit.Err == nil || exit.Code != core.ExitUsage): // a job's, or the user's
		return f.Code
	case f.Code == core.ExitUsage && slices.Contains([]string{"sbatch", "srun", "salloc"}, name):
		return exitBadOption
	}
	return core.ExitFailure
}

// isStrict asks the cluster of a command line, which may be one that could not be parsed.
func isStrict(words []string) (strict bool) {
	line := []string{"query", "--patience=1s"}
	if i := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word+"=", "--address=") }); i >= 0 {
		if line = append(line, words[i]); words[i] == "--address" && i+1 < len(words) {
			line = append(line, words[i+1])
		}
	}
	query := &cli.Command{
		Name:  "query",
		Flags: remote.Flags(),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			settings, err := client.SlurmSettings(c.Context)
			strict = settings.Strict
			return err
		}),
	}
	return command.Execute(command.NewApp("", nil, []*cli.Command{query}), line) == nil && strict
}
