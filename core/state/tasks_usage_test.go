package state

import (
	"fmt"
	"runtime"
	"testing"
	"time"
	"unsafe"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// spread returns a replica with a job that runs on n1 and n2.
func spread(t testing.TB, r *replica) core.JobID {
	r.addNode("n1", 1, 0)
	r.addNode("n2", 1, 0)
	return r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Nodes, s.Tasks = 2, 2 }))[0], "n1", "n2")
}

// used tells what tasks of a job's first attempt used on a node.
func used(id core.JobID, node string, seconds time.Duration, maxRSS uint64) core.ReportUsage {
	return core.ReportUsage{Nodes: []core.NodeUsage{{Job: id, Attempt: 1, Node: node, Usage: core.Usage{CPUTime: seconds * time.Second, MaxRSS: maxRSS}}}}
}

// busyWithUsage returns a replica with a job that is over and has used both its nodes.
func busyWithUsage(t testing.TB) *replica {
	r := newReplica(t)
	r.Reach(feature.RetiredPayloads - 1) // as the version that wrote snapshot 7
	id := spread(t, r)
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobCompleted, Usage: core.Usage{CPUTime: time.Second, MaxRSS: 7}}}})
	r.accepted(used(id, "n2", 2, 5))
	return r
}

func TestUsageOfOtherNodesIsAddedOnceHoweverOftenItIsTold(t *testing.T) {
	r := busyWithUsage(t)
	id := core.JobID(1)
	want(t, "in all", r.View().Job(id).Usage, core.Usage{CPUTime: 3 * time.Second, MaxRSS: 7})
	before := r.View()
	r.accepted(used(id, "n2", 4, 9))
	want(t, "in all", r.View().Job(id).Usage, core.Usage{CPUTime: 5 * time.Second, MaxRSS: 9})
	want(t, "on n2 in the view before", before.Job(id).Placements[1].Usage.CPUTime, 2*time.Second)
	for _, other := range []core.ReportUsage{used(id, "n1", 50, 50), used(id, "n3", 50, 50), used(99, "n2", 50, 50)} {
		r.accepted(other)
	}
	want(t, "in all", r.View().Job(id).Usage, core.Usage{CPUTime: 5 * time.Second, MaxRSS: 9})
	want(t, "state", r.View().Job(id).State, core.JobCompleted)
}

func TestUsageToldBeforeTheEndIsKept(t *testing.T) {
	r := newReplica(t)
	id := spread(t, r)
	r.accepted(used(id, "n2", 2, 5))
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobCompleted, Usage: core.Usage{CPUTime: time.Second}}}})
	want(t, "in all", r.View().Job(id).Usage, core.Usage{CPUTime: 3 * time.Second, MaxRSS: 5})
}

func TestUsageOfAnAttemptIsNotTheNextOnes(t *testing.T) {
	r := newReplica(t)
	id := spread(t, r)
	one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "root"})
	r.report(id, core.JobCancelled)
	seen := r.index
	r.accepted(used(id, "n2", 2, 5))
	want(t, "of the attempt that ended", attempts(r)[0].Usage.CPUTime, 2*time.Second)
	want(t, "attempts", len(attempts(r)), 1)
	want(t, "index", attempts(r)[0].ModifyIndex, seen+1) // the history follows it
	want(t, "of the job that waits", r.View().Job(id).Usage, core.Usage{})
}

func TestSystemTimeAddsUpOverNodes(t *testing.T) {
	r := newReplica(t)
	id := spread(t, r)
	other := used(id, "n2", 5, 0)
	other.Nodes[0].SystemTime = 2 * time.Second
	r.accepted(other)
	end := core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted, SystemTime: time.Second}
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{end}})
	r.accepted(other)
	want(t, "system time", r.View().Job(id).SystemTime(), 3*time.Second)
}

func TestUsageOfAWideJobCopiesItsPlacementsOnce(t *testing.T) {
	const nodes = 500
	for _, requeued := range []bool{false, true} {
		r := newReplica(t)
		var names []string
		var all core.ReportUsage
		for i := range nodes {
			names = append(names, fmt.Sprint("n", i))
			r.addNode(names[i], 1, 0)
			all.Nodes = append(all.Nodes, used(1, names[i], 1, 0).Nodes...)
		}
		all.Cleared = all.Nodes[1:]
		id := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Nodes, s.Tasks = nodes, nodes }))[0], names...)
		one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "root"})
		if requeued {
			r.report(id, core.JobCancelled)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r.accepted(all)
		runtime.ReadMemStats(&after)
		if copies := (after.TotalAlloc - before.TotalAlloc) / uint64(nodes*unsafe.Sizeof(core.Placement{})); copies > nodes/2 {
			t.Errorf("requeued %v: the command allocated as much as %d copies of the placements", requeued, copies)
		}
		if requeued {
			want(t, "CPU time", attempts(r)[0].Usage.CPUTime, (nodes-1)*time.Second)
		} else {
			want(t, "CPU time", r.View().Job(id).Usage.CPUTime, (nodes-1)*time.Second)
			want(t, "jobs on the last node", r.View().Node(names[nodes-1]).Jobs, 0)
		}
	}
}
