package runcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// forecastRun answers srun --test-only, which needs no command. Inside a job it also describes a new job.
func forecastRun(c *cli.Context, now time.Time, parts []*part) error {
	requests, err := newJobRequests(c, now, parts, batch.WithoutOuterJob(os.Environ()))
	if err != nil {
		return err
	}
	name := "srun"
	if argv := parts[len(parts)-1].argv; len(argv) > 0 {
		name = filepath.Base(argv[0])
	}
	job, err := holdSubmission(c, requests, name)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		if err := checkClusters(c, client, requests.Last()); err != nil {
			return err
		}
		return forecast(c, client, job)
	})
}

// forecast prints when a job would start, without submitting it.
func forecast(c *cli.Context, client *api.Client, components []core.Submission) error {
	f, err := slurmcli.ForecastJob(c.Context, client, components)
	command.WarnAll(c.App.ErrWriter, f.Notes)
	if err != nil {
		return slurmcli.SubmissionError{Err: err, TestOnly: true}
	}
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, view.ToExplanation(&f.Explanation))
	}
	_, err = fmt.Fprintf(c.App.ErrWriter, "%s: %s\n", slurmName(c), forecastSentence(&f.Explanation, f.CPUs, len(components)))
	return err
}

// forecastSentence returns a job's expected start in the format of sbatch --test-only.
func forecastSentence(e *core.Explanation, cpus uint32, components int) string {
	if e.Expected.At.IsZero() {
		return fmt.Sprintf("Job %d would be pending: %s, %s", e.Job.ID, e.Reason, e.Message)
	}
	where := core.FoldHosts(e.Expected.Nodes)
	if components == 1 {
		where = fmt.Sprintf("nodes %s in partition %s", where, cmp.Or(e.Expected.Partition, e.Job.Spec.Partition))
	}
	return fmt.Sprintf("Job %d to start at %s using %d processors on %s", e.Job.ID, notation.Time(e.Expected.At), cpus, where)
}
