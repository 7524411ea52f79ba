package slurmcmd

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

// Default formats of squeue, squeue -l and squeue --start.
const (
	squeueFormat      = "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R"
	squeueLongFormat  = "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R"
	squeueStartFormat = "%.18i %.9P %.8j %.8u %.2t %.19S %.6D %20Y %R"
)

// Squeue returns the command "rowel squeue".
func Squeue(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "squeue",
		Category: command.CategorySlurm,
		Usage:    "list jobs as Slurm does",
		Description: command.Manual("Lists jobs that wait or run, with squeue's options, columns and formats. docs/slurm.md has the letters and names.",
			`rowel squeue -u alice -o "%i %T %R"
			rowel squeue -h -t PENDING -O jobid:8,name:20`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{Name: "user", Aliases: []string{"u"}, Usage: "`NAMES` only jobs of these users"},
			&cli.BoolFlag{Name: "me", Usage: "only your own jobs"},
			&cli.StringSliceFlag{Name: "states", Aliases: []string{"t", "state"}, Usage: "`STATES` only jobs in these states, or all"},
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j", "job"}, Usage: "`NUMBERS` only these jobs"},
			&cli.StringSliceFlag{Name: "partition", Aliases: []string{"p"}, Usage: "`NAMES` only jobs of these partitions"},
			&cli.StringSliceFlag{Name: "account", Aliases: []string{"A"}, Usage: "`NAMES` only jobs of these accounts"},
			&cli.StringSliceFlag{Name: "qos", Aliases: []string{"q"}, Usage: "`NAMES` only jobs of these QOS"},
			&cli.StringSliceFlag{Name: "name", Aliases: []string{"n"}, Usage: "`NAMES` only jobs with these names"},
			&cli.StringFlag{Name: "nodelist", Aliases: []string{"w"}, Usage: "`NODES` only jobs on one of these nodes"},
			&cli.StringSliceFlag{Name: "reservation", Aliases: []string{"R"}, Usage: "`NAMES` only jobs of these reservations"},
			command.OptionalValue(&cli.StringFlag{
				Name: "steps", Aliases: []string{"s"}, Usage: "`LIST` list running steps instead of jobs: all, or those such as 7.0,8.batch",
			}),
			&cli.BoolFlag{Name: "start", Usage: "only jobs that wait, with when they are expected to start"},
			&cli.BoolFlag{Name: "array", Aliases: []string{"r"}, Usage: "a line for each element of an array"},
			&cli.StringFlag{Name: "sort", Aliases: []string{"S"}, Usage: "`LETTERS` of the columns to sort by, each with - for downwards: P,-Q"},
			&cli.UintFlag{Name: "iterate", Aliases: []string{"i"}, Usage: "`SECONDS` after which to list again, until interrupted"},
			&cli.BoolFlag{Name: "all", Aliases: []string{"a"}, Usage: "jobs of all partitions, as is always so"},
			&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "more columns"},
			&cli.StringFlag{Name: "format", Aliases: []string{"o"}, Usage: "`FORMAT` columns by letters: \"%.18i %t\""},
			&cli.StringFlag{Name: "Format", Aliases: []string{"O"}, Usage: "`LIST` columns by names: jobid:8,state"},
			command.NoHeaderFlag(),
		),
		Action: func(c *cli.Context) error {
			if c.IsSet("steps") { // as in Slurm, the list may also be a separate argument
				return iterate(c, now, squeueSteps)
			}
			if err := command.Args(0, 0)(c); err != nil {
				return err
			}
			return iterate(c, now, squeue)
		},
	}
}

func squeue(c *cli.Context, now time.Time) error {
	starts := map[core.JobID]core.ExpectedStart{}
	fields := jobFields(now, starts)
	layout, err := squeueLayout(c, fields)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	order, err := columns.ParseOrder(fields, c.String("sort"))
	if err != nil {
		return command.UsageErrorf("%s: --sort: %w", command.Name(c), err)
	}
	return withQueue(c, now, func(client *api.Client, jobs []*core.Job) error {
		if c.Bool("start") || slices.ContainsFunc(layout.Fields(), func(f *columns.Field[*core.Job]) bool { return f.Letter == "S" || f.Letter == "Y" }) {
			expected, err := client.Expected(c.Context)
			if err != nil {
				return err
			}
			waiting, known := view.ExpectedStarts(slices.Clone(jobs), expected)
			maps.Copy(starts, known)
			if c.Bool("start") {
				jobs = waiting
			}
		}
		if c.Bool("array") {
			jobs = expandArrays(jobs)
		}
		slices.SortStableFunc(jobs, order)
		return layout.Write(c.App.Writer, jobs, !c.Bool("noheader"))
	})
}

