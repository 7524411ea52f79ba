package runcmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

// maxScriptBytes bounds a batch script.
const maxScriptBytes = 4 << 20

// submitOutput is the JSON output of submit.
type submitOutput struct {
	JobID     core.JobID `json:"job_id"`    // ID of the job
	Duplicate bool       `json:"duplicate"` // the request was a retry of an accepted submission
	Notes     []string   `json:"notes"`     // messages from admission rules
}

// Submit returns the command "rowel submit".
func Submit(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "submit",
		Aliases:  []string{"sbatch"},
		Category: command.CategoryJobs,
		Usage:    "submit a batch script or a command",
		UsageText: strings.Join([]string{
			"rowel submit [options] SCRIPT [arguments]",
			"rowel submit [options] -- COMMAND [arguments]",
			"rowel submit [options] --wrap 'SHELL LINE'",
			"rowel submit [options] < SCRIPT",
			"rowel submit [options] : [options] ... SCRIPT [arguments]",
		}, "\n"),
		ArgsUsage: "[SCRIPT | -- COMMAND] [arguments]",
		Description: command.Manual(`Queues a job and prints its ID. Its output goes to the file slurm-ID.out, or for an array
to slurm-ID_INDEX.out, and "rowel logs ID" prints it.

MAIN OPTIONS
  -t, --time TIME              time limit, such as 30m, 2h or 1-12:00:00
  -c, --cpus-per-task N        CPUs (default: 1)
      --mem SIZE               memory, such as 512M or 4GiB
  -G, --gpus N                 GPUs
  -N, --nodes N                machines, for programs such as MPI's (default: 1)
  -p, --partition NAME         group of machines; "rowel partition show" lists them
  -J, --job-name NAME          name in "rowel queue"
  -o, --output FILE            output file
  -a, --array 0-9              one job for each index, in SLURM_ARRAY_TASK_ID

A script can give all options in #SBATCH lines before its first command; the command line overrides them.
A ":" between options, or a line "#SBATCH hetjob",
begins the next component of a heterogeneous job.
Unsupported options are refused. Tuning hints without effect, and requests that no node can satisfy, give a
warning.`,
			`rowel submit --time=10 --mem=2G train.sh fold-1
			rowel submit -n4 -- make -j4
			rowel submit --array=0-99%10 --wrap 'echo $SLURM_ARRAY_TASK_ID'`,
			"0 the job is durably queued; with --wait, it succeeded", command.ExitRefused,
			command.ExitUsage,
			"65 the script is unreadable or invalid, or the request can never be satisfied", command.ExitUnavailable,
			"N with --wait: the job's exit code, or an array's highest; 128+signal if a signal killed it"),
		Flags:  remote.Flags(append(command.OptionFlags(batch.OnSubmit), command.JSONFlag())...),
		Action: func(c *cli.Context) error { return withExitVariables(submit(c, now())) },
	}
}

func submit(c *cli.Context, now time.Time) error {
	jobs, requests, err := batchSubmission(c, now)
	if err != nil {
		return err
	}
	r := requests.Last()
	return remote.Do(c, func(client *api.Client) error {
		if r.ForOther && client.Remote() {
			return command.UsageErrorf("%s: --uid and --gid require the Unix socket of a controller on this machine",
				command.Name(c))
		}
		if err := checkClusters(c, client, r); err != nil {
			return err
		}
		if r.TestOnly {
			return forecast(c, client, jobs)
		}
		submitted, err := submitJob(c, client, jobs)
		if err != nil {
			return err
		}
		id := submitted.Jobs[0]
		command.WarnAll(c.App.ErrWriter, submitted.Notes)
		var short, long string // what follows the ID
		if r.Clusters != "" {
			if settings, err := client.SlurmSettings(c.Context); err == nil { // the job is queued, so its ID must be printed
				short, long = ";"+settings.Name(), " on cluster "+settings.Name()
			}
		}
		switch {
		case c.Bool("json"):
			err = view.WriteJSON(c.App.Writer,
				submitOutput{JobID: id, Duplicate: submitted.Duplicate, Notes: append([]string{}, submitted.Notes...)})
		case r.Parsable:
			_, err = fmt.Fprintf(c.App.Writer, "%d%s\n", id, short)
		case r.Quiet:
		default:
			_, err = fmt.Fprintf(c.App.Writer, "Submitted batch job %d%s\n", id, long)
		}
		if err != nil || !r.Wait {
			return err
		}
		ended, err := client.Wait(c.Context, core.JobRef{ID: id})
		if err != nil {
			return err
		}
		return exitWithJobs(ended, c.App.ErrWriter)
	})
}

