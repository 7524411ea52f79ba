package sacct

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// records returns the lines to print: each job, followed by its steps. It modifies the jobs.
func (q *query) records(
	c *cli.Context, from *client.Client, jobs []*core.Job, layout *columns.Layout[view.Record], o *acctfields.Options,
) ([]view.Record, error) {
	document, jobsOnly := slurmcli.WantsDocument(c), c.Bool("allocations") || c.Bool("completion")
	if o.HasSteps = !jobsOnly || document || shows(layout, "DerivedExitCode"); o.HasSteps {
		list, err := remote.Steps(c, from, jobs, client.StepFilter{Archive: q.filter.Archive})
		if err != nil {
			return nil, err
		}
		o.Steps = list.Steps
	}
	var records []view.Record
	for _, job := range jobs {
		adapt(c, job, document)
		records = append(records, view.Record{Job: job})
		steps := view.StepRecords(job, o.Steps)
		if job.Imported() != "" {
			steps = slices.DeleteFunc(steps, func(r view.Record) bool { return !q.window.overlaps(r.Step.StartedAt, r.Step.EndedAt) })
		}
		if !jobsOnly {
			records = append(records, steps...)
		}
	}
	if !jobsOnly {
		records = slurmcli.SelectRecords(records, q.refs)
	}
	if c.Bool("truncate") {
		o.Since, records = q.window.start, q.window.truncate(records, o.Now)
	}
	return records, nil
}

func shows(layout *columns.Layout[view.Record], names ...string) bool {
	return slices.ContainsFunc(layout.Fields(), func(f *acctfields.Field) bool { return slices.Contains(names, f.Name) })
}

// adapt changes a job to what Slurm's accounting records: it has no COMPLETING state, and its text output names the
// user who cancelled a job by UID.
func adapt(c *cli.Context, j *core.Job, document bool) {
	hideCompleting(j)
	spec := *j.Spec
	j.Spec = &spec
	switch {
	case j.CancelledBy == "", document:
	case j.CancelledBy == spec.User:
		j.CancelledBy = view.Decimal(spec.UID)
	default:
		j.CancelledBy = cmp.Or(slurmfmt.UserID(j.CancelledBy), j.CancelledBy)
	}
	if c.Bool("use-local-uid") {
		if uid, err := strconv.ParseUint(slurmfmt.UserID(spec.User), 10, 32); err == nil {
			spec.UID = uint32(uid)
		}
	}
	if c.Bool("expand-patterns") {
		terms := *spec.On()
		for _, name := range []*string{&terms.Input, &spec.Output, &spec.Error} {
			*name = slurmjob.Of(j).File(*name, true)
		}
		spec.Terms = &terms
	}
}

func hideCompleting(j *core.Job) {
	if j.State == core.JobCompleting {
		j.State = core.JobRunning
	}
}

func wantsPayloads(c *cli.Context) bool { return c.Bool("batch-script") || c.Bool("env-vars") }

// writePayloads prints each job's script or environment, and NONE for one that is not stored or belongs to another user.
func writePayloads(c *cli.Context, from *client.Client, jobs []*core.Job) error {
	for _, job := range jobs {
		stored, err := from.Script(c.Context, core.JobRef{ID: job.ID}, job.SubmittedAt)
		if kind := core.KindOf(err); err != nil && kind != core.Denied && kind != core.NotFound {
			return err
		}
		title, text := "Batch Script for "+job.DisplayID(), string(stored.GetScript())
		if !c.Bool("batch-script") {
			title = "Environment used for " + job.DisplayID() + " (must be batch to display)"
			text = string(stored.GetEnvironment())
		}
		if !c.Bool("noheader") {
			fmt.Fprintf(c.App.Writer, "%s\n%s\n", title, strings.Repeat("-", 80))
		}
		if _, err := fmt.Fprintln(c.App.Writer, cmp.Or(text, "NONE")); err != nil {
			return err
		}
	}
	return nil
}
