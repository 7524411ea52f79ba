package validate

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// dropOverReserved ends the plan at the first start that the earlier ones leave no room beside reserved parts and
// licenses. The next cycle offers that job other nodes, before later jobs have taken them.
func (v *Validator) dropOverReserved() {
	q := v.window.Queue
	if len(v.Starts) == 0 || !q.Limits.Rules.ReservesParts() {
		return
	}
	held := q.Holdings().Clone()
	progress, ended := false, false // a start is kept, so another cycle follows; and a later one was dropped
	v.Starts = slices.DeleteFunc(v.Starts, func(start core.Start) bool {
		planned, nodes := v.planned[start.Job][0], make([]*core.Node, len(start.Nodes))
		v.planned[start.Job] = v.planned[start.Job][1:]
		job := core.Job{Spec: planned.Spec, StartedAt: q.Now}
		needs := slices.Repeat([]core.Resources{planned.Need}, len(nodes)) // partly reserved nodes get only even shares
		for i, name := range start.Nodes {
			nodes[i] = q.Nodes.List[q.Nodes.Rows[name]]
			job.Placements = append(job.Placements, core.Placement{Node: name, Resources: needs[i].From(nodes[i].Free())})
		}
		if planned.Spec.On().MinTime > 0 {
			job.StartedAt = time.Time{} // its time limit may yet be extended
		}
		if ended || q.Limits.Rules.RefusesParts(planned.Spec, nodes, needs, held, q.Now) != (cluster.Verdict{}) {
			ended = progress
			return true
		}
		progress = progress || planned.Spec.On().HetSize == 0
		q.Limits.Rules.Hold(held, &job)
		return false
	})
}
