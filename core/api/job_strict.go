package api

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// preferMostNodes makes a job with a node range, such as --nodes=2-4, take as many nodes as are free. It does not
// apply to the range that follows from --ntasks alone.
func preferMostNodes(job *core.Submission) {
	spec := &job.Spec
	given := func(option string) bool { return slices.Contains(job.Options, option) }
	if spec.MaxNodes <= spec.Nodes || !given("nodes") || given("use-min-nodes") {
		return
	}
	terms := *spec.On()
	terms.Spread = true
	if perNode := terms.TasksPerNode; perNode > 1 && !given("ntasks") && spec.Tasks == spec.Nodes*perNode {
		// Each further node brings its own tasks, so the share of a node must not shrink.
		if !terms.Overcommit {
			cpus := min(uint64(perNode)*uint64(spec.CPUsPerTask), core.MaxCPUsPerTask)
			terms.CPUsPerNode = max(terms.CPUsPerNode, uint32(cpus))
		}
		spec.Gres, terms.GresPerTask = spec.Gres.Plus(terms.GresPerTask.Times(perNode)), ""
	}
	spec.Terms = &terms
}

// noteAllMemory records an explicit request for 0 memory, which the amounts cannot tell from no request.
func noteAllMemory(job *core.Submission) {
	given := slices.Contains(job.Options, "mem") || slices.Contains(job.Options, "mem-per-cpu")
	if given && !job.Spec.RequestsMemory() {
		terms := *job.Spec.On()
		terms.AllMemory, job.Spec.Terms = true, &terms
	}
}

// checkDeadline refuses a job that could not finish by its deadline even if it started as early as it may.
func checkDeadline(spec *core.JobSpec, now time.Time) error {
	latest, limited := (&core.Job{Spec: spec}).Latest()
	if !limited || !latest.Before(now) && !latest.Before(spec.On().Begin) {
		return nil
	}
	return core.Errorf(core.Invalid, "Requested time limit is invalid: the job cannot finish by its deadline, %s; "+
		"give a later --deadline, a shorter --time or an earlier --begin", spec.On().End.UTC().Format(time.RFC3339))
}

// checkFeasible adds a warning to notes if no registered nodes could ever run a job. In strict mode it refuses the job.
func checkFeasible(view *state.View, spec *core.JobSpec, notes []string) ([]string, error) {
	why := view.Rules().Infeasible(*spec, view.Nodes())
	switch {
	case why == "":
		return notes, nil
	case view.Rules().Spec().Slurm.Strict:
		return nil, core.Errorf(core.Invalid, "%s", why)
	}
	return append(notes, "warning: "+why+"; the job cannot start until such nodes join the cluster"), nil
}
