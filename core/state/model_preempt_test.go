package state

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/plans"
	"github.com/rowelhq/rowel/test/testenv"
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
	testenv.Slow(t)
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
		e.makesWay, e.preemptor = true, p.Job
		if e.fate() == core.PreemptSuspend {
			e.state, e.stopped = core.JobSuspended, true
			continue
		}
		e.state, e.again = core.JobCompleting, e.fate() == core.PreemptRequeue
	}
	out.Preempted = append(out.Preempted, p.Victims...)
	if name, ok := m.startable(p.Start, m.used); ok {
		out.Started = append(out.Started, m.start(name, p.Nodes))
		return
	}
	for _, e := range m.elements {
		if e.state == core.JobSuspended && e.held == core.NotHeld && slices.Contains(e.nodes, p.Nodes[0]) {
			e.makesWay, e.preemptor = true, p.Job
		}
	}
}

// exit tells the preemptor of an element, if it has one, that its processes are gone.
func (m *model) exit(victim *modelElement) {
	for _, e := range m.elements {
		if victim.makesWay && victim.state == core.JobCompleting && e.record == victim.preemptor && e.state == core.JobPending {
			e.freed = m.at
		}
	}
}

// yields reports whether a suspended element leaves free CPUs to a preemptor that has yet to start.
func (m *model) yields(suspended *modelElement) bool {
	exiting := m.find(func(_ elementName, e *modelElement) bool {
		return e.makesWay && e.preemptor == suspended.preemptor && e.state == core.JobCompleting
	})
	return suspended.makesWay && len(m.find(func(_ elementName, e *modelElement) bool {
		return e.record == suspended.preemptor && e.state == core.JobPending && e.held == core.NotHeld &&
			(len(exiting) > 0 || m.at.Sub(e.freed) < plans.StartGrace)
	})) > 0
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
		return e.state == core.JobSuspended && e.held == core.NotHeld && !m.yields(e)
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
