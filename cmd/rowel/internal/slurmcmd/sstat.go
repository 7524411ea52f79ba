package slurmcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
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
)

const sstatFormat = "jobid,maxrss,maxrssnode,maxrsstask,averss,avecpu,ntasks"

// Sstat returns the command "rowel sstat".
func Sstat() *cli.Command {
	return &cli.Command{
		Name:      "sstat",
		Category:  command.CategorySlurm,
		Usage:     "show the CPU and memory usage of running steps",
		ArgsUsage: "[JOB[.STEP]...]",
		Description: command.Manual(`Shows what the tasks of running steps have used so far. A job without a step stands for
its lowest running step, or for its batch script if it has none. A step that is not running gives a warning.`,
			`rowel sstat -a -j 7
			rowel sstat -n -P -o jobid,maxrss,avecpu 7.batch`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j"}, Usage: "`LIST` of jobs or steps, such as 7,8.0,9.batch"},
			&cli.BoolFlag{Name: "allsteps", Aliases: []string{"a"}, Usage: "show all running steps of each job"},
			&cli.StringFlag{
				Name: "format", Aliases: []string{"o", "fields"}, Usage: "`LIST` of columns, such as jobid,maxrss%20",
			},
			&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
			&cli.BoolFlag{Name: "parsable", Aliases: []string{"p"}, Usage: "end each value with |"},
			&cli.BoolFlag{Name: "parsable2", Aliases: []string{"P"}, Usage: "separate values with |"},
			&cli.BoolFlag{Name: "noconvert", Usage: "print memory in KiB (the default)"},
			&cli.BoolFlag{Name: "helpformat", Aliases: []string{"e"}, Usage: "list the columns of --format"},
		),
		Action: sstat,
	}
}

func sstat(c *cli.Context) error {
	if c.Bool("helpformat") {
		for _, field := range sstatFields() {
			fmt.Fprintln(c.App.Writer, field.Name)
		}
		return nil
	}
	layout, err := columns.ParseNames(sstatFields(), cmp.Or(c.String("format"), sstatFormat), "%")
	if err != nil {
		return command.UsageErrorf("%s: --format: %w", command.Name(c), err)
	}
	refs, err := jobflag.ParseStepRefs(append(c.StringSlice("jobs"), c.Args().Slice()...))
	if err != nil {
		return err
	}
	if len(refs) == 0 {
		return command.UsageErrorf("%s: no job specified: name one with --jobs, such as 7 or 7.0", command.Name(c))
	}
	return remote.Do(c, func(client *api.Client) error {
		running, err := slurmcli.NamedSteps(c, client, refs, true)
		if err != nil {
			return err
		}
		slices.SortFunc(running, func(a, b view.Record) int { return a.Step.Compare(b.Step.StepKey) })
		var records []view.Record
		for _, ref := range refs {
			named := slurmcli.SelectRecords(slices.Clone(running), []jobflag.StepRef{ref})
			if len(named) == 0 {
				command.Warn(c.App.ErrWriter, fmt.Sprintf("no running step matches %s: sacct lists finished steps", ref))
			}
			if !c.Bool("allsteps") {
				named = slices.CompactFunc(named, func(a, b view.Record) bool { return a.Job == b.Job })
			}
			records = append(records, batchFirst(named)...)
		}
		return jobflag.WriteRecords(c, layout, records)
	})
}

func batchFirst(records []view.Record) []view.Record {
	rank := func(r view.Record) int64 {
		if r.Step.ID == core.BatchStep {
			return -1
		}
		return int64(r.Step.ID)
	}
	slices.SortFunc(records, func(a, b view.Record) int {
		return cmp.Or(cmp.Compare(a.Job.ID, b.Job.ID), cmp.Compare(rank(a), rank(b)))
	})
	return records
}

// sstatFields returns the output fields of sstat. As in Slurm, JobID is the raw ID also for array elements.
func sstatFields() []columns.Field[view.Record] {
	var fields []columns.Field[view.Record]
	for _, f := range view.AccountingFields(time.Time{}) {
		switch f.Name {
		case "JobIDRaw":
			f.Name, f.Title = "JobID", "JobID"
		case "NodeList":
			f.Name, f.Title, f.Width = "Nodelist", "Nodelist", 20
		default:
			if !slices.Contains(strings.Fields("MaxRSS NTasks TotalCPU UserCPU SystemCPU"), f.Name) {
				continue
			}
		}
		fields = append(fields, f)
	}
	return append(fields, view.StepUsageFields()...)
}
