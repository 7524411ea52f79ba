package queue

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// runner is replaced in tests.
type runner = slurmlive.Runner

// columns are those of squeue --Format that every version from 20.11 has. They include all of a job's free text.
var columns = strings.Fields(`ArrayTaskID JobID ArrayJobID HetJobID State UserID UserName GroupID Name Comment admin_comment WCKey
	Command WorkDir StdOut StdErr StdIn Dependency Reason PriorityLong SubmitTime AccrueTime StartTime BatchFlag
	Partition Account QOS NodeList tres-alloc Licenses EndTime AllocNodes TimeLimit NumNodes`)

// record is a job, a component, an array element, or the elements of an array that Slurm has not split off.
type record struct {
	values  []string // by columns
	indices []uint32 // of an array; otherwise 0
}

// get returns a column, and "" if it is not set.
func (r *record) get(column string) string {
	if value := r.values[slices.Index(columns, column)]; value != "(null)" {
		return value
	}
	return ""
}

func (r *record) number(column string) uint64 { return number(r.get(column)) }

// number returns 0 for anything but digits, such as N/A.
func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

func (r *record) raw() core.JobID    { return core.JobID(r.number("JobID")) }
func (r *record) leader() core.JobID { return core.JobID(r.number("HetJobID")) }
func (r *record) isArray() bool      { return r.get("ArrayTaskID") != "N/A" }
func (r *record) pending() bool      { return r.get("State") == "PENDING" }

// nodes returns those that the job has or had.
func (r *record) nodes() []string {
	names, _ := core.ExpandHosts(r.get("NodeList"))
	return names
}

// usage returns what a running job holds.
func (r *record) usage() core.ExternalUsage {
	tres := slurmattr.ParseTRES(r.get("tres-alloc"))
	licenses, _ := core.ParseGres(strings.NewReplacer("*", ":", ";", ",").Replace(r.get("Licenses")))
	return core.ExternalUsage{
		Partition: r.get("Partition"), Account: r.get("Account"), QOS: r.get("QOS"), User: r.get("UserName"), Nodes: r.get("NodeList"),
		CPUs: uint32(tres.CPUs), MemoryMiB: tres.MemoryMiB, Gres: tres.Gres, Licenses: cmp.Or(licenses, tres.Licenses),
		StartedAt: slurmlive.ParseTime(r.get("StartTime")), EndsAt: slurmlive.ParseTime(r.get("EndTime")),
	}
}

// id is the ID by which dependencies name the record.
func (r *record) id() core.JobID {
	if r.isArray() {
		return core.JobID(r.number("ArrayJobID"))
	}
	return r.raw()
}

// whole is the ID of its array or heterogeneous job, or else its own.
func (r *record) whole() core.JobID { return cmp.Or(r.leader(), r.id()) }

// target names some of the record's indices for scontrol, and no other record.
func (r *record) target(indices []uint32) string {
	switch {
	case r.isArray():
		return fmt.Sprintf("%d_[%s]", r.id(), indexSet(indices, false))
	case r.leader() != 0:
		return fmt.Sprintf("%d+%d", r.leader(), r.raw()-r.leader())
	}
	return r.raw().String()
}

// jobState reduces one of Slurm's states to pending, running, completed or failed. A completing job may yet be requeued.
func jobState(text string) core.JobState {
	switch name, _, _ := strings.Cut(text, " "); name {
	case "COMPLETED":
		return core.JobCompleted
	case "CANCELLED", "FAILED", "TIMEOUT", "NODE_FAIL", "PREEMPTED", "BOOT_FAIL", "DEADLINE", "OUT_OF_MEMORY":
		return core.JobFailed
	case "PENDING", "REQUEUED", "REQUEUE_HOLD", "REQUEUE_FED", "SPECIAL_EXIT", "RESV_DEL_HOLD":
		return core.JobPending
	}
	return core.JobRunning
}

// indexSet returns the set of indices in any order, with or without ranges such as 1-9:2.
func indexSet(indices []uint32, steps bool) core.IndexSet {
	var ranges []core.IndexRange
	for rest := slices.Compact(slices.Sorted(slices.Values(indices))); len(rest) > 0; {
		step, n := uint32(1), 1
		if steps && len(rest) > 2 && rest[1]-rest[0] == rest[2]-rest[1] {
			step = rest[1] - rest[0]
		}
		for n < len(rest) && rest[n] == rest[n-1]+step {
			n++
		}
		ranges = append(ranges, core.IndexRange{First: rest[0], Last: rest[n-1], Step: step})
		rest = rest[n:]
	}
	set, _ := core.NewIndexSet(ranges) // Slurm's indices are far below the limit
	return set
}

// readQueue returns all jobs that Slurm lists, by their raw IDs. It has squeue print each array element, because squeue
// otherwise merges records that differ.
func readQueue(ctx context.Context, run runner) ([]*record, error) {
	byID := map[string]*record{}
	err := run.Squeue(ctx, columns, []string{"--all", "--array", "--states=all"}, func(cells []string) error {
		r := byID[cells[1]]
		if r == nil {
			r = &record{values: slices.Clone(cells)}
			byID[cells[1]] = r
		}
		r.indices = append(r.indices, uint32(number(cells[0])))
		return nil
	})
	records := slices.SortedFunc(maps.Values(byID), func(a, b *record) int { return cmp.Compare(a.raw(), b.raw()) })
	for _, r := range records {
		slices.Sort(r.indices)
	}
	return records, err
}

// renameUsers gives the owners of jobs the cluster's names.
func renameUsers(ctx context.Context, run *move.Run, records []*record) error {
	users := make([]string, len(records))
	for i, r := range records {
		users[i] = r.get("UserName")
	}
	names, err := run.UserNames(ctx, users...)
	column := slices.Index(columns, "UserName")
	for _, r := range records {
		r.values[column] = names.Of(r.values[column])
	}
	return err
}
