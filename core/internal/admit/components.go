package admit

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// ShareLeadersPayload shows admission rules the script and environment of a heterogeneous job with each of its components.
func ShareLeadersPayload(jobs []core.Submission) {
	for i := range jobs {
		jobs[i].Payload = jobs[i-int(jobs[i].Spec.On().HetOffset)].Payload
	}
}

// FinishComponents drops the payloads that ShareLeadersPayload added. It refuses a heterogeneous job, or adds a warning
// to notes, if a partition has too few nodes for all the components that can use no others.
func FinishComponents(view *state.View, jobs []core.Submission, notes []string) (_ []string, err error) {
	rules, warned := view.Rules(), -1
	for i := range jobs {
		spec, leader, count := &jobs[i].Spec, i-int(jobs[i].Spec.On().HetOffset), uint32(0)
		if i != leader {
			jobs[i].Payload = core.Payload{}
		}
		for _, other := range jobs[leader:][:spec.On().HetSize] {
			if other.Spec.On().Partitions == "" && rules.Covers(spec.Partition, other.Spec.Partition) {
				count += other.Spec.Nodes
			}
		}
		if count <= spec.Nodes || spec.On().Partitions != "" || leader == warned {
			continue
		}
		together := core.JobSpec{Name: spec.Name, Partition: spec.Partition, Nodes: count, Tasks: count, CPUsPerTask: 1}
		if why := rules.WhyInfeasible(together, view.Nodes()); why != (core.Message{}) {
			warned = leader
			if notes, err = noteInfeasible(view, spec, core.NewMessage("in_components", why), notes); err != nil {
				return nil, err
			}
		}
	}
	return notes, nil
}
