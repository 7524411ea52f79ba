package sacctfile

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A command line has no quotes, and a job_submit plugin or an operator may have changed the job. So a column that
// contradicts an option wins.

// forget makes a request one that was submitted without some options.
func (r *request) forget(options ...string) {
	r.Options = slices.DeleteFunc(slices.Clone(r.Options), func(name string) bool { return slices.Contains(options, name) })
}

var gresOptions = []string{"gres", "gpus", "gpus-per-node", "gpus-per-task", "gpus-per-socket", "tres-per-task"}

// dropContradictedSize removes the nodes and GPUs that ReqTRES contradicts. It reports whether the size needs the columns.
// A ReqTRES without GPUs contradicts none, because a site may not track them.
func (r *request) dropContradictedSize(row *row) (contradicted bool) {
	spec, recorded := &r.Spec, &row.requested
	asked := cluster.Asked(spec, spec.Nodes)
	if recorded.nodes > 0 && r.gives("nodes") && asked.Nodes != recorded.nodes {
		r.forget("nodes")
		contradicted = true
	}
	sameSize := recorded.nodes == asked.Nodes && recorded.cpus == asked.CPUs
	knowsGPUs := r.complete || r.gives("gpus") || sameSize
	if gpus := recorded.gpus.total(); knowsGPUs && gpus > 0 && gpus != uint64(asked.Gres.Count(core.GresGPU)) {
		r.forget(gresOptions...)
		spec.Gres, spec.Terms.GresPerJob, spec.Terms.GresPerTask = "", "", ""
		contradicted = true
	}
	return contradicted || (recorded.cpus > 0 && asked.CPUs != recorded.cpus)
}

// contradictedNodes reports whether a job ran without the nodes that its request lists, or on those that it excludes.
func contradictedNodes(terms *core.Terms, nodeList string) (listed, excluded bool) {
	if terms.NodeList == "" && terms.Exclude == "" {
		return false, false
	}
	ran, err := core.ExpandHosts(nodeList)
	if err != nil || len(ran) == 0 {
		return false, false
	}
	hasAny := func(list string) bool {
		names, _ := core.ExpandHosts(list) // the request is valid
		return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(ran, name) })
	}
	return terms.NodeList != "" && !hasAny(terms.NodeList), hasAny(terms.Exclude)
}