// submitJob submits the components of one job.
func submitJob(c *cli.Context, client *api.Client, components []core.Submission) (api.Submitted, error) {
	submitted, err := client.Submit(c.Context, api.NewRequestKey(), components)
	if len(components) > 1 && core.CodeOf(err) == "payload_missing" { // see core.JoinComponents
		err = core.Errorf(core.Invalid, "the controllers are too old for heterogeneous jobs: upgrade them")
	}
	if err != nil {
		return submitted, slurmcli.SubmissionError{Err: err}
	}
	return submitted, nil
}

// batchSubmission builds a job's components from the script, environment and flags, and prints any warnings.
func batchSubmission(c *cli.Context, now time.Time) ([]core.Submission, batch.Components, error) {
	lines, err := command.Components(c)
	if err != nil {
		return nil, nil, err
	}
	args := lines[len(lines)-1].Args().Slice()
	payload, name, err := batchPayload(c, args)
	if err != nil {
		return nil, nil, err
	}
	label := scriptLabel(c, args)
	directives, err := scriptDirectives(c, &payload)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", label, err)
	}
	requests, err := batchRequests(lines, directives, label, now)
	if err != nil {
		return nil, nil, err
	}
	sender, err := Submitter()
	if err != nil {
		return nil, nil, err
	}
	if warning := requests.Last().ForeignDirectives(payload.Script); warning != "" {
		requests[0].Warn(label + ": " + warning)
	}
	if len(payload.Script) > 0 && len(args) > 0 && args[0] != "-" {
		path, _ := filepath.Abs(args[0]) // Submitter has found the working directory
		for _, r := range requests {
			r.Command = path
		}
	}
	if len(args) > 0 {
		requests[0].Line.Parts[len(lines)-1].Operands = append([]string{cmp.Or(requests[0].Command, args[0])}, args[1:]...)
	}
	jobs, notes, err := requests.Submissions(payload, name, sender)
	switch {
	case err != nil && len(slices.Concat(directives...)) == 0:
		return nil, nil, command.UsageErrorf("%s: %w", command.Name(c), err)
	case err != nil:
		return nil, nil, err
	}
	for i := range jobs {
		slurmcli.SetDefaultOutput(&jobs[i].Spec)
	}
	command.WarnAll(c.App.ErrWriter, notes)
	return jobs, requests, nil
}

// scriptDirectives returns the script's #SBATCH directives, if any, by component.
func scriptDirectives(c *cli.Context, payload *core.Payload) ([][]batch.Setting, error) {
	if len(payload.Script) == 0 {
		return nil, nil
	}
	if err := payload.Validate(); err != nil {
		return nil, err
	}
	return command.Site(c).ComponentDirectives(payload.Script)
}

// batchRequests applies to each component its directives, the SBATCH_ variables and its part of the command line.
func batchRequests(lines []*cli.Context, directives [][]batch.Setting, label string, now time.Time) (batch.Components, error) {
	var requests batch.Components
	name, size := command.Name(lines[0]), max(len(lines), len(directives))
	for i := range size {
		r := withHostFunctions(lines[0], batch.New(now))
		if err := requests.Add(r); err != nil {
			return nil, command.UsageErrorf("%s: %w", name, err)
		}
		if i < len(directives) {
			if err := r.Apply(directives[i]); err != nil {
				return nil, fmt.Errorf("%s: %w", label, command.AsInvalid(batch.Blame(err, i, size)))
			}
		}
		variables, err := batch.Variables(os.Environ())
		if err == nil {
			err = cmp.Or(r.Apply(variables), r.ApplyHintVariables("SBATCH", os.Environ()))
		}
		// As in Slurm, the last part of the command line also applies to the script's further components.
		flags := command.OptionSettings(lines[min(i, len(lines)-1)], batch.OnSubmit)
		if err == nil {
			err = r.Apply(flags)
		}
		if i < len(lines) {
			requests[0].Line.Add("sbatch", append(variables, flags...), nil)
		}
		if err != nil {
			return nil, command.UsageErrorf("%s: %w", name, batch.Blame(err, i, size))
		}
		for _, line := range r.Defined(strings.Trim(os.Getenv("SBATCH_DEBUG"), "0") != "") {
			fmt.Fprintf(lines[0].App.ErrWriter, "%s: %s\n", slurmName(lines[0]), line)
		}
	}
	return requests, nil
}

