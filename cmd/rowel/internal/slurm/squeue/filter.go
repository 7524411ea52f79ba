package squeue

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func filterFlags() []cli.Flag {
	list := func(name, usage string, aliases ...string) cli.Flag {
		return &cli.StringSliceFlag{Name: name, Aliases: aliases, Usage: usage}
	}
	return []cli.Flag{
		list("user", "`USERS` only jobs of these user names or UIDs (default: no filter)", "u", "users"),
		&cli.BoolFlag{Name: "me", Usage: "only your own jobs"},
		&cli.BoolFlag{Name: "notme", Usage: "only jobs of other users"},
		list("states", "`STATES` only jobs in these states, or all (default: unfinished jobs)", "t", "state"),
		command.OptionalList(&cli.StringSliceFlag{
			Name: "jobs", Aliases: []string{"j", "job"}, Usage: "`IDS` only these jobs; unknown ones in a list are " +
				"skipped (default: no filter)",
		}),
		list("partition", "`NAMES` only jobs of these partitions (default: no filter)", "p", "partitions"),
		list("account", "`NAMES` only jobs of these accounts (default: no filter)", "A", "accounts"),
		list("qos", "`NAMES` only jobs of these QOS (default: no filter)", "q"),
		list("name", "`NAMES` only jobs with these names (default: no filter)", "n", "names"),
		list("reservation", "`NAMES` only jobs of these reservations (default: no filter)", "R"),
		list("licenses", "`NAMES` only jobs that request one of these licenses (default: no filter)", "L"),
		&cli.StringFlag{
			Name: "nodelist", Aliases: []string{"w", "nodes"},
			Usage: "`NODES` only jobs on one of these nodes (default: no filter)",
		},
		&cli.StringFlag{Name: "running-over", Usage: "`TIME` only jobs that have run at least this long (default: no filter)"},
		&cli.StringFlag{Name: "running-under", Usage: "`TIME` only started jobs that have run less than this (default: no filter)"},
		&cli.BoolFlag{Name: "all", Aliases: []string{"a"}, Usage: "include hidden partitions"},
		&cli.BoolFlag{Name: "hide", Usage: "omit hidden partitions, unless you are an operator"},
		&cli.BoolFlag{Name: "sibling", Usage: "include the sibling jobs of a federation (Rowel has none)"},
	}
}

// filter is the selection of jobs that the flags describe.
type filter struct {
	refs   map[core.JobID][]core.JobRef // nil: all jobs
	single bool                         // an unknown job is an error
	now    time.Time
	owners slurmjob.Owners
	states []core.JobState
	tests  []func(*core.Job) bool

	// Set by fetch:
	localOwners slurmjob.Owners // the owners, unless the controller filters by them
	excluded    []string        // users
}

// parseFilter reads the filter flags.
func parseFilter(c *cli.Context, now time.Time) (*filter, error) {
	f := &filter{now: now, owners: values(c, "user")}
	if c.Bool("me") {
		f.owners = append(f.owners, jobflag.UserName())
	}
	f.addLists(c)
	for _, err := range []error{f.parseJobs(c), f.parseStates(c), f.parseNodes(c), f.parseRunTime(c, now)} {
		if err != nil {
			return nil, command.UsageErrorf("%s: %w", command.Name(c), err)
		}
	}
	return f, nil
}

func values(c *cli.Context, flag string) []string {
	return command.SplitList(strings.Join(c.StringSlice(flag), ","))
}

func (f *filter) parseJobs(c *cli.Context) error {
	texts := slices.DeleteFunc(slices.Clone(c.StringSlice("jobs")), func(text string) bool {
		return text == command.NoValue
	})
	if len(texts) == 0 {
		return nil
	}
	refs, err := jobflag.ParseStepRefs(strings.Fields(strings.Join(texts, ",")))
	if err != nil {
		return fmt.Errorf("--jobs: Invalid job id: %w", err)
	}
	f.refs = map[core.JobID][]core.JobRef{}
	for _, ref := range refs {
		f.refs[ref.Job.ID] = append(f.refs[ref.Job.ID], ref.Job)
	}
	f.single = len(refs) == 1 && !c.Bool("only-job-state") && !c.IsSet("steps")
	return nil
}

func (f *filter) parseStates(c *cli.Context) (err error) {
	switch names := values(c, "states"); {
	case len(names) > 0:
		f.states, err = slurmfmt.ParseJobStates(names)
	case c.Bool("start"):
		f.states = []core.JobState{core.JobPending}
	default:
		f.states = []core.JobState{core.JobPending, core.JobRunning, core.JobSuspended, core.JobCompleting}
	}
	return err
}

// addLists adds a test for each flag that lists names.
func (f *filter) addLists(c *cli.Context) {
	for flag, own := range map[string]func(*core.Job) []string{
		"account":     func(j *core.Job) []string { return []string{j.Spec.Account} },
		"qos":         func(j *core.Job) []string { return []string{j.Spec.QOS} },
		"name":        func(j *core.Job) []string { return []string{j.Spec.Name} },
		"reservation": func(j *core.Job) []string { return j.Spec.Reservations() },
		"partition":   func(j *core.Job) []string { return strings.Split((&slurmjob.Job{Job: j}).Partitions(), ",") },
		"licenses": func(j *core.Job) []string {
			return view.List(j.Spec.On().Licenses.Items(), func(item core.GresItem) string { return item.Name })
		},
	} {
		if wanted := values(c, flag); len(wanted) > 0 {
			if flag == "account" || flag == "qos" {
				wanted = slurmcli.WithLowerCase(wanted)
			}
			f.tests = append(f.tests, func(j *core.Job) bool { return overlap(own(j), wanted) })
		}
	}
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(item string) bool { return slices.Contains(b, item) })
}

