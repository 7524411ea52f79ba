package plugincmd

import (
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/comparison"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// unmatchedPartition has all nodes and no limits.
const unmatchedPartition = "unmatched-jobs"

// moveUnmatchedJobs gives unmatchedPartition the jobs that Slurm ran and a replay did not, and reports whether there are any.
// A slurm.conf lacks reservations, the exemptions of a QOS, and its own earlier versions.
func (s *workload) moveUnmatchedJobs(replayed *simulation.Replayed) bool {
	if replayed.Unfit == 0 {
		return false
	}
	unmatched, position := map[*simulation.Request]bool{}, 0
	for request, run := range s.Jobs() {
		wait := replayed.Waits[position]
		position++
		if !run.Background && (wait == simulation.Refused || wait == simulation.NeverStarted) {
			unmatched[request] = true
		}
	}
	for request := range unmatched {
		request.Parts = view.List(request.Parts, asUnmatched)
		s.Gaps.Add("they cannot run under slurm.conf, so they get a partition of all nodes, "+
			"and lose their constraints, node lists, licenses and reservations", len(request.Jobs()))
	}
	unlimited := core.JobRules{
		MaxMemory:     core.MemoryRule{PerNode: core.MaxMemoryMiB},
		DefaultMemory: core.MemoryRule{PerCPU: 1}, // otherwise the maximum is also the default
	}
	spec := s.baseline.Spec // all sides share it
	spec.Partitions = append(spec.Partitions, core.Partition{Name: unmatchedPartition, Jobs: unlimited})
	return len(unmatched) > 0
}

// asUnmatched returns a copy of a submission for unmatchedPartition.
func asUnmatched(original *core.Submission) *core.Submission {
	job, terms := *original, *original.Spec.On()
	job.Spec.Partition, terms.Partitions = core.SplitPartitions(unmatchedPartition)
	terms.Constraint, terms.Prefer = "", ""
	terms.NodeList, terms.Exclude = "", ""
	terms.Reservation, terms.Licenses = "", ""
	terms.TmpMiB, terms.CPUsPerNode = 0, 0
	terms.Layout = core.CPULayout{}
	terms.End = time.Time{}
	job.Spec.Terms = &terms
	return &job
}

// checkSomeJobRan fails if refusals have left a side without jobs, whose waits would all read 0.
func checkSomeJobRan(replays *comparison.Input) error {
	for _, side := range []*comparison.Side{&replays.Simulated, replays.Changed} {
		if side == nil {
			continue
		}
		if run := side.Runs[0]; run.Jobs == 0 && len(run.Refusals) > 0 {
			first := slices.Min(slices.Collect(maps.Keys(run.Refusals)))
			return core.Errorf(core.Invalid, "no job ran under %s: give nodes and a specification that fit the jobs; the first refusal: %s",
				side.Name, view.Printable(run.Refusals[first]))
		}
	}
	return nil
}
