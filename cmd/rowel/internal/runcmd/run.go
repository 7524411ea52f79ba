package runcmd

import (
	"os"
	"os/signal"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core/api"
)

// exitInterrupted is the exit code after SIGINT.
const exitInterrupted = signalBase + int(unix.SIGINT)

// Run returns the command "rowel run".
func Run(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "run",
		Aliases:   []string{"srun"},
		Category:  command.CategoryJobs,
		Usage:     "run a command as a job, with its output here",
		ArgsUsage: "[--] COMMAND [arguments]",
		Description: command.Manual(`Queues a command, shows its output as it comes, and exits as the command did. Interrupting
(Ctrl-C) cancels the job; interrupting again leaves it to itself.
With --ntasks or --nodes the command runs so many times, on all the job's nodes. Each task finds its number in
SLURM_PROCID; all read standard input, if --input says nothing else, and signals reach all. It exits with the highest of
their codes. Inside a job it starts such tasks on the nodes that the job has. MPI programs are started with mpirun.`,
			`rowel run -c4 --mem=2G -- make -j4 test
			rowel run --pty bash`,
			"N the command's own exit code; 128+signal if a signal ended it",
			"1 the job ended otherwise (TIMEOUT, CANCELLED, NODE_FAIL, ...), which is said on standard error",
			command.ExitUsage, "65 the cluster cannot accept what the job asks for", command.ExitUnavailable,
			"130 interrupted twice: the job was left to itself"),
		Flags:  remote.Flags(command.OptionFlags(batch.OnRun)...),
		Action: func(c *cli.Context) error { return runJob(c, now()) },
	}
}

func runJob(c *cli.Context, now time.Time) error {
	payload, err := CommandPayload(c, c.Args().Slice())
	if err != nil {
		return err
	}
	sender, err := Submitter()
	if err != nil {
		return err
	}
	if c.IsSet("jobid") && c.String("jobid") != os.Getenv("ROWEL_JOB_ID") {
		return runInJob(c, now, payload.Argv, sender)
	}
	r := batch.New(now)
	if insideJob() {
		r = batch.NewStep(now, sender.Environment)
	}
	if err := r.ApplyHintVariables("SLURM", os.Environ()); err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	if err := r.Apply(command.OptionSettings(c, batch.OnRun)); err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	input := r.TakeInput()
	if insideJob() {
		return runStep(c, r, input, payload.Argv, sender)
	}
	job, notes, err := r.Submission(payload, filepath.Base(payload.Argv[0]), sender)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	if err := checkInputTask(c, input, job.Spec.Tasks); err != nil {
		return err
	}
	if job.Spec.Tasks > 1 || r.Label || r.Terminal || forwardsStdin(c, input, &job.Spec) {
		if job.Spec.Output != "" || job.Spec.Error != "" {
			return command.UsageErrorf("%s: the output of several tasks comes here: use > instead of --output and --error",
				command.Name(c))
		}
		return runTasks(c, r, input, payload.Argv)
	}
	command.WarnAll(c.App.ErrWriter, notes)
	if input.File != "" {
		terms := *job.Spec.On()
		terms.Input = input.File
		job.Spec.Terms = &terms
	}
	return remote.Do(c, func(client *api.Client) error {
		interrupts := make(chan os.Signal, 2)
		signal.Notify(interrupts, unix.SIGINT, unix.SIGTERM)
		defer signal.Stop(interrupts)
		return Follow(c.Context, client, job, &Attachment{
			Stdout: c.App.Writer, Stderr: c.App.ErrWriter, Interrupts: interrupts, ReasonInterval: time.Second,
		})
	})
}
