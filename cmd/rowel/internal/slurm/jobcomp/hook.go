package jobcomp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/api/client"
)

const (
	historyWait = time.Minute // for the record of an attempt that has just ended
	historyPoll = 200 * time.Millisecond
)

// HookCommand returns the hidden command "rowel slurmctld-hook".
func HookCommand() *cli.Command {
	return &cli.Command{
		Name:      "slurmctld-hook",
		Hidden:    true,
		Usage:     "run a PrologSlurmctld or EpilogSlurmctld for the job on standard input (internal, started by the automations prolog and epilog)",
		ArgsUsage: "prolog|epilog PROGRAM...",
		Flags:     remote.Flags(),
		Action:    remote.Action(runHook),
	}
}

func runHook(c *cli.Context, from *client.Client) error {
	describe := map[string]func(context.Context, *client.Client, exported, string) ([]string, error){
		"prolog": prologVariables, "epilog": epilogVariables,
	}[c.Args().First()]
	if describe == nil || c.NArg() < 2 {
		return command.UsageErrorf("slurmctld-hook: give prolog or epilog, and then the programs")
	}
	var job exported
	if err := json.NewDecoder(c.App.Reader).Decode(&job); err != nil {
		return core.Errorf(core.Invalid, "invalid job on standard input: %w", err)
	}
	settings, err := from.SlurmSettings(c.Context)
	if err != nil {
		return err
	}
	variables, err := describe(c.Context, from, job, settings.Name())
	if err != nil || variables == nil {
		return err
	}
	var failures []error
	for _, program := range c.Args().Tail() { // as in Slurm, a failure does not stop the others
		script := exec.CommandContext(c.Context, program)
		script.Env, script.Stdout, script.Stderr = append(os.Environ(), variables...), c.App.Writer, c.App.ErrWriter
		if err := script.Run(); err != nil {
			failures = append(failures, fmt.Errorf("%s for job %d: %w", program, job.ID, err))
		}
	}
	return errors.Join(failures...)
}

// prologVariables returns nil if the attempt has ended while its run waited.
func prologVariables(ctx context.Context, from *client.Client, wanted exported, cluster string) ([]string, error) {
	jobs, err := from.Jobs(ctx, client.JobFilter{IDs: []core.JobID{wanted.ID}})
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(jobs, func(j *core.Job) bool {
		return j.ID == wanted.ID && j.Attempt == wanted.Attempt && j.State.Allocated()
	})
	if at < 0 {
		return nil, nil
	}
	return append(hook.ControllerPrologVariables(jobs[at], cluster), groupVariable(jobs[at])), nil
}

func epilogVariables(ctx context.Context, from *client.Client, wanted exported, cluster string) ([]string, error) {
	for late := time.Now().Add(historyWait); ; {
		job, err := endedAttempt(ctx, from, wanted, cluster)
		if err == nil {
			variables := hook.ControllerEpilogVariables(job.Job, cluster, job.Derived.Code, job.Derived.Signal)
			return append(variables, groupVariable(job.Job)), nil
		}
		if core.KindOf(err) != core.NotFound || time.Now().After(late) {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(historyPoll):
		}
	}
}

func groupVariable(job *core.Job) string {
	return "SLURM_JOB_GROUP=" + slurmfmt.GroupName(job.Spec.GID)
}