// withQueue fetches the jobs that pass squeue's filters, and calls list with them.
func withQueue(c *cli.Context, now time.Time, list func(*api.Client, []*core.Job) error) error {
	refs, err := jobflag.ParseRefs(c.StringSlice("jobs"))
	if err != nil {
		return err
	}
	states, err := jobflag.ParseStates(c.StringSlice("states"))
	if err != nil {
		return err
	}
	wanted, err := squeueFilter(c, refs)
	if err != nil {
		return err
	}
	filter := api.JobFilter{Users: c.StringSlice("user"), States: states}
	for _, ref := range refs {
		filter.IDs = append(filter.IDs, ref.ID)
	}
	if c.Bool("me") {
		filter.Users = append(filter.Users, jobflag.UserName())
	}
	return remote.Do(c, func(client *api.Client) error {
		jobs, err := client.Jobs(c.Context, filter)
		if err != nil {
			return err
		}
		if c.Bool("long") && !c.Bool("noheader") {
			fmt.Fprintln(c.App.Writer, now.Local().Format(time.ANSIC))
		}
		return list(client, slices.DeleteFunc(jobs, func(j *core.Job) bool { return !wanted(j) }))
	})
}

// iterate calls list once, or repeatedly at the --iterate interval.
func iterate(c *cli.Context, now command.Clock, list func(*cli.Context, time.Time) error) error {
	for {
		if err := list(c, now()); err != nil || c.Uint("iterate") == 0 {
			return err
		}
		select {
		case <-c.Context.Done():
			return nil
		case <-time.After(time.Duration(c.Uint("iterate")) * time.Second):
		}
		fmt.Fprintln(c.App.Writer)
	}
}

// expandArrays returns a separate record for each pending array element.
func expandArrays(jobs []*core.Job) []*core.Job {
	var all []*core.Job
	for _, j := range jobs {
		if !j.ArrayMaster() {
			all = append(all, j)
		}
		for index := range j.ArrayPending.All() {
			element := *j
			element.ArrayPending, element.ArrayIndex = core.IndexSet{}, index
			all = append(all, &element)
		}
	}
	return all
}

func squeueLayout(c *cli.Context, fields []columns.Field[*core.Job]) (*columns.Layout[*core.Job], error) {
	if c.IsSet("Format") {
		return columns.ParseNames(fields, c.String("Format"), ":")
	}
	format := cmp.Or(c.String("format"), os.Getenv("SQUEUE_FORMAT"), squeueFormat)
	if c.Bool("long") && !c.IsSet("format") {
		format = squeueLongFormat
	}
	if c.Bool("start") && !c.IsSet("format") {
		format = squeueStartFormat
	}
	return columns.ParseLetters(fields, format)
}

// squeueFilter returns a predicate for the filters that the controller does not apply.
func squeueFilter(c *cli.Context, refs []core.JobRef) (func(*core.Job) bool, error) {
	var nodes []string
	if c.IsSet("nodelist") {
		var err error
		if nodes, err = core.ExpandHosts(c.String("nodelist")); err != nil {
			return nil, command.UsageErrorf("%s: --nodelist: %w", command.Name(c), err)
		}
	}
	in := func(name, value string) bool {
		list := c.StringSlice(name)
		return len(list) == 0 || slices.Contains(list, value)
	}
	return func(j *core.Job) bool {
		s := j.Spec
		return in("partition", s.Partition) && in("account", s.Account) && in("qos", s.QOS) && in("name",
			s.Name) && in("reservation", s.On().Reservation) &&
			(len(refs) == 0 || slices.ContainsFunc(refs, func(ref core.JobRef) bool { return slurmcli.RefersTo(ref, j) })) &&
			(nodes == nil || slices.ContainsFunc(j.Placements, func(p core.Placement) bool { return slices.Contains(nodes, p.Node) }))
	}, nil
}

