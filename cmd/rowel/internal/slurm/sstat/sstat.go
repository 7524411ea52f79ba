// Package sstat implements Slurm's sstat, which shows the usage of running steps.
package sstat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const (
	pidFormat     = "JobID,Nodelist,Pids"
	defaultFormat = `JobID,MaxVMSize,MaxVMSizeNode,MaxVMSizeTask,AveVMSize,MaxRSS,MaxRSSNode,MaxRSSTask,AveRSS,
		MaxPages,MaxPagesNode,MaxPagesTask,AvePages,MinCPU,MinCPUNode,MinCPUTask,AveCPU,NTasks,AveCPUFreq,ReqCPUFreqMin,
		ReqCPUFreqMax,ReqCPUFreqGov,ConsumedEnergy,MaxDiskRead,MaxDiskReadNode,MaxDiskReadTask,AveDiskRead,MaxDiskWrite,
		MaxDiskWriteNode,MaxDiskWriteTask,AveDiskWrite,TRESUsageInAve,TRESUsageInMax,TRESUsageInMaxNode,
		TRESUsageInMaxTask,TRESUsageInMin,TRESUsageInMinNode,TRESUsageInMinTask,TRESUsageInTot,TRESUsageOutAve,
		TRESUsageOutMax,TRESUsageOutMaxNode,TRESUsageOutMaxTask,TRESUsageOutMin,TRESUsageOutMinNode,TRESUsageOutMinTask,
		TRESUsageOutTot`
	// otherFields are the fields of sacct that sstat has besides those of its default format.
	otherFields = "AllocTRES,ConsumedEnergyRaw,ReqCPUFreq,SystemCPU,TotalCPU,UserCPU"
)

// Command returns the command "rowel sstat".
func Command() *cli.Command {
	return &cli.Command{
		Name:      "sstat",
		Category:  command.CategorySlurm,
		Usage:     "show the CPU and memory usage of running steps",
		ArgsUsage: "[JOB[.STEP]...]",
		Description: command.Manual(`Shows what the tasks of running steps have used so far. A job without a step stands for
its lowest running step, or for its batch script if it has none. A step that is not running gives a warning.`,
			`rowel sstat -a -j 7
			rowel sstat -n -P -o jobid,maxrss,avecpu 7.batch`, command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(append(slurmcli.ReportFlags(),
			&cli.StringSliceFlag{
				Name: "jobs", Aliases: []string{"j"},
				Usage: "`LIST` jobs or steps to show, such as 7,8.0,9.batch (default: the arguments)",
			},
			&cli.BoolFlag{Name: "allsteps", Aliases: []string{"a"}, Usage: "show all running steps of each job"},
			&cli.StringSliceFlag{
				Name: "format", Aliases: []string{"o", "fields"}, Usage: "`LIST` comma-separated fields, such as " +
					"jobid,maxrss%20 (default: Slurm's fields)",
			},
			&cli.BoolFlag{Name: "pidformat", Aliases: []string{"i"}, Usage: "print " + pidFormat + "; Pids is empty"},
			&cli.BoolFlag{Name: "noheader", Aliases: []string{"n"}, Usage: "print no header"},
			&cli.BoolFlag{Name: "noconvert", Usage: "print memory in bytes instead of KiB"},
			&cli.BoolFlag{Name: "helpformat", Aliases: []string{"e"}, Usage: "list the fields of --format"},
			slurmcli.VerboseFlag(),
		)...),
		Action: run,
	}
}

func run(c *cli.Context) error {
	fields := Fields(&acctfields.Options{Running: true, Units: slurmfmt.Units{NoConvert: c.Bool("noconvert")}})
	if c.Bool("helpformat") {
		return slurmcli.WriteNames(c, slurmcli.FieldNames(fields))
	}
	formats := c.StringSlice("format")
	if c.Bool("pidformat") {
		formats = append(formats, pidFormat)
	}
	layout, err := slurmcli.ParseReport(c, fields, cmp.Or(strings.Join(formats, ","), defaultFormat))
	if err != nil {
		return err
	}
	slurmcli.ReportFields(c, layout)
	refs, err := jobflag.ParseStepRefs(append(c.StringSlice("jobs"), c.Args().Slice()...))
	if err != nil {
		return err
	}
	if len(refs) == 0 {
		return command.UsageErrorf("%s: no job specified: name one with --jobs, such as 7 or 7.0", command.Name(c))
	}
	return remote.Do(c, func(from *client.Client) error {
		running, err := slurmcli.NamedSteps(c, from, refs, true)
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

// Fields returns the output fields of sstat. As in Slurm, JobID is the raw ID also for array elements.
func Fields(options *acctfields.Options) []acctfields.Field {
	names := command.SplitList(defaultFormat + "," + otherFields)
	var fields []acctfields.Field
	for _, f := range options.Fields() {
		switch {
		case f.Name == "JobIDRaw":
			f.Name, f.Title = "JobID", "JobID"
		case f.Name == "NodeList":
			f.Name, f.Title, f.Width = "Nodelist", "Nodelist", 20
		case f.Name == "JobID", !slices.Contains(names, f.Name):
			continue
		}
		fields = append(fields, f)
	}
	return append(fields, acctfields.Field{
		Name: "Pids", Title: "Pids", Width: 20, Value: func(view.Record) string { return "" },
	})
}
