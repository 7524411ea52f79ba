package jobcmd

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// Update returns the command "rowel update".
func Update(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "update",
		Category:  command.CategoryJobs,
		Usage:     "change the options of pending or running jobs",
		ArgsUsage: "JOB...",
		Description: command.Manual(`Changes pending jobs. For a running job, only the name, comments, time limit, --requeue and
--mail-user can change. Extending a running job or raising a priority requires the operator role. Admission rules and limits
apply as they do to a submission.
JOB is a job ID (7) or array elements (7_3, 7_[1-3]). Omitted options keep their values.`,
			`rowel update 7 --time=2:00:00 --partition=long
			rowel update 7 --time=+30
			rowel update 12 --array-limit=20`, exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(requestFlags(), &cli.BoolFlag{
			Name: "first", Usage: "move ahead of the owner's pending jobs with the same partition, account and QOS; operators only",
		}, command.JSONFlag())...),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			changes, err := jobChanges(c, now())
			if err != nil {
				return err
			}
			refs, err := jobflag.ParseRefs(c.Args().Slice())
			if err != nil {
				return err
			}
			return controlSelection(c, core.JobSelection{Refs: refs}, func(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
				if c.Bool("first") {
					priority, err := firstPriority(ctx, client, jobs.Refs)
					if err != nil {
						return core.Controlled{}, err
					}
					changes.Priority = &priority
				}
				if _, relative, _ := parseTimeChange(c.String("time")); relative {
					return updateRelative(ctx, client, jobs.Refs, changes)
				}
				return client.Update(ctx, jobs, changes)
			})
		},
	}
}

// firstPriority returns the lowest priority that puts the jobs ahead of the other pending jobs with the same user,
// partition, account and QOS.
func firstPriority(ctx context.Context, client *api.Client, refs []core.JobRef) (uint32, error) {
	report, err := client.PriorityReport(ctx, api.PriorityFilter{})
	if err != nil {
		return 0, err
	}
	named := func(j api.JobPriority) bool {
		return slices.ContainsFunc(refs, func(ref core.JobRef) bool {
			ref.Index = nil // an array's pending elements have one priority
			return jobflag.RefersTo(ref, j.Job)
		})
	}
	var of *cluster.Key
	for _, j := range report.Jobs {
		key := cluster.KeyOf(j.Job.Spec)
		if named(j) && of != nil && *of != key {
			return 0,
				core.Errorf(core.Invalid, "the jobs have several owners, partitions, accounts or QOS: move them to the top separately")
		} else if named(j) {
			of = &key
		}
	}
	priority := uint32(core.BasePriority)
	for _, j := range report.Jobs { // in queue order
		if of != nil && cluster.KeyOf(j.Job.Spec) == *of && !named(j) {
			priority = min(j.Job.Priority, math.MaxUint32-1) + 1
			break
		}
	}
	if report.Reordered || report.UnknownOrder != "" { // the others would soon pass a priority that is just above theirs
		priority = max(priority, cluster.TopPriority)
	}
	return priority, nil
}

// SetChange parses the value of one option of update, such as "time", into changes.
func SetChange(changes *core.JobChanges, option, text string, now time.Time) error {
	for _, o := range requestOptions(changes, now) {
		if o.name() == option {
			return o.set(text)
		}
	}
	return fmt.Errorf("update has no option %.80q", option)
}

// jobChanges parses the flags of update.
func jobChanges(c *cli.Context, now time.Time) (core.JobChanges, error) {
	var changes core.JobChanges
	for _, o := range requestOptions(&changes, now) {
		if !c.IsSet(o.name()) {
			continue
		}
		if err := o.set(c.String(o.name())); err != nil {
			return core.JobChanges{}, command.UsageErrorf("%s: --%s: %w", command.Name(c), o.name(), err)
		}
	}
	if changes.Empty() && !c.Bool("first") {
		return core.JobChanges{}, command.UsageErrorf("%s: nothing to change: give an option such as --time or --priority",
			command.Name(c))
	}
	return changes, nil
}
