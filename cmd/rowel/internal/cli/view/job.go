package view

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// ArrayTask returns an array element's index, or the pending indexes of an array.
func ArrayTask(j *core.Job) string {
	if j.ArrayMaster() {
		return j.ArrayPending.String()
	}
	return fmt.Sprint(j.ArrayIndex)
}

// EndTime returns a job's actual end time, or else the time at which its limit expires.
func EndTime(j *core.Job) time.Time {
	if !j.EndedAt.IsZero() {
		return j.EndedAt
	}
	end, limited := j.ExpectedEnd()
	if until := j.Paused().Grace.Until; j.InGrace() && (!limited || until.Before(end)) {
		return until
	}
	return end
}

// ErrorFile returns the path of a job's standard error, which defaults to its output file.
func ErrorFile(s *core.JobSpec) string {
	return cmp.Or(s.Error, s.Output)
}

// NodesOrReason returns a job's node list, or its reason in parentheses if it has no nodes.
func NodesOrReason(j *core.Job) string {
	if j.State == core.JobPending || len(j.Placements) == 0 {
		return "(" + j.Reason.String() + ")"
	}
	return core.FoldHosts(j.NodeNames())
}

// NodeCount returns a job's allocated node count, or else the requested minimum.
func NodeCount(j *core.Job) uint32 {
	return cmp.Or(uint32(len(j.Placements)), j.Spec.Nodes)
}

// CPUCount returns a job's allocated CPU count, or else the requested count.
func CPUCount(j *core.Job) uint32 {
	cpus := uint32(0)
	for _, p := range j.Placements {
		cpus += p.CPUs
	}
	return cmp.Or(cpus, j.Spec.Tasks*j.Spec.CPUsPerTask)
}

// TimeLimit formats a time limit as squeue does.
func TimeLimit(limit time.Duration) string {
	if limit == core.Unlimited {
		return "UNLIMITED"
	}
	return notation.Elapsed(limit)
}

// ExpectedStarts returns the pending jobs sorted by expected start, and the estimates by job ID. Jobs without an
// estimate come last, in queue order. It modifies jobs.
func ExpectedStarts(jobs []*core.Job, starts []core.ExpectedStart) ([]*core.Job, map[core.JobID]core.ExpectedStart) {
	known := make(map[core.JobID]core.ExpectedStart, len(starts))
	for _, s := range starts {
		known[s.Job] = s
	}
	waiting := slices.DeleteFunc(jobs, func(j *core.Job) bool { return j.State != core.JobPending })
	slices.SortStableFunc(waiting, func(a, b *core.Job) int {
		x, y := known[a.ID].At, known[b.ID].At
		if x.IsZero() || y.IsZero() {
			return y.Compare(x)
		}
		return x.Compare(y)
	})
	return waiting, known
}

// HetIDSet returns the IDs of a heterogeneous job's components as a range, or "" for another job.
func HetIDSet(j *core.Job) string {
	leader := j.HetLeader()
	if leader == 0 {
		return ""
	}
	return leader.String() + "-" + (leader + core.JobID(j.Spec.On().HetSize) - 1).String()
}
