package slurmcmd

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxSacct bounds how many jobs one call prints.
const maxSacct = 100_000

// Sacct returns the command "rowel sacct".
func Sacct(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "sacct",
		Category: command.CategorySlurm,
		Usage:    "list jobs of the past and present as Slurm does",
		Description: command.Manual(`Lists jobs with sacct's options, columns and formats, oldest first: yours of today, root's and with -a everybody's, or
those that -j names. A job with steps is followed by a line for its batch script and one for each step; its own line
includes what they used. docs/slurm.md lists the columns.`,
			`rowel sacct -j 7 --format=jobid,state%20,elapsed,nodelist
			rowel sacct -S now-2days -s FAILED -n -P -o jobid,exitcode`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(append(jobflag.HistoryFlags(), jobflag.FormatFlags()...),
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j"}, Usage: "`LIST` only these jobs or steps, such as 7,8.0,9.batch"},
			&cli.StringSliceFlag{Name: "user", Aliases: []string{"u", "uid"}, Usage: "`NAMES` only jobs of these users"},
			&cli.BoolFlag{Name: "allusers", Aliases: []string{"a"}, Usage: "jobs of all users"},
			&cli.StringSliceFlag{Name: "state", Aliases: []string{"s"}, Usage: "`STATES` only jobs in these states"},
			&cli.StringFlag{Name: "starttime", Aliases: []string{"S"}, Usage: "`TIME` only jobs that ended, or still ran, at or after it; default: today"},
			&cli.StringFlag{Name: "endtime", Aliases: []string{"E"}, Usage: "`TIME` only jobs that started before it"},
			&cli.BoolFlag{Name: "brief", Aliases: []string{"b"}, Usage: "number, state and exit code alone"},
			&cli.BoolFlag{Name: "allocations", Aliases: []string{"X"}, Usage: "one line for each job, without its steps"},
			&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
			&cli.BoolFlag{Name: "helpformat", Aliases: []string{"e"}, Usage: "print what --format knows"},
		)...),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return sacct(c, now()) },
	}
}

func sacct(c *cli.Context, now time.Time) error {
	if c.Bool("helpformat") {
		for _, field := range view.AccountingFields(now) {
			fmt.Fprintln(c.App.Writer, field.Name)
		}
		return nil
	}
	format := cmp.Or(c.String("format"), os.Getenv("SACCT_FORMAT"), view.AccountingFormat)
	if c.Bool("brief") {
		format = view.BriefAccountingFormat
	}
	layout, err := columns.ParseNames(view.AccountingFields(now), format, "%")
	if err != nil {
		return command.UsageErrorf("%s: --format: %w", command.Name(c), err)
	}
	named, err := jobflag.ParseStepRefs(c.StringSlice("jobs"))
	if err != nil {
		return err
	}
	refs := jobflag.JobsOf(named)
	filter, err := sacctFilter(c, refs, now)
	if err != nil {
		return err
	}
	return remote.Do(c, func(from *api.Client) error {
		jobs, truncated, err := from.History(c.Context, filter)
		if err != nil {
			return err
		}
		if truncated {
			command.Warn(c.App.ErrWriter,
				fmt.Sprintf("there are more than %d jobs: narrow the list with --starttime", maxSacct))
		}
		jobs = slices.DeleteFunc(jobs, func(j *core.Job) bool {
			return len(refs) > 0 && !slices.ContainsFunc(refs, func(ref core.JobRef) bool { return slurmcli.RefersTo(ref, j) })
		})
		slices.Reverse(jobs)
		if c.Bool("allocations") {
			return jobflag.WriteRecords(c, layout, view.JobRecords(jobs))
		}
		steps, err := remote.Steps(c, from, jobs, client.StepFilter{Archive: filter.Archive})
		if err != nil {
			return err
		}
		return jobflag.WriteRecords(c, layout, sacctRecords(jobs, steps, named, showsID(layout)))
	})
}

// showsID reports whether a format tells the line of a job from those of its steps.
func showsID(layout *columns.Layout[view.Record]) bool {
	return slices.ContainsFunc(layout.Fields(), func(f *columns.Field[view.Record]) bool {
		return f.Name == "JobID" || f.Name == "JobIDRaw"
	})
}

// sacctRecords returns each job followed by its steps, as far as refs name them. Outside strict mode, and unless a step
// is named, a job stays one line if it has no steps or the format has no ID.
func sacctRecords(jobs []*core.Job, list client.StepList, refs []jobflag.StepRef, withID bool) []view.Record {
	var records []view.Record
	for _, job := range jobs {
		steps := view.StepRecords(job, list.Steps)
		onlyScript := len(steps) == 1 && steps[0].Step.ID == core.BatchStep
		if (onlyScript || !withID) && len(steps) > 0 && !list.Strict && !slices.ContainsFunc(refs, func(ref jobflag.StepRef) bool {
			return ref.Step != nil && slices.ContainsFunc(steps, func(r view.Record) bool { return slurmcli.NamesRecord(ref, r) })
		}) {
			steps = nil
		}
		records = append(append(records, view.Record{Job: job}), steps...)
	}
	return slurmcli.SelectRecords(records, refs)
}

// sacctFilter builds the history filter. The default is today's jobs of the caller, or of all users for root.
func sacctFilter(c *cli.Context, refs []core.JobRef, now time.Time) (api.HistoryFilter, error) {
	filter := api.HistoryFilter{Users: c.StringSlice("user"), Limit: maxSacct}
	for _, ref := range refs {
		filter.IDs = append(filter.IDs, ref.ID)
	}
	if len(refs)+len(filter.Users) == 0 && !c.Bool("allusers") && os.Getuid() != 0 {
		filter.Users = []string{jobflag.UserName()}
	}
	var err error
	if filter.States, err = jobflag.ParseStates(c.StringSlice("state")); err != nil {
		return filter, err
	}
	from := ""
	if len(refs) == 0 {
		from = "today"
	}
	if filter.Since, filter.Until, err = jobflag.TimeRange(c, from, now); err != nil {
		return filter, err
	}
	return filter, jobflag.ApplyHistoryFlags(c, &filter)
}
