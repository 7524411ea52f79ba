// Package sacct implements Slurm's sacct on the job history.
package sacct

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxJobs bounds the unfinished jobs of one call, and all jobs of a Selection.
const maxJobs = 100_000

// The fields that --brief and --long add.
const (
	briefFormat = "jobid,state,exitcode"
	longFormat  = `jobid,jobidraw,jobname,partition,maxvmsize,maxvmsizenode,maxvmsizetask,avevmsize,maxrss,maxrssnode,
		maxrsstask,averss,maxpages,maxpagesnode,maxpagestask,avepages,mincpu,mincpunode,mincputask,avecpu,ntasks,
		alloccpus,elapsed,state,exitcode,avecpufreq,reqcpufreqmin,reqcpufreqmax,reqcpufreqgov,reqmem,consumedenergy,
		maxdiskread,maxdiskreadnode,maxdiskreadtask,avediskread,maxdiskwrite,maxdiskwritenode,maxdiskwritetask,
		avediskwrite,reqtres,alloctres,tresusageinave,tresusageinmax,tresusageinmaxnode,tresusageinmaxtask,
		tresusageinmin,tresusageinminnode,tresusageinmintask,tresusageintot,tresusageoutmax,tresusageoutmaxnode,
		tresusageoutmaxtask,tresusageoutave,tresusageouttot`
)

// Command returns the command "rowel sacct".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "sacct",
		Category: command.CategorySlurm,
		Usage:    "list current and finished jobs with their usage, as Slurm does",
		Description: command.Manual(`Lists jobs in order of submission, each followed by its batch script and steps.
The default is your jobs since midnight, or all users' jobs for root. A job's line includes the usage of its steps.`,
			`rowel sacct -j 7 --format=jobid,state%20,elapsed,nodelist
			rowel sacct -S now-2days -s FAILED -n -P -o jobid,exitcode`,
			command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(
			selectionFlags(), conditionFlags(), outputFlags(), slurmcli.DocumentFlags(), slurmcli.ClusterFlags(),
		)...),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return run(c, now()) },
	}
}

func outputFlags() []cli.Flag {
	return append(slurmcli.ReportFlags(),
		&cli.StringFlag{Name: "delimiter", Value: "|", Usage: "`TEXT` column separator for --parsable and --parsable2 (default: |)"},
		&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
		&cli.StringSliceFlag{
			Name: "format", Aliases: []string{"o", "fields"},
			Usage: "`LIST` comma-separated fields, such as jobid,state%20 or ALL (default: SACCT_FORMAT, or Slurm's fields)",
		},
		&cli.BoolFlag{Name: "brief", Aliases: []string{"b"}, Usage: "print the ID, state and exit code"},
		&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "print all usage fields"},
		&cli.BoolFlag{Name: "helpformat", Aliases: []string{"e"}, Usage: "list the fields of --format"},
		&cli.BoolFlag{Name: "helpstate", Usage: "list the states of --state"},
		&cli.BoolFlag{Name: "allocations", Aliases: []string{"X"}, Usage: "print jobs without their steps"},
		&cli.BoolFlag{Name: "array", Usage: "print a line for each pending array element"},
		&cli.BoolFlag{Name: "truncate", Aliases: []string{"T"}, Usage: "limit Start, End and Elapsed to the time window"},
		&cli.StringFlag{Name: "units", Usage: "`UNIT` print memory in K, M, G, T or P (default: chosen for each value)"},
		&cli.BoolFlag{Name: "noconvert", Usage: "print allocated memory in MiB and used memory in bytes"},
		&cli.BoolFlag{Name: "expand-patterns", Usage: "replace the filename patterns in StdIn, StdOut and StdErr"},
		&cli.BoolFlag{Name: "use-local-uid", Usage: "print the UID that the user's name has on this machine"},
		&cli.BoolFlag{Name: "batch-script", Aliases: []string{"B"}, Usage: "print the scripts of --jobs; of finished ones if they failed, or with jobs.store_scripts"},
		&cli.BoolFlag{Name: "env-vars", Usage: "print the environments of --jobs; of finished ones with jobs.store_environments"},
		&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "print the time window on stderr"},
	)
}

func run(c *cli.Context, now time.Time) error {
	options := &acctfields.Options{Now: now}
	switch {
	case c.Bool("helpformat"):
		return slurmcli.WriteNames(c, slurmcli.FieldNames(options.Fields()))
	case c.Bool("helpstate"):
		return slurmcli.WriteNames(c, view.JobStateNames())
	}
	layout, err := parseOutput(c, options)
	if err != nil {
		return err
	}
	q, err := parseQuery(c, now)
	if err != nil {
		return err
	}
	return remote.Do(c, func(from *client.Client) error {
		settings, err := slurmcli.Settings(c, from)
		if err != nil {
			return err
		}
		options.Cluster = settings.Name()
		jobs, err := q.fetch(c.Context, from, options, func(text string) { command.Warn(c.App.ErrWriter, text) })
		if c.Bool("verbose") {
			fmt.Fprintf(c.App.ErrWriter, "%s: time window: %s\n", command.Name(c), q.window.format(now))
		}
		switch {
		case err != nil:
			return err
		case wantsPayloads(c):
			return writePayloads(c, from, jobs)
		}
		records, err := q.records(c, from, jobs, layout, options)
		switch {
		case err != nil:
			return err
		case slurmcli.WantsDocument(c):
			return slurmcli.WriteDocument(c, options.Cluster, "openapi_slurmdbd_jobs_resp",
				object{"jobs": jobsJSON(records, options)})
		}
		return jobflag.WriteRecords(c, layout, records)
	})
}

// parseOutput returns the layout and sets the units of options.
func parseOutput(c *cli.Context, options *acctfields.Options) (_ *columns.Layout[view.Record], err error) {
	if c.IsSet("units") {
		if options.Units, err = slurmfmt.ParseUnits(c.String("units")); err != nil {
			return nil, command.UsageErrorf("%s: --units: %w", command.Name(c), err)
		}
	}
	options.Units.NoConvert = c.Bool("noconvert")
	formats := c.StringSlice("format")
	if c.Bool("brief") {
		formats = append(formats, briefFormat)
	}
	if c.Bool("long") {
		formats = append(formats, longFormat)
	}
	if err := slurmcli.FromEnvironment(c, nil); err != nil {
		return nil, err
	}
	return options.Parse(c, cmp.Or(strings.Join(formats, ","), os.Getenv("SACCT_FORMAT"), acctfields.DefaultFormat))
}