func (f *filter) parseNodes(c *cli.Context) error {
	nodes, err := listedNodes(c)
	if nodes != nil {
		f.tests = append(f.tests, func(j *core.Job) bool { return overlap(j.NodeNames(), nodes) })
	}
	return err
}

// listedNodes expands --nodelist, in which localhost stands for this machine.
func listedNodes(c *cli.Context) ([]string, error) {
	if !c.IsSet("nodelist") {
		return nil, nil
	}
	nodes, err := core.ExpandHosts(c.String("nodelist"))
	if err != nil {
		return nil, fmt.Errorf("--nodelist: %w", err)
	}
	if slices.Contains(nodes, "localhost") {
		host, _ := os.Hostname() // without one, only a node named localhost matches
		short, _, _ := strings.Cut(host, ".")
		nodes = append(nodes, host, short)
	}
	return nodes, nil
}

// checkNodesExist refuses an unknown node in --nodelist.
func checkNodesExist(c *cli.Context, from *client.Client) error {
	if !c.IsSet("nodelist") {
		return nil
	}
	nodes, err := from.Nodes(c.Context, false)
	if err != nil {
		return err
	}
	known := map[string]bool{"localhost": true}
	for _, node := range nodes {
		known[node.Name] = true
	}
	names, _ := core.ExpandHosts(c.String("nodelist")) // parseNodes has accepted it
	for _, name := range names {
		if !known[name] {
			return slurmcli.Failf(c, "squeue: error: Invalid node name %s: sinfo -N lists the nodes", name)
		}
	}
	return nil
}

func (f *filter) parseRunTime(c *cli.Context, now time.Time) error {
	for flag, over := range map[string]bool{"running-over": true, "running-under": false} {
		if !c.IsSet(flag) {
			continue
		}
		bound, err := notation.ParseTimeLimit(c.String(flag))
		if err != nil {
			return fmt.Errorf("--%s: %w", flag, err)
		}
		f.tests = append(f.tests, func(j *core.Job) bool { return j.State != core.JobPending && j.Ran(now) >= bound == over })
	}
	return nil
}

func (f *filter) passes(j *core.Job) bool {
	names := func(ref core.JobRef) bool { return jobflag.RefersTo(ref, j) }
	return slices.Contains(f.states, j.State) && f.localOwners.Own(j) && !slices.Contains(f.excluded, j.Spec.User) &&
		(f.refs == nil || slices.ContainsFunc(f.refs[j.ID], names) || slices.ContainsFunc(f.refs[j.WholeID()], names)) &&
		!slices.ContainsFunc(f.tests, func(test func(*core.Job) bool) bool { return !test(j) })
}

// fetch returns the jobs that pass the filter, each once. With summary, they may be those of
// [client.Client.JobSummaries].
func (f *filter) fetch(c *cli.Context, from *client.Client, summary bool) ([]*core.Job, error) {
	if err := checkNodesExist(c, from); err != nil {
		return nil, err
	}
	if err := f.resolveUsers(c, from); err != nil {
		return nil, err
	}
	list := func(ctx context.Context, request client.JobFilter) ([]*core.Job, error) {
		found, err := from.ListJobs(ctx, request, summary && !c.IsSet("reservation") && !c.IsSet("licenses"))
		jobflag.WarnOfOrder(c, found.UnknownOrder)
		return found.Jobs, err
	}
	request := client.JobFilter{IDs: slices.Sorted(maps.Keys(f.refs)), Users: f.owners.Names(), States: f.states}
	request.OmitHidden = f.refs == nil && !slurmcli.ShowsHidden(c, "SQUEUE_ALL")
	jobs, err := list(c.Context, request)
	expired := false
	if f.single && err == nil && !slices.ContainsFunc(jobs, f.passes) { // Cromwell takes a job for alive until squeue fails
		expired, err = slurmjob.Expired(c.Context, from, request.IDs[0], f.now)
	}
	if expired || core.KindOf(err) == core.NotFound { // the controller fails the whole request for one unknown ID
		if f.single {
			return nil, slurmcli.Failf(c, "slurm_load_jobs error: %s", slurmjob.InvalidID)
		}
		request.IDs = nil
		jobs, err = list(c.Context, request)
	}
	if err == nil {
		reportInvalidUsers(c, from, jobs)
	}
	seen := map[core.JobID]bool{}
	return slices.DeleteFunc(jobs, func(j *core.Job) bool {
		if len(request.IDs) < 2 { // only a whole job and one of its parts give a record twice
			return !f.passes(j)
		}
		repeated := seen[j.ID]
		seen[j.ID] = true
		return repeated || !f.passes(j)
	}), err
}
