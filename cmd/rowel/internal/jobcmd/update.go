package jobcmd

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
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
		Flags: remote.Flags(slices.Concat([]cli.Flag{
			&cli.StringFlag{
				Name: "time", Aliases: []string{"t"},
				Usage: "`LIMIT` time limit, in the format of submit; +LIMIT adds and -LIMIT subtracts (default: unchanged)",
			},
			&cli.StringFlag{Name: "job-name", Aliases: []string{"J"}, Usage: "`NAME` job name (default: unchanged)"},
			&cli.StringFlag{
				Name: "partition", Aliases: []string{"p"},
				Usage: "`NAMES` partition, or a comma-separated list (default: unchanged)",
			},
			&cli.StringFlag{Name: "comment", Usage: "`TEXT` comment; empty clears it (default: unchanged)"},
			&cli.StringFlag{Name: "nice", Usage: "`N` lower the computed priority by N; also undoes --priority (default: unchanged)"},
			&cli.StringFlag{Name: "priority", Usage: "`N` fixed priority; higher starts first (default: unchanged)"},
			&cli.BoolFlag{
				Name:  "first",
				Usage: "move ahead of the owner's pending jobs with the same partition, account and QOS; operators only",
			},
			&cli.StringFlag{
				Name:  "array-limit",
				Usage: "`N` maximum number of array elements running at once; 0 is unlimited (default: unchanged)",
			},
			&cli.StringFlag{Name: "account", Aliases: []string{"A"}, Usage: "`NAME` account to charge (default: unchanged)"},
			&cli.StringFlag{Name: "qos", Aliases: []string{"q"}, Usage: "`NAME` quality of service (default: unchanged)"},
			&cli.StringFlag{
				Name: "constraint", Aliases: []string{"C"},
				Usage: "`FEATURES` required node features; empty clears them (default: unchanged)",
			},
			&cli.StringFlag{
				Name: "nodelist", Aliases: []string{"w"},
				Usage: "`NODES` nodes that the allocation must include; empty clears them (default: unchanged)",
			},
			&cli.StringFlag{
				Name: "exclude", Aliases: []string{"x"},
				Usage: "`NODES` nodes that the allocation must not include; empty clears them (default: unchanged)",
			},
			&cli.StringFlag{
				Name: "begin", Aliases: []string{"b"},
				Usage: "`TIME` earliest start time; empty clears it (default: unchanged)",
			},
			&cli.StringFlag{Name: "deadline", Usage: "`TIME` latest end time; empty clears it (default: unchanged)"},
			&cli.StringFlag{
				Name: "dependency", Aliases: []string{"d"},
				Usage: "`LIST` dependencies, such as afterok:7; empty clears them (default: unchanged)",
			},
			&cli.StringFlag{Name: "reservation", Usage: "`NAME` reservation to run in; empty clears it (default: unchanged)"},
		}, requestFlags(), []cli.Flag{command.JSONFlag()})...),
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

// basicOptions returns the options of update that every feature level has. Their flags have the usage.
func basicOptions(c *core.JobChanges, now time.Time) []requestOption {
	var options []requestOption
	add := func(name string, set func(string) error) {
		options = append(options, requestOption{name: name, set: set})
	}
	for name, field := range map[string]**string{
		"job-name": &c.Name, "partition": &c.Partition, "comment": &c.Comment, "account": &c.Account, "qos": &c.QOS,
		"constraint": &c.Constraint, "nodelist": &c.NodeList, "exclude": &c.Exclude, "reservation": &c.Reservation,
	} {
		add(name, into(field, asText))
	}
	for name, field := range map[string]**uint32{"nice": &c.Nice, "priority": &c.Priority, "array-limit": &c.MaxAtOnce} {
		add(name, into(field, func(text string) (uint32, error) {
			n, err := strconv.ParseUint(text, 10, 32)
			if err != nil {
				return 0, fmt.Errorf("invalid value %.80q: use a non-negative whole number", text)
			}
			return uint32(n), nil
		}))
	}
	for name, field := range map[string]**time.Time{"begin": &c.Begin, "deadline": &c.End} {
		add(name, into(field, func(text string) (time.Time, error) {
			if text == "" {
				return time.Time{}, nil
			}
			return notation.ParseNext(text, now)
		}))
	}
	add("dependency", into(&c.Dependencies, func(text string) (d core.Dependencies, err error) {
		d.List, d.AnyOf, err = batch.ParseDependencies(text)
		return d, err
	}))
	add("time", into(&c.TimeLimit, func(text string) (time.Duration, error) {
		limit, _, err := parseTimeChange(text)
		return limit, err
	}))
	return options
}

// SetChange parses the value of one option of update, such as "time", into changes.
func SetChange(changes *core.JobChanges, option, text string, now time.Time) error {
	for _, o := range append(basicOptions(changes, now), requestOptions(changes)...) {
		if o.name == option {
			return o.set(text)
		}
	}
	return fmt.Errorf("update has no option %.80q", option)
}

// jobChanges parses the flags of update.
func jobChanges(c *cli.Context, now time.Time) (core.JobChanges, error) {
	var changes core.JobChanges
	for _, o := range basicOptions(&changes, now) {
		if !c.IsSet(o.name) {
			continue
		}
		if err := o.set(c.String(o.name)); err != nil {
			return core.JobChanges{}, command.UsageErrorf("%s: --%s: %w", command.Name(c), o.name, err)
		}
	}
	if err := parseRequestOptions(c, &changes); err != nil {
		return core.JobChanges{}, err
	}
	if changes.Empty() && !c.Bool("first") {
		return core.JobChanges{}, command.UsageErrorf("%s: nothing to change: give an option such as --time or --priority",
			command.Name(c))
	}
	return changes, nil
}
