package runcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core/agent/step"
)

// exitInterrupted is the exit code after SIGINT.
const exitInterrupted = signalBase + int(unix.SIGINT)

// Run returns the command "rowel run".
func Run(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "run",
		Aliases:   []string{"srun"},
		Category:  command.CategoryJobs,
		Usage:     "run a command as a job or job step and show its output",
		ArgsUsage: "[--] COMMAND [arguments] [: [options] COMMAND [arguments] ...]",
		Description: command.Manual(`Inside a job, or with --jobid, starts a job step: tasks on the job's nodes, with their own ID and
share of its CPUs, memory and GPUs. Elsewhere it first submits a job of the requested size and waits for it.
Each task finds its rank in SLURM_PROCID, and the tasks of an MPI program form one world. Their output appears here,
they read standard input unless --input says otherwise, and signals reach them all. The exit code is the highest of theirs.
Ctrl-C prints the states of the tasks, and a second one within a second kills them.
A ":" begins the next part of a heterogeneous step, which runs on other nodes: in the next component of a heterogeneous
job. The parts share one range of ranks, and one without a command gets the next one's.`,
			`rowel run -c4 --mem=2G -- make -j4 test
			rowel run --pty bash`,
			"N the command's exit code; 128+signal if a signal killed it",
			"1 output was lost, or the job ended as TIMEOUT, CANCELLED, NODE_FAIL or similar; standard error has the reason",
			command.ExitUsage, "65 the cluster rejected the request", command.ExitUnavailable,
			"130 interrupted while the job was pending"),
		Flags:  remote.Flags(command.OptionFlags(batch.OnRun)...),
		Action: func(c *cli.Context) error { return withExitVariables(runJob(c, now())) },
	}
}

func runJob(c *cli.Context, now time.Time) error {
	collectLess()
	if c.String("mpi") == batch.ListMPI || !c.IsSet("mpi") && os.Getenv("SLURM_MPI_TYPE") == batch.ListMPI {
		fmt.Fprintf(c.App.Writer, "MPI plugin types are...\n\t%s\n", strings.Join(step.MPITypes(os.Environ()), "\n\t"))
		return nil
	}
	parts, err := splitParts(c)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(parts, func(p *part) bool { return p.line.Bool("test-only") }) {
		return forecastRun(c, now, parts)
	}
	job := requestedJob(c)
	for _, p := range parts {
		job = cmp.Or(p.line.String("jobid"), job)
	}
	isNew := job == "" && !insideJob()
	if isNew {
		preloadJob()
	} else {
		preloadStep()
	}
	for _, p := range parts {
		if _, err := CommandPayload(c, p.argv); err != nil {
			return err
		}
		if err := checkDisplay(p.line); err != nil {
			return err
		}
	}
	sender, err := Submitter()
	if err != nil {
		return err
	}
	if isNew {
		return runNewJob(c, now, parts, sender)
	}
	return runInJob(c, now, job, parts, sender)
}

// requestedJob returns the job that --jobid or SLURM_JOB_ID names, if any. That variable does not count within a job of
// a Slurm cluster that runs beside Rowel.
func requestedJob(c *cli.Context) string {
	if c.IsSet("jobid") || !insideJob() && (os.Getenv("SLURM_CONF") != "" || os.Getenv("SLURM_JOB_NODELIST") != "") {
		return c.String("jobid")
	}
	return os.Getenv("SLURM_JOB_ID")
}

// applyRunOptions applies the variables and then the command line.
func applyRunOptions(c *cli.Context, r *batch.Request, environment []string) error {
	err := errors.Join(r.ApplyHintVariables("SLURM", environment), r.ApplyRunVariables(environment))
	if err == nil {
		err = r.Apply(command.OptionSettings(c, batch.OnRun))
	}
	if err != nil {
		return err
	}
	return checkTerminal(c, r)
}

// withExitVariables gives a command's own errors the exit code that SLURM_EXIT_ERROR or SLURM_EXIT_IMMEDIATE asks for.
func withExitVariables(err error) error {
	name := "SLURM_EXIT_ERROR"
	if exit, ok := errors.AsType[*command.ExitError](err); err == nil || ok && exit.Err == nil {
		return err
	} else if errors.Is(err, step.ErrBusy) {
		name = "SLURM_EXIT_IMMEDIATE"
	}
	if code, _ := strconv.ParseUint(os.Getenv(name), 10, 8); code != 0 {
		return &command.ExitError{Code: int(code), Err: err}
	}
	return err
}

// runNewJob submits a job for the command, and runs it as that job's step.
func runNewJob(c *cli.Context, now time.Time, parts []*part, sender batch.Submitter) error {
	requests, err := newJobRequests(c, now, parts, sender.Environment)
	if err != nil {
		return err
	}
	return runInNewJob(c, requests, parts, sender)
}
