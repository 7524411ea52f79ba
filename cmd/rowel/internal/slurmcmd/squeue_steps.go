package slurmcmd

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

const squeueStepFormat = "%.15i %.8j %.9P %.8u %.9M %N"

// squeueSteps implements squeue --steps.
func squeueSteps(c *cli.Context, now time.Time) error {
	if c.Bool("start") {
		return command.UsageErrorf("%s: --steps lists running steps and cannot be combined with --start", command.Name(c))
	}
	fields := stepFields(now)
	layout, err := columns.ParseLetters(fields, cmp.Or(c.String("format"), squeueStepFormat))
	if c.IsSet("Format") {
		layout, err = columns.ParseNames(fields, c.String("Format"), ":")
	}
	if err != nil {
		return command.UsageErrorf("%s: --steps: %w", command.Name(c), err)
	}
	order, err := columns.ParseOrder(fields, c.String("sort"))
	if err != nil {
		return command.UsageErrorf("%s: --sort: %w", command.Name(c), err)
	}
	refs, err := jobflag.ParseStepRefs(append(c.Args().Slice(), c.String("steps")))
	if err != nil {
		return err
	}
	nodes, _ := core.ExpandHosts(c.String("nodelist")) // withQueue reports the error
	return withQueue(c, now, func(client *api.Client, jobs []*core.Job) error {
		jobs = slices.DeleteFunc(jobs, func(j *core.Job) bool {
			return len(refs) > 0 && !slices.ContainsFunc(refs, func(ref jobflag.StepRef) bool { return slurmcli.RefersTo(ref.Job, j) })
		})
		records, err := slurmcli.RunningSteps(c, client, jobs, false)
		if err != nil {
			return err
		}
		records = slices.DeleteFunc(slurmcli.SelectRecords(records, refs), func(r view.Record) bool {
			return len(nodes) > 0 && !runsOn(r.Step, nodes)
		})
		slices.SortFunc(records, func(a, b view.Record) int {
			return cmp.Or(order(a, b), cmp.Compare(a.Job.Spec.Partition, b.Job.Spec.Partition), a.Step.Compare(b.Step.StepKey))
		})
		return layout.Write(c.App.Writer, records, !c.Bool("noheader"))
	})
}

func runsOn(step *core.Step, nodes []string) bool {
	own, _ := core.ExpandHosts(step.Nodes) // an invalid list matches nothing
	return slices.ContainsFunc(own, func(node string) bool { return slices.Contains(nodes, node) })
}

// stepFields returns the output fields of squeue --steps.
func stepFields(now time.Time) []columns.Field[view.Record] {
	type step = view.Record
	field := func(letter, name, title string, value func(step) any) columns.Field[step] {
		text := func(r step) string { return fmt.Sprint(value(r)) }
		return columns.Field[step]{Letter: letter, Name: name, Title: title, Width: -20, Value: text}
	}
	return []columns.Field[step]{
		field("i", "StepID", "STEPID", func(r step) any { return r.ID() }),
		field("j", "StepName", "NAME", func(r step) any { return r.Step.Name }),
		field("", "StepState", "STATE", func(r step) any { return r.Step.State }),
		field("", "JobID", "JOB_ID", func(r step) any { return r.Job.ID }),
		field("", "ArrayJobID", "ARRAY_JOB_ID", func(r step) any { return r.Job.ArrayID }),
		field("", "ArrayTaskID", "ARRAY_TASK_ID", func(r step) any {
			if r.Job.ArrayID == 0 {
				return "N/A"
			}
			return r.Job.ArrayIndex
		}),
		field("u", "UserName", "USER", func(r step) any { return r.Job.Spec.User }),
		field("U", "UserID", "UID", func(r step) any { return r.Job.Spec.UID }),
		field("P", "Partition", "PARTITION", func(r step) any { return r.Job.Spec.Partition }),
		field("N", "Nodes", "NODELIST", func(r step) any { return r.Step.Nodes }),
		field("A", "NumTasks", "TASKS", func(r step) any { return r.Step.Tasks }),
		field("", "NumCPUs", "NUM_CPUS", func(r step) any { return r.Step.CPUs }),
		field("b", "tres-per-step", "TRES_PER_STEP", func(r step) any {
			if r.Step.GPUs == 0 {
				return "(null)"
			}
			return fmt.Sprintf("gres:gpu:%d", r.Step.GPUs)
		}),
		field("l", "TimeLimit", "TIME_LIMIT", func(r step) any { return view.TimeLimit(r.Step.TimeLimit) }),
		field("M", "TimeUsed", "TIME", func(r step) any { return notation.Elapsed(r.Elapsed(now)) }),
		field("S", "StartTime", "START_TIME", func(r step) any { return notation.Time(r.Step.StartedAt) }),
	}
}
