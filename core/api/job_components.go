package api

import "github.com/rowelhq/rowel/core"

// shareLeadersPayload shows admission rules the script and environment of a heterogeneous job with each of its components.
func shareLeadersPayload(jobs []core.Submission) {
	for i := range jobs {
		jobs[i].Payload = jobs[i-int(jobs[i].Spec.On().HetOffset)].Payload
	}
}

// finishComponents drops the payloads that shareLeadersPayload added. It refuses a heterogeneous job, or adds a warning
// to notes, if a partition has too few nodes to give each of its components its own.
func (d drafter) finishComponents(jobs []core.Submission, notes []string) ([]string, error) {
	nodes := map[string]uint32{} // of the current job, by partition
	for i := range jobs {
		spec := &jobs[i].Spec
		if spec.On().HetOffset == 0 {
			clear(nodes)
		} else {
			jobs[i].Payload = core.Payload{}
		}
		if spec.On().HetSize == 0 || spec.On().Partitions != "" {
			continue
		}
		if nodes[spec.Partition] += spec.Nodes; nodes[spec.Partition] == spec.Nodes {
			continue
		}
		count := nodes[spec.Partition]
		together := core.JobSpec{Name: spec.Name, Partition: spec.Partition, Nodes: count, Tasks: count, CPUsPerTask: 1}
		why := d.view.Rules().WhyInfeasible(together, d.view.Nodes())
		if why == (core.Message{}) {
			continue
		}
		var err error
		if notes, err = noteInfeasible(d.view, spec, core.NewMessage("in_components", why), notes); err != nil {
			return nil, err
		}
		nodes[spec.Partition] = 0
	}
	return notes, nil
}
