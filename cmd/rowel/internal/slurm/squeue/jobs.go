package squeue

import (
	"cmp"
	"maps"
	"runtime/debug"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func listJobs(c *cli.Context, now time.Time) error {
	format, order := defaultFormat, "P,t,-p"
	switch {
	case c.Bool("start"):
		format, order = startFormat, "S"
	case c.Bool("only-job-state"):
		format = stateFormat
	case c.Bool("long"):
		format = longFormat
	}
	fields := JobFields(Style{now, slurmfmt.Units{NoConvert: c.Bool("noconvert")}, c.Bool("expand-patterns")})
	layout, compare, err := parseFormat(c, fields, format, order)
	if err != nil {
		return err
	}
	wanted, err := parseFilter(c, now)
	if err != nil {
		return err
	}
	summary := !c.Bool("start") && !slurmcli.WantsDocument(c) &&
		!slices.ContainsFunc(usedFields(c, layout, fields), func(name string) bool { return !inSummary(name) })
	gcPercent := 800 // nearly all that is allocated is needed until the end
	if summary {
		gcPercent = -1
	}
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	return query(c, shows(c, layout, fields, "Cluster"), func(from *client.Client, cluster string) error {
		waiting := time.AfterFunc(slowAnswer, useHugePages)
		records, err := wanted.fetch(c, from, summary)
		waiting.Stop()
		if err != nil {
			return err
		}
		jobs := slurmjob.Wrap(wanted.rows(c, records), cluster)
		if c.Bool("start") || shows(c, layout, fields, "StartTime", "EndTime", "SchedNodes") {
			err = slurmjob.LoadExpected(c.Context, from, jobs)
		}
		if err == nil && shows(c, layout, fields, "NumNodes") {
			err = slurmjob.LoadNodeCounts(c.Context, from, jobs)
		}
		if err == nil && shows(c, layout, fields, "DerivedEC") {
			err = slurmjob.LoadDerived(c.Context, from, jobs)
		}
		if err != nil {
			return err
		}
		sortStable(jobs, compare)
		switch {
		case !slurmcli.WantsDocument(c):
			return writeTable(c, layout, jobs, cluster, now)
		case c.Bool("only-job-state"):
			return slurmcli.WriteDocument(c, cluster, "openapi_job_state_resp", slurmfmt.Object{"jobs": slurmjob.StatesJSON(jobs)})
		}
		return slurmjob.WriteDocument(c, from, cluster, jobs, now)
	})
}

// inSummary reports whether the value of a field is the same for a job from [client.Client.JobSummaries].
func inSummary(field string) bool {
	switch field {
	case "JobArrayID", "JobID", "ArrayJobID", "ArrayTaskID", "Name", "UserName", "UserID", "GroupName", "GroupID",
		"Account", "Partition", "QOS", "Cluster", "StateCompact", "State", "Reason", "ReasonList", "NodeList", "BatchHost",
		"Priority", "PriorityLong", "Nice", "TimeLimit", "TimeLeft", "TimeUsed", "PendingTime", "SubmitTime", "NumNodes",
		"MaxNodes", "NumTasks", "cpus-per-task", "MinMemory", "tres-per-node":
		return true
	}
	return false
}

// sortStable needs far fewer comparisons than slices.SortStableFunc. The controller lists jobs by priority, so grouping
// them by partition and state leaves them sorted for the default order, which the sort then only confirms.
func sortStable(jobs []job, compare func(a, b job) int) {
	type kind struct {
		partitions string
		state      core.JobState
		held       bool
	}
	byKind := map[kind][]int{}
	for i, j := range jobs {
		k := kind{j.Partitions(), j.State, j.Held != core.NotHeld}
		byKind[k] = append(byKind[k], i)
	}
	before := slices.Clone(jobs)
	order := func(a, b int) int { return cmp.Or(compare(before[a], before[b]), a-b) }
	positions := slices.Concat(slices.SortedFunc(maps.Values(byKind), func(a, b []int) int { return order(a[0], b[0]) })...)
	slices.SortFunc(positions, order)
	for i, position := range positions {
		jobs[i] = before[position]
	}
}

// rows returns one record for each line of output.
func (f *filter) rows(c *cli.Context, records []*core.Job) []*core.Job {
	rows, byPartition := make([]*core.Job, 0, len(records)), c.Bool("priority")
	for _, j := range records {
		versions := []*core.Job{j}
		if byPartition && j.State == core.JobPending {
			versions = f.byPartition(j)
		}
		for _, j := range versions {
			if !j.ArrayMaster() {
				rows = append(rows, j)
				continue
			}
			named := f.namedElements(j)
			single := named.Len() == 1 && j.ArrayPending.Len() > 1
			rows = append(rows, pendingElements(j, named, single || c.Bool("array"))...)
		}
	}
	return rows
}

// byPartition returns a copy of a pending job for each of its partitions that passes the filter.
func (f *filter) byPartition(j *core.Job) (copies []*core.Job) {
	for _, partition := range j.Spec.Partitions() {
		if record := j.InPartition(partition); f.passes(record) {
			copies = append(copies, record)
		}
	}
	return copies
}

// pendingElements returns the given elements of a pending array, as one record or as one each.
func pendingElements(array *core.Job, indexes core.IndexSet, separate bool) (records []*core.Job) {
	if !separate {
		record := *array
		record.ArrayPending = indexes
		return []*core.Job{&record}
	}
	for index := range indexes.All() {
		records = append(records, new(array.Element(index)))
	}
	return records
}

// namedElements returns the pending elements of an array that --jobs selects.
func (f *filter) namedElements(array *core.Job) core.IndexSet {
	var indexes []uint32
	for _, ref := range f.refs[array.ArrayID] {
		if ref.Index == nil {
			return array.ArrayPending
		}
		if array.ArrayPending.Contains(*ref.Index) {
			indexes = append(indexes, *ref.Index)
		}
	}
	slices.Sort(indexes)
	var ranges []core.IndexRange
	for _, index := range slices.Compact(indexes) {
		if last := len(ranges) - 1; last >= 0 && ranges[last].Last+1 == index {
			ranges[last].Last = index
		} else {
			ranges = append(ranges, core.IndexRange{First: index, Last: index, Step: 1})
		}
	}
	if named, err := core.NewIndexSet(ranges); err == nil && !named.Empty() {
		return named
	}
	return array.ArrayPending
}