// jobFields returns the output fields of squeue, with Slurm's placeholders for missing values.
func jobFields(now time.Time, starts map[core.JobID]core.ExpectedStart) []columns.Field[*core.Job] {
	null := func(text string) string { return cmp.Or(text, "(null)") }
	count := func(n uint32) string { return strconv.FormatUint(uint64(n), 10) }
	at := func(t time.Time) string {
		if t.IsZero() {
			return "N/A"
		}
		return notation.Time(t)
	}
	type job = *core.Job
	fields := []columns.Field[job]{
		{Letter: "i", Name: "JobArrayID", Title: "JOBID", Value: job.DisplayID},
		{Letter: "A", Name: "JobID", Title: "JOBID", Value: func(j job) string { return j.ID.String() }},
		{Letter: "F", Name: "ArrayJobID", Title: "ARRAY_JOB_ID", Value: func(j job) string { return j.PayloadID().String() }},
		{Letter: "K", Name: "ArrayTaskID", Title: "ARRAY_TASK_ID", Value: func(j job) string {
			if j.ArrayID == 0 {
				return "N/A"
			}
			return view.ArrayTask(j)
		}},
		{Letter: "j", Name: "Name", Title: "NAME", Value: func(j job) string { return j.Spec.Name }},
		{Letter: "u", Name: "UserName", Title: "USER", Value: func(j job) string { return j.Spec.User }},
		{Letter: "U", Name: "UserID", Title: "UID", Value: func(j job) string { return count(j.Spec.UID) }},
		{Letter: "a", Name: "Account", Title: "ACCOUNT", Value: func(j job) string { return null(j.Spec.Account) }},
		{Letter: "P", Name: "Partition", Title: "PARTITION", Value: func(j job) string { return j.Spec.Partition }},
		{Letter: "q", Name: "QOS", Title: "QOS", Value: func(j job) string { return null(j.Spec.QOS) }},
		{Letter: "t", Name: "StateCompact", Title: "ST", Value: func(j job) string { return j.State.Code() }},
		{Letter: "T", Name: "State", Title: "STATE", Value: func(j job) string { return j.State.String() }},
		{Letter: "r", Name: "Reason", Title: "REASON", Value: func(j job) string { return j.Reason.String() }},
		{Letter: "R", Name: "ReasonList", Title: "NODELIST(REASON)", Value: view.NodesOrReason},
		{Letter: "N", Name: "NodeList", Title: "NODELIST", Value: func(j job) string { return core.FoldHosts(view.PlacementNodes(j)) }},
		{Letter: "D", Name: "NumNodes", Title: "NODES", Value: func(j job) string { return count(view.NodeCount(j)) }},
		{Letter: "C", Name: "NumCPUs", Title: "CPUS", Value: func(j job) string { return count(view.CPUCount(j)) }},
		{Name: "NumTasks", Title: "TASKS", Value: func(j job) string { return count(j.Spec.Tasks) }},
		{Letter: "m", Name: "MinMemory", Title: "MIN_MEMORY", Value: func(j job) string { return notation.Memory(max(j.Spec.MemoryMiB, j.Spec.MemPerCPU)) }},
		{Letter: "l", Name: "TimeLimit", Title: "TIME_LIMIT", Value: func(j job) string { return view.TimeLimit(j.Spec.TimeLimit) }},
		{Letter: "L", Name: "TimeLeft", Title: "TIME_LEFT", Value: func(j job) string {
			if j.Spec.TimeLimit == core.Unlimited {
				return "UNLIMITED"
			}
			return notation.Elapsed(j.Spec.TimeLimit - j.Ran(now))
		}},
		{Letter: "M", Name: "TimeUsed", Title: "TIME", Value: func(j job) string { return notation.Elapsed(j.Ran(now)) }},
		{Letter: "V", Name: "SubmitTime", Title: "SUBMIT_TIME", Value: func(j job) string { return at(j.SubmittedAt) }},
		{Letter: "S", Name: "StartTime", Title: "START_TIME", Value: func(j job) string {
			if j.State == core.JobPending {
				return at(starts[j.ID].At)
			}
			return at(j.StartedAt)
		}},
		{Letter: "Y", Name: "SchedNodes", Title: "SCHEDNODES", Value: func(j job) string { return null(core.FoldHosts(starts[j.ID].Nodes)) }},
		{Letter: "e", Name: "EndTime", Title: "END_TIME", Value: func(j job) string { return at(view.EndTime(j)) }},
		{Letter: "Q", Name: "PriorityLong", Title: "PRIORITY", Value: func(j job) string { return count(j.Priority) }},
		{Letter: "y", Name: "Nice", Title: "NICE", Value: func(j job) string { return count(j.Spec.Nice) }},
		{Letter: "f", Name: "Feature", Title: "FEATURES", Value: func(j job) string { return null(j.Spec.On().Constraint) }},
		{Letter: "v", Name: "Reservation", Title: "RESERVATION", Value: func(j job) string { return null(j.Spec.On().Reservation) }},
		{Letter: "W", Name: "Licenses", Title: "LICENSES", Value: func(j job) string { return null(string(j.Spec.On().Licenses)) }},
		{Letter: "k", Name: "Comment", Title: "COMMENT", Value: func(j job) string { return null(j.Spec.Comment) }},
		{Letter: "Z", Name: "WorkDir", Title: "WORK_DIR", Value: func(j job) string { return j.Spec.WorkDir }},
		{Name: "STDOUT", Title: "STDOUT", Value: func(j job) string { return j.Spec.Output }},
		{Name: "STDERR", Title: "STDERR", Value: func(j job) string { return view.ErrorFile(j.Spec) }},
	}
	for i := range fields {
		fields[i].Width = -20 // default width of squeue -O
	}
	return fields
}