// batchPayload returns the payload and default job name for a script file, standard input, a command or --wrap.
func batchPayload(c *cli.Context, args []string) (core.Payload, string, error) {
	switch {
	case c.IsSet("wrap") && len(args) > 0:
		return core.Payload{}, "",
			command.UsageErrorf("%s: --wrap and a script are mutually exclusive: give one of them", command.Name(c))
	case c.IsSet("wrap"):
		return core.Payload{Script: []byte("#!/bin/sh\n# made by rowel submit --wrap\n\n" + c.String("wrap") + "\n")},
			"wrap", nil
	case len(args) > 0 && args[0] == "--":
		payload, err := CommandPayload(c, args[1:])
		if err != nil {
			return core.Payload{}, "", err
		}
		return payload, filepath.Base(payload.Argv[0]), nil
	case len(args) == 0 || args[0] == "-":
		if view.IsTerminal(c.App.Reader) {
			return core.Payload{}, "",
				command.UsageErrorf("%s: give a script, -- and a command, --wrap, or a script on standard input", command.Name(c))
		}
		script, err := readScript(c.App.Reader, "standard input")
		return core.Payload{Script: script, Argv: args[min(1, len(args)):]}, "sbatch", err
	}
	if err := checkUTF8(c, args); err != nil {
		return core.Payload{}, "", err
	}
	file, err := os.Open(args[0])
	if _, notInPath := exec.LookPath(args[0]); err != nil && notInPath == nil {
		return core.Payload{}, "", core.Errorf(core.Invalid, `read script: %w; to submit a command, put "--" before it`, err)
	} else if err != nil {
		return core.Payload{}, "", core.Errorf(core.Invalid, "read script: %w", err)
	}
	defer file.Close()
	script, err := readScript(file, args[0])
	return core.Payload{Script: script, Argv: args[1:]}, filepath.Base(args[0]), err
}

// CommandPayload returns the payload that runs argv without a shell.
func CommandPayload(c *cli.Context, argv []string) (core.Payload, error) {
	if len(argv) == 0 || argv[0] == "" {
		return core.Payload{},
			command.UsageErrorf(`%s: missing command. Type "rowel %[1]s --help" for an example`, command.Name(c))
	}
	return core.Payload{Argv: argv}, checkUTF8(c, argv)
}

// checkUTF8 rejects arguments that are not UTF-8, which protobuf strings require.
func checkUTF8(c *cli.Context, args []string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return command.UsageErrorf("%s: argument %.80q is not valid UTF-8", command.Name(c), arg)
		}
	}
	return nil
}

func readScript(from io.Reader, name string) ([]byte, error) {
	script, err := io.ReadAll(io.LimitReader(from, maxScriptBytes+1))
	switch {
	case err != nil:
		return nil, core.Errorf(core.Invalid, "read script: %w", err)
	case len(script) == 0:
		return nil, core.Errorf(core.Invalid, "%s: the script is empty", name)
	case len(script) > maxScriptBytes:
		return nil,
			core.Errorf(core.Invalid, "%s: the script is larger than %d MiB: keep data in separate files", name, maxScriptBytes>>20)
	}
	if problem := inputfile.CheckStart(script); problem != nil {
		return nil, core.Errorf(core.Invalid, "%s: %w", name, problem)
	}
	return script, nil
}

// scriptLabel names the script in errors.
func scriptLabel(c *cli.Context, args []string) string {
	switch {
	case c.IsSet("wrap"):
		return "--wrap"
	case len(args) == 0 || args[0] == "-":
		return "standard input"
	}
	return args[0]
}
