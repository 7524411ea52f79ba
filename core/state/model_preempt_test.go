package state

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// tierNames are the partitions of specifyTiers, called after what becomes of their jobs.
var tierNames = []string{"stays", "cancel", "requeue", "suspend", "urgent", "urgent"}

func specifyTiers(s *core.ClusterSpec) {
	s.Partitions = []core.Partition{{Name: "stays", Default: true}, {Name: "urgent", Tier: 1, Preempt: core.PreemptCancel}}
	for _, name := range tierNames[1:4] {
		s.Partitions = append(s.Partitions, core.Partition{Name: name, Preempt: name})
	}
}

func TestJobsMakeWayAsThePlainModelSays(t *testing.T) {
	compareStateWithModel(t, 700, func(r *replica, _ *model, source *random) {
		r.specify(specifyTiers)
		source.tiers = true
	})
}

// preempt picks victims among what runs on a node, and now and then others.
func (r *random) preempt(v *View, pending []*core.Job) core.Preempt {
	p := core.Preempt{Start: core.Start{Job: r.jobID(v), Nodes: []string{pick(r, nodeNames)}}}
	if len(pending) > 0 {
		p.Job = pick(r, pending).ID
	}
	for on := range v.JobsOn(p.Nodes[0]) {
		if r.IntN(5) > 0 {
			p.Victims = append(p.Victims, on.ID)
		}
	}
	if r.IntN(8) == 0 {
		p.Victims = append(p.Victims, r.jobID(v))
	}
	return p
}

func (m *model) preempt(p core.Preempt, out *planned) {
	victims := m.find(func(_ elementName, e *modelElement) bool {
		return slices.Contains(p.Victims, e.record) && (e.state == core.JobRunning || e.state == core.JobSuspended)
	})
	// What the nodes hold when all of this is over.
	later := func(node string) (used core.Resources, jobs uint32) {
		for name, e := range m.elements {
			if !e.state.Allocated() || !slices.Contains(e.nodes, node) || e.state == core.JobCompleting {
				continue
			}
			held := e.holds(node)
			if slices.Contains(victims, name) {
				if e.fate() != core.PreemptSuspend {
					continue
				}
				held.CPUs = 0
			}
			used = used.Plus(held)
			jobs++
		}
		return used, jobs
	}
	name, ok := m.startable(p.Start, later)
	distinct := slices.Compact(slices.Sorted(slices.Values(p.Victims)))
	if !ok || len(victims) == 0 || len(victims) != len(p.Victims) || len(distinct) != len(p.Victims) || m.elements[name].spec.Partition != "urgent" ||
		slices.ContainsFunc(victims, func(v elementName) bool { return m.elements[v].fate() == "" }) {
		out.Refused++
		return
	}
	for _, victim := range victims {
		e := m.elements[victim]
		e.makesWay = true
		if e.fate() == core.PreemptSuspend {
			e.state, e.stopped = core.JobSuspended, true
			continue
		}
		e.state, e.again = core.JobCompleting, e.fate() == core.PreemptRequeue
	}
	out.Preempted = append(out.Preempted, p.Victims...)
	if name, ok := m.startable(p.Start, m.used); ok {
		out.Started = append(out.Started, m.start(name, p.Nodes))
	}
}

// fate is what becomes of a job that makes way, empty: it does not.
func (e *modelElement) fate() string {
	switch partition := e.spec.Partition; {
	case partition == "requeue" && e.spec.NoRequeue:
		return core.PreemptCancel
	case slices.Contains(tierNames[1:4], partition):
		return partition
	}
	return ""
}

// resume lets everything run on at the end of an entry whose CPUs are free.
func (m *model) resume() {
	stopped := m.find(func(_ elementName, e *modelElement) bool {
		return e.state == core.JobSuspended && e.held == core.NotHeld
	})
	slices.SortFunc(stopped, func(a, b elementName) int { return int(m.elements[a].record) - int(m.elements[b].record) })
	for _, name := range stopped {
		e := m.elements[name]
		if !slices.ContainsFunc(e.nodes, func(node string) bool {
			used, _ := m.used(node)
			return m.nodes[node].capacity.Minus(used).CPUs < modelShare(e.spec, slices.Index(e.nodes, node)).CPUs
		}) {
			e.state, e.stopped, e.makesWay = core.JobRunning, false, false
		}
	}
}
