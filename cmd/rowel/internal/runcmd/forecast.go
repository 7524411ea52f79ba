package runcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// forecastRun answers srun --test-only, which needs no command. Inside a job it also describes a new job.
func forecastRun(c *cli.Context, now time.Time) error {
	r := batch.New(now)
	if err := applyRunOptions(c, r, batch.WithoutOuterJob(os.Environ())); err != nil {
		return err
	}
	job, err := holdSubmission(c, r, filepath.Base(cmp.Or(c.Args().First(), "srun")))
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		if err := checkClusters(c, client, r); err != nil {
			return err
		}
		return forecast(c, client, job)
	})
}

// forecast prints when a job would start, without submitting it.
func forecast(c *cli.Context, client *api.Client, job *core.Submission) error {
	expected, notes, err := client.TestSubmission(c.Context, job)
	if err != nil {
		return slurmcli.SubmissionError{Err: err, TestOnly: true}
	}
	command.WarnAll(c.App.ErrWriter, notes)
	name := command.Name(c)
	if isStrict(c, client) {
		name = slurmName(c)
	}
	return writeForecast(c, name, &expected)
}

// writeForecast prints a job's expected start in the format of sbatch --test-only.
func writeForecast(c *cli.Context, name string, e *core.Explanation) error {
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, view.ToExplanation(e))
	}
	sentence := fmt.Sprintf("Job %d would be pending: %s, %s", e.Job.ID, e.Reason, e.Message)
	if at := e.Expected.At; !at.IsZero() {
		sentence = fmt.Sprintf("Job %d to start at %s using %d processors on nodes %s in partition %s",
			e.Job.ID, notation.Time(at), e.Nodes*e.Need.CPUs, core.FoldHosts(e.Expected.Nodes), e.Job.Spec.Partition)
	}
	_, err := fmt.Fprintf(c.App.ErrWriter, "%s: %s\n", name, sentence)
	return err
}
