package sacct

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// query selects jobs and steps.
type query struct {
	filter     client.HistoryFilter // the part that the controller applies, without IDs, states and times
	owners     slurmjob.Owners      // only if the controller cannot filter by them
	refs       []jobflag.StepRef
	states     []core.JobState
	byState    bool // --state is given, possibly only with states that Rowel does not have
	window     window
	conditions []func(*core.Job) bool

	expandArrays bool
	wholeHetJob  *bool // nil: a leader's ID selects all components, and any other filter only those that pass it
}

func selectionFlags() []cli.Flag {
	return append(jobflag.HistoryFlags(),
		&cli.StringSliceFlag{
			Name: "jobs", Aliases: []string{"j"},
			Usage: "`LIST` only these jobs or steps: 7,8.0,9.batch (default: no filter)",
		},
		&cli.StringSliceFlag{
			Name: "user", Aliases: []string{"u", "uid", "users"},
			Usage: "`LIST` only jobs of these users (default: you; all users for root or with --jobs)",
		},
		&cli.BoolFlag{Name: "allusers", Aliases: []string{"a"}, Usage: "jobs of all users"},
		&cli.StringSliceFlag{
			Name: "state", Aliases: []string{"s", "states"},
			Usage: "`STATES` only jobs in these states (default: no filter)",
		},
		&cli.StringFlag{
			Name: "starttime", Aliases: []string{"S"},
			Usage: "`TIME` omit jobs that ended before this time (default: midnight, or no limit with --jobs)",
		},
		&cli.StringFlag{
			Name: "endtime", Aliases: []string{"E"},
			Usage: "`TIME` only jobs that started before this time (default: now)",
		},
		&cli.BoolFlag{Name: "completion", Aliases: []string{"c"}, Usage: "only finished jobs, without steps"},
		&cli.StringFlag{Name: "file", Aliases: []string{"f"}, Usage: "`PATH` refused: Rowel has no job completion files"},
		&cli.BoolFlag{Name: "allclusters", Aliases: []string{"L"}, Usage: "use all clusters, which is this one"},
		command.OptionalValue(&cli.StringFlag{
			Name:  "whole-hetjob",
			Usage: "`yes|no` show all components of a heterogeneous job if one is selected (default: only for the leader's ID)",
		}),
	)
}

func parseQuery(c *cli.Context, now time.Time) (q *query, err error) {
	if c.IsSet("file") {
		return nil, command.UsageErrorf("%s: --file is not supported: read job completion files with Slurm's sacct",
			command.Name(c))
	}
	owners := slurmjob.Owners(c.StringSlice("user"))
	q = &query{filter: client.HistoryFilter{Users: owners.Names(), Complete: true}, expandArrays: c.Bool("array")}
	if q.refs, err = jobflag.ParseStepRefs(c.StringSlice("jobs")); err != nil {
		return nil, command.UsageErrorf("%s: fatal: Bad job/step specified: %w", command.Name(c), err)
	}
	if c.IsSet("whole-hetjob") {
		whole, known := map[string]bool{"": true, "y": true, "yes": true, "n": false, "no": false}[strings.ToLower(c.String("whole-hetjob"))]
		if !known {
			return nil, command.UsageErrorf("%s: Invalid --whole-hetjob value %.80q: use yes or no", command.Name(c), c.String("whole-hetjob"))
		}
		q.wholeHetJob = &whole
	}
	if len(q.refs) == 0 && wantsPayloads(c) {
		return nil, command.UsageErrorf("%s: --batch-script and --env-vars require --jobs", command.Name(c))
	}
	if len(q.refs)+len(owners) == 0 && !c.Bool("allusers") && os.Getuid() != 0 {
		q.filter.Users = []string{jobflag.UserName()}
	}
	if err := q.setStates(command.SplitList(strings.Join(c.StringSlice("state"), ","))); err != nil {
		return nil, command.UsageErrorf("%s: --state: %w", command.Name(c), err)
	}
	if q.window, err = parseWindow(c, now); err != nil {
		return nil, err
	}
	if q.conditions, err = parseConditions(c); err != nil {
		return nil, err
	}
	if len(owners.Names()) < len(owners) {
		q.owners = owners
	}
	return q, jobflag.ApplyHistoryFlags(c, &q.filter)
}

func (q *query) setStates(names []string) (err error) {
	q.states, err = slurmfmt.ParseJobStates(names)
	if q.byState = len(names) > 0; slices.Contains(q.states, core.JobRunning) {
		q.states = append(q.states, core.JobCompleting) // sacct shows it as RUNNING
	}
	return err
}

