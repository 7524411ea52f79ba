package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// controlOutput is the JSON output of cancel, hold, release, requeue, suspend, resume and update.
type controlOutput struct {
	Changed uint32          `json:"changed"` // number of jobs changed; each array element counts
	Results []controlResult `json:"results"` // one for each job given by ID
}

type controlResult struct {
	Job   string      `json:"job"`   // job ID, such as "7" or "7_3"
	Error *string     `json:"error"` // error message; null: accepted
	Coded *view.Coded `json:"coded"` // the error for programs; null: accepted
}

// selectionHelp is the help text on job selection.
const selectionHelp = `Select jobs by ID (7, 7_3, 7_[1-3], 7+1), by comma-separated filters, or by both to narrow the IDs.
No selected job starts until the command is done. Others can see a change of many jobs half done.`

// Exit codes of the commands that act on jobs.
const (
	exitEachDone = "0 success for every job"
	exitSomeDone = "1 refused for at least one job; the others were changed"
)

func selectionFlags() []cli.Flag {
	return []cli.Flag{
		jobflag.Filter(jobflag.ByUser, "user", "u"),
		&cli.BoolFlag{Name: "me", Usage: "only your own jobs"},
		&cli.StringSliceFlag{
			Name: "state", Aliases: []string{"t", "states"},
			Usage: "`STATES` only jobs in these states (default: no filter)",
		},
		jobflag.Filter(jobflag.ByName, "name", "n", "jobname"),
		jobflag.Filter(jobflag.ByPartition, "partition", "p"),
		jobflag.Filter(jobflag.ByAccount, "account", "A"),
		jobflag.Filter(jobflag.ByQOS, "qos", "q"),
		jobflag.Filter(jobflag.ByReservation, "reservation", "R"),
		&cli.StringFlag{
			Name: "nodelist", Aliases: []string{"w"},
			Usage: "`NODES` only jobs running on any of these nodes (default: no filter)",
		},
	}
}

// selection parses the job arguments and filter flags.
func selection(c *cli.Context) (core.JobSelection, error) {
	refs, err := jobflag.ParseRefs(c.Args().Slice())
	if err != nil {
		return core.JobSelection{}, err
	}
	return filteredSelection(c, refs)
}

// filteredSelection combines references with the filter flags.
func filteredSelection(c *cli.Context, refs []core.JobRef) (core.JobSelection, error) {
	filter, err := ParseFilter(c, jobflag.ParseStates)
	if err == nil && len(refs) == 0 && filter.Empty() {
		err = command.UsageErrorf("%s: no jobs selected: give job IDs or a filter such as --user, --me, --state or --partition", command.Name(c))
	}
	return core.JobSelection{Refs: refs, Filter: filter}, err
}

// ParseFilter reads the filter flags.
func ParseFilter(c *cli.Context, parseStates func([]string) ([]core.JobState, error)) (filter core.JobFilter, err error) {
	for name, list := range map[string]*[]string{
		"user": &filter.Users, "name": &filter.Names, "partition": &filter.Partitions,
		"account": &filter.Accounts, "qos": &filter.QOS, "reservation": &filter.Reservations,
	} {
		if *list, err = filterValues(c, name); err != nil {
			return filter, err
		}
	}
	if c.IsSet("nodelist") {
		if filter.Nodes, err = core.ExpandHosts(c.String("nodelist")); err != nil {
			return filter, command.UsageErrorf("%s: --nodelist: %w", command.Name(c), err)
		}
	}
	if c.Bool("me") {
		filter.Users = append(filter.Users, jobflag.UserName())
	}
	states, err := filterValues(c, "state")
	if err == nil {
		filter.States, err = parseStates(states)
	}
	return filter, err
}

// filterValues returns the values of a filter flag. An empty value is an error, so that an unset shell variable does
// not select every job.
func filterValues(c *cli.Context, name string) ([]string, error) {
	values := command.SplitList(strings.Join(c.StringSlice(name), ","))
	if c.IsSet(name) && len(values) == 0 {
		return nil, command.UsageErrorf("%s: --%s needs a value", command.Name(c), name)
	}
	return values, nil
}

// controlBatch bounds the references in one request, apart from those to the elements of its last array.
const controlBatch = 10_000

// batchesOf divides references among requests, of which it returns at least one. It keeps the elements of an array
// together, because those of one request can share a record.
func batchesOf(refs []core.JobRef) (batches [][]core.JobRef) {
	for {
		n := min(len(refs), controlBatch)
		for n < min(len(refs), controlBatch+core.MaxArrayElements) && refs[n].ID == refs[n-1].ID {
			n++
		}
		batches, refs = append(batches, refs[:n]), refs[n:]
		if len(refs) == 0 {
			return batches
		}
	}
}

// controlCommand returns a command that applies an operation to the selected jobs and prints the results.
func controlCommand(
	name, usage, paragraph, examples string,
	do func(*cli.Context, *api.Client, core.JobSelection) (core.Controlled, error), flags ...cli.Flag,
) *cli.Command {
	return &cli.Command{
		Name:      name,
		Category:  command.CategoryJobs,
		Usage:     usage,
		ArgsUsage: "[JOB...]",
		Description: command.Manual(paragraph+"\n"+selectionHelp, examples,
			exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(append(selectionFlags(), flags...), command.JSONFlag())...),
		Action: func(c *cli.Context) error {
			jobs, err := selection(c)
			if err != nil {
				return err
			}
			return controlSelection(c, jobs, func(_ context.Context, client *api.Client, part core.JobSelection) (core.Controlled, error) {
				return do(c, client, part)
			})
		},
	}
}

// controlSelection applies an operation to jobs and prints the results.
func controlSelection(c *cli.Context, jobs core.JobSelection, do func(context.Context, *api.Client, core.JobSelection) (core.Controlled, error)) error {
	return remote.Do(c, func(client *api.Client) error {
		done, err := inBatches(c.Context, client, jobs, do)
		command.WarnAll(c.App.ErrWriter, done.Notes)
		if err != nil {
			return err
		}
		return WriteControlled(c, jobs.Refs, done)
	})
}

func inBatches(
	ctx context.Context, client *api.Client, jobs core.JobSelection,
	do func(context.Context, *api.Client, core.JobSelection) (core.Controlled, error),
) (done core.Controlled, _ error) {
	for _, batch := range batchesOf(jobs.Refs) {
		some, err := do(ctx, client, core.JobSelection{Refs: batch, Filter: jobs.Filter})
		if err != nil {
			return done, err
		}
		done.Errors = append(done.Errors, some.Errors...)
		done.Notes = append(done.Notes, some.Notes...)
		done.Changed += some.Changed
	}
	return done, nil
}

// WriteControlled prints the failures and, with --json, all results. After a failure it returns exit code 1.
func WriteControlled[R fmt.Stringer](c *cli.Context, refs []R, done core.Controlled) error {
	output := controlOutput{Changed: done.Changed, Results: []controlResult{}}
	for i, ref := range refs {
		result := controlResult{Job: ref.String()}
		if i < len(done.Errors) && done.Errors[i] != nil {
			text := done.Errors[i].Error()
			result.Error, result.Coded = &text, view.CodedOf(core.MessageOf(done.Errors[i]), text)
			command.Warn(c.App.ErrWriter, text)
		}
		output.Results = append(output.Results, result)
	}
	if c.Bool("json") {
		if err := view.WriteJSON(c.App.Writer, output); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(output.Results, func(r controlResult) bool { return r.Error != nil }) {
		return command.ExitWith(core.ExitFailure)
	}
	return nil
}
