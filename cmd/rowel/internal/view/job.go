package view

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

func ArrayTask(j *core.Job) string {
	if j.ArrayMaster() {
		return j.ArrayPending.String()
	}
	return fmt.Sprint(j.ArrayIndex)
}

// EndTime returns when a job ended, or will at the latest.
func EndTime(j *core.Job) time.Time {
	if !j.EndedAt.IsZero() {
		return j.EndedAt
	}
	end, _ := j.ExpectedEnd()
	return end
}

func ErrorFile(s *core.JobSpec) string {
	if s.Error == "" {
		return s.Output
	}
	return s.Error
}

// NodesOrReason returns where a job runs or, in parentheses, why it does not.
func NodesOrReason(j *core.Job) string {
	if j.State == core.JobPending || len(j.Placements) == 0 {
		return "(" + j.Reason.String() + ")"
	}
	return core.FoldHosts(PlacementNodes(j))
}

func PlacementNodes(j *core.Job) []string {
	names := make([]string, len(j.Placements))
	for i, p := range j.Placements {
		names[i] = p.Node
	}
	return names
}

// NodeCount returns how many nodes a job has, or asks for at least.
func NodeCount(j *core.Job) uint32 {
	return cmp.Or(uint32(len(j.Placements)), j.Spec.Nodes)
}

// CPUCount returns how many CPUs a job has, or asks for.
func CPUCount(j *core.Job) uint32 {
	cpus := uint32(0)
	for _, p := range j.Placements {
		cpus += p.CPUs
	}
	return cmp.Or(cpus, j.Spec.Tasks*j.Spec.CPUsPerTask)
}

func TimeLimit(limit time.Duration) string {
	if limit == core.Unlimited {
		return "UNLIMITED"
	}
	return notation.Elapsed(limit)
}

// ExpectedStarts pairs the jobs that wait with when they are expected to start; those of
// which nothing is known come last, in the order of the queue.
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
