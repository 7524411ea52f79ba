package runcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	var (
		last  core.Explanation // of the component that starts last
		nodes []string
		cpus  uint32
	)
	for i, component := range components {
		component.Payload = components[0].Payload
		e, notes, err := forecastComponent(c, client, component, nodes)
		if err != nil {
			return slurmcli.SubmissionError{Err: batch.Blame(err, i, len(components)), TestOnly: true}
		}
		if slices.ContainsFunc(e.Expected.Nodes, func(node string) bool { return slices.Contains(nodes, node) }) {
			notes = append(notes, fmt.Sprintf("warning: the forecast gives component %d a node of an earlier one: "+
				"the job may start later, or never", i))
		}
		command.WarnAll(c.App.ErrWriter, notes)
		nodes, cpus = append(nodes, e.Expected.Nodes...), cpus+e.Nodes*e.Need.CPUs
		if i == 0 || !last.Expected.At.IsZero() && (e.Expected.At.IsZero() || e.Expected.At.After(last.Expected.At)) {
			last = e
		}
	}
	if len(components) > 1 {
		last.Expected.Nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	}
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, view.ToExplanation(&last))
	}
	name := command.Name(c)
	if isStrict(c, client) {
		name = slurmName(c)
	}
	_, err := fmt.Fprintf(c.App.ErrWriter, "%s: %s\n", name, forecastSentence(&last, cpus, len(components)))
	return err
}

// forecastComponent tests a component as a job of its own, without the nodes of the earlier ones if it can start so.
func forecastComponent(c *cli.Context, client *api.Client, job core.Submission, taken []string) (core.Explanation, []string, error) {
	if job.Spec.On().HetSize == 0 {
		return client.TestSubmission(c.Context, &job)
	}
	terms := *job.Spec.Terms
	terms.HetOffset, terms.HetSize, job.Spec.Terms = 0, 0, &terms
	if exclude := terms.Exclude; len(taken) > 0 {
		terms.Exclude = strings.TrimPrefix(exclude+","+core.FoldHosts(taken), ",")
		if e, notes, err := client.TestSubmission(c.Context, &job); err == nil && !e.Expected.At.IsZero() {
			return e, notes, nil
		}
		terms.Exclude = exclude
	}
	return client.TestSubmission(c.Context, &job)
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
