// Package jobcomp runs the programs that slurmctld runs for a job, with Slurm's variables: jobcomp/script for the
// automation export, and PrologSlurmctld and EpilogSlurmctld for the automations prolog and epilog.
package jobcomp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const (
	noArrayTask = 0xfffffffe       // Slurm's ARRAYTASKID of other jobs
	historyLag  = 10 * time.Minute // a job that is still missing from the history after it has been pruned
)

// exported is the part of an automation's JSON that names an attempt.
type exported struct {
	ID      core.JobID `json:"id"`
	Attempt uint32     `json:"attempt"`
	End     int64      `json:"end"` // Unix milliseconds
}

// Command returns the hidden command "rowel jobcomp".
func Command() *cli.Command {
	return &cli.Command{
		Name:      "jobcomp",
		Hidden:    true,
		Usage:     "run a jobcomp/script program for each job on standard input (internal, started by the automation export)",
		ArgsUsage: "SCRIPT",
		Flags:     remote.Flags(),
		Before:    command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, from *client.Client) error {
			for input := json.NewDecoder(c.App.Reader); ; {
				var job exported
				if err := input.Decode(&job); errors.Is(err, io.EOF) {
					return nil
				} else if err != nil {
					return core.Errorf(core.Invalid, "invalid job on standard input: %w", err)
				}
				if err := run(c, from, job); err != nil {
					return err
				}
			}
		}),
	}
}

// run ignores the script's exit status, as Slurm does: export would repeat a failure for ever.
func run(c *cli.Context, from *client.Client, wanted exported) error {
	settings, err := from.SlurmSettings(c.Context)
	if err != nil {
		return err
	}
	job, err := endedAttempt(c.Context, from, wanted, settings.Name())
	if core.KindOf(err) == core.NotFound && time.Since(time.UnixMilli(wanted.End)) >= historyLag {
		command.Warn(c.App.ErrWriter, err.Error())
		return nil
	} else if err != nil {
		return err
	}
	script := exec.CommandContext(c.Context, c.Args().First())
	script.Env, script.Stdout, script.Stderr = append(os.Environ(), variables(job)...), c.App.Writer, c.App.ErrWriter
	err = script.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		return nil
	}
	return err
}

// endedAttempt returns the history's record of an attempt, or a NotFound error.
func endedAttempt(ctx context.Context, from *client.Client, wanted exported, cluster string) (*slurmjob.Job, error) {
	records, _, err := from.History(ctx, client.HistoryFilter{IDs: []core.JobID{wanted.ID}, Attempts: true})
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(records, func(j *core.Job) bool { return j.ID == wanted.ID && j.Attempt == wanted.Attempt && !j.EndedAt.IsZero() })
	if at < 0 {
		return nil, core.Errorf(core.NotFound, "job %d not found in the history", wanted.ID)
	}
	jobs := slurmjob.Wrap(records[at:at+1], cluster)
	return jobs[0], slurmjob.LoadDerived(ctx, from, jobs)
}

func variables(j *slurmjob.Job) (list []string) {
	spec, on := j.Spec, j.Spec.On()
	start, task, batch := cmp.Or(j.StartedAt, j.EndedAt), uint32(noArrayTask), "no"
	if j.ArrayID != 0 {
		task = j.ArrayIndex
	}
	if j.Batch() {
		batch = "yes"
	}
	values := map[string]any{
		"JOBID": j.ID, "ARRAYJOBID": uint64(j.ArrayID), "ARRAYTASKID": task, "JOBNAME": spec.Name, "JOBSTATE": j.State,
		"EXITCODE": j.Exit(), "DERIVED_EC": j.Derived, "STATEREASONPREV": "None", "BATCH": batch, "DB_FLAGS": acctfields.Flags(j.Job),
		"UID": spec.UID, "GID": spec.GID, "USERNAME": spec.User, "GROUPNAME": slurmfmt.GroupName(spec.GID),
		"CLUSTER": j.Cluster, "ACCOUNT": spec.Account, "QOS": spec.QOS, "PARTITION": spec.Partition, "RESERVATION": on.Reservation,
		"SUBMIT": j.SubmittedAt.Unix(), "ELIGIBLE": max(j.Eligible().Unix(), 0), "START": start.Unix(), "END": j.EndedAt.Unix(),
		"PROCS": j.TRES().CPUs, "NODES": j.NodeList(), "NODECNT": j.NodeCount(), "LIMIT": notation.TimeLimit(spec.TimeLimit),
		"CONSTRAINTS": on.Constraint, "DEPENDENCY": on.DependencyText(), "WORK_DIR": spec.WorkDir,
	}
	if j.HetLeader() != 0 {
		for _, kind := range []string{"HET", "PACK"} {
			values[kind+"JOBID"], values[kind+"JOBOFFSET"] = j.HetLeader(), on.HetOffset
		}
	}
	for name, file := range map[string]string{"STDIN": j.Input(), "STDOUT": spec.Output, "STDERR": spec.Error} {
		if file != "" && !filepath.IsAbs(file) {
			file = filepath.Join(spec.WorkDir, file)
		}
		if j.Batch() && file != "" {
			values[name] = file
		}
	}
	for name, value := range values {
		list = append(list, fmt.Sprintf("%s=%v", name, value))
	}
	return list
}
