package api

import "github.com/rowelhq/rowel/core"

// levelOfCPULayout is the feature level from which jobs can have a core.CPULayout.
const levelOfCPULayout = 4

// restrictToPlainCores serves --hint=nomultithread during a rolling upgrade as the older controllers do: on nodes
// with one thread per core.
func restrictToPlainCores(spec *core.JobSpec) {
	if on := spec.Terms; on != nil && on.Layout == (core.CPULayout{ThreadsPerCore: 1}) {
		on.Layout, on.Constraint = core.CPULayout{}, core.JoinConstraints(on.Constraint, core.LabelThreads+"=1")
	}
}