// fetch returns the selected jobs in Slurm's order.
func (q *query) fetch(ctx context.Context, from *client.Client, options *acctfields.Options, warn func(string)) ([]*core.Job, error) {
	q.window = q.window.withDefaults(options.Now, len(q.refs) > 0, q.byState)
	filter := q.filter
	filter.Since, filter.Limit = q.window.start, maxJobs
	for _, ref := range q.refs {
		filter.IDs = append(filter.IDs, ref.Job.ID)
	}
	if !slices.ContainsFunc(q.states, func(s core.JobState) bool { return !s.Terminal() }) {
		filter.States = q.states
	}
	if !q.window.end.IsZero() {
		filter.SubmittedBefore = q.window.end.Add(time.Second)
	}
	filter.Attempts = true // of an imported job, Slurm shows the last attempt that is selected
	jobs, truncated, err := from.History(ctx, filter)
	if err != nil {
		return nil, err
	}
	if q.owners, err = username.Widen(ctx, from, q.owners); err != nil {
		return nil, err
	}
	if truncated {
		warn(fmt.Sprintf("only the newest %d jobs were searched: narrow the selection", maxJobs))
	}
	if q.expandArrays {
		jobs = expandArrays(jobs)
	}
	jobs = slices.DeleteFunc(jobs, func(j *core.Job) bool { return !q.matches(j, options) })
	if !q.filter.Attempts {
		jobs = withoutDuplicates(jobs)
	}
	if q.wholeHetJob != nil && *q.wholeHetJob {
		jobs, err = q.withAllComponents(ctx, from, jobs)
	}
	slices.SortStableFunc(jobs, compareJobs)
	return jobs, err
}

// withoutDuplicates removes earlier attempts, except the earlier sizes of an imported job.
func withoutDuplicates(jobs []*core.Job) []*core.Job {
	var resized []*core.Job
	jobs = slices.DeleteFunc(jobs, func(j *core.Job) bool {
		state, _ := j.Imported().Get("State")
		if state == "RESIZING" {
			resized = append(resized, j)
		}
		return state == "RESIZING" || j.QueuedAgain() && j.Imported() == ""
	})
	return append(core.WithoutSuperseded(jobs), resized...)
}

// withAllComponents completes the heterogeneous jobs among the selected ones, and widens the references to match.
func (q *query) withAllComponents(ctx context.Context, from *client.Client, jobs []*core.Job) ([]*core.Job, error) {
	filter := client.HistoryFilter{Attempts: q.filter.Attempts, Archive: q.filter.Archive, Limit: maxJobs}
	for _, j := range jobs {
		if j.HetLeader() == 0 {
			continue
		}
		filter.IDs = append(filter.IDs, j.HetLeader())
		for i, ref := range q.refs {
			if jobflag.RefersTo(ref.Job, j) {
				q.refs[i].Job = core.JobRef{ID: j.HetLeader()}
			}
		}
	}
	if len(filter.IDs) == 0 {
		return jobs, nil
	}
	filter.IDs = slices.Compact(filter.IDs)
	components, _, err := from.History(ctx, filter)
	return append(slices.DeleteFunc(jobs, func(j *core.Job) bool { return j.HetLeader() != 0 }), components...), err
}

func (q *query) matches(j *core.Job, options *acctfields.Options) bool {
	alone := q.wholeHetJob != nil && !*q.wholeHetJob && j.HetLeader() != 0
	named := func(ref jobflag.StepRef) bool {
		return jobflag.RefersTo(ref.Job, j) && (!alone || ref.Job.Offset != nil || ref.Job.ID == j.ID)
	}
	switch {
	case len(q.refs) > 0 && !slices.ContainsFunc(q.refs, named), !q.owners.Own(j):
		return false
	case slices.ContainsFunc(q.conditions, func(holds func(*core.Job) bool) bool { return !holds(j) }):
		return false
	case q.byState:
		return slices.ContainsFunc(q.states, func(s core.JobState) bool { return q.window.hadState(j, s, options) })
	case len(q.refs) > 0:
		return q.window.overlaps(j.SubmittedAt, j.EndedAt)
	}
	return q.window.wasEligible(j, j.EndedAt, options)
}

// compareJobs orders by submission, an array's elements by index with the pending ones last, and attempts by number.
func compareJobs(a, b *core.Job) int {
	index := func(j *core.Job) uint32 {
		if j.ArrayMaster() {
			return math.MaxUint32
		}
		return j.ArrayIndex
	}
	group := func(j *core.Job) core.JobID {
		if j.Imported() != "" { // within a second, Slurm lists arrays last
			return j.ArrayID
		}
		return j.PayloadID()
	}
	return cmp.Or(a.SubmittedAt.Compare(b.SubmittedAt), cmp.Compare(group(a), group(b)),
		cmp.Compare(index(a), index(b)), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Attempt, b.Attempt),
		cmp.Compare(slurmjob.Of(a).Restarts(), slurmjob.Of(b).Restarts()))
}

// expandArrays returns a separate record for each pending array element.
func expandArrays(jobs []*core.Job) []*core.Job {
	var all []*core.Job
	for _, j := range jobs {
		if !j.ArrayMaster() {
			all = append(all, j)
		}
		for index := range j.ArrayPending.All() {
			all = append(all, new(j.Element(index)))
		}
	}
	return all
}
