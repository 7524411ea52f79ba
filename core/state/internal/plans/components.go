package plans

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A plan starts all components of a heterogeneous job or none. It lists them next to each other and in order, either as
// starts or as preemptions, of which some may have no victims.

// leadingComponents returns how many of the first proposals are for one heterogeneous job, or 0 if the first is for
// another job. idAt returns the job of each of count proposals.
func (ap *Applier) leadingComponents(count int, idAt func(int) core.JobID) (n int) {
	first := ap.Job(idAt(0))
	if first == nil || first.HetLeader() == 0 {
		return 0
	}
	end := first.HetLeader() + core.JobID(first.Spec.On().HetSize)
	for n < count && idAt(n) == first.ID+core.JobID(n) && idAt(n) < end {
		n++
	}
	return n
}

// startComponents starts the components of one job, or preempts for them, or returns why it does neither.
func (ap *Applier) startComponents(parts []core.Preempt, plan *core.Plan, planned *core.Planned) error {
	first := ap.Job(parts[0].Job)
	if len(parts) != int(first.Spec.On().HetSize) {
		return core.Refuse(core.Invalid, "plan_components_missing", first.HetLeader())
	}
	var nodes []string
	preempts := false
	for _, part := range parts {
		undo, err := ap.adapt(part.Start)
		defer undo()
		if err != nil {
			return err
		}
		nodes, preempts = append(nodes, part.Nodes...), preempts || len(part.Victims) > 0
	}
	if twice, found := repeated(nodes); found {
		return core.Refuse(core.Invalid, "plan_node_twice", first.ID.String(), twice)
	}
	if preempts {
		return ap.preempt(parts, plan, planned)
	}
	return ap.startAll(parts, plan, planned)
}

// startAll starts one job or all components of one, or returns why it starts nothing.
func (ap *Applier) startAll(parts []core.Preempt, plan *core.Plan, planned *core.Planned) error {
	if err := ap.checkTogether(parts, func(p core.Preempt) error { return ap.checkStart(p.Start) }); err != nil {
		return err
	}
	channels := ap.commonIMEXChannels(parts)
	if channels > 0 && ap.usedIMEXChannels().LowestFree() >= channels {
		return core.Refuse(core.Conflict, "plan_imex_channels_full", ap.Job(parts[0].Job).DisplayID())
	}
	var channel uint32
	for _, part := range parts {
		id := ap.start(part.Start, plan)
		planned.Started = append(planned.Started, id)
		if channels == 0 {
			continue
		}
		if channel == 0 {
			channel = ap.usedIMEXChannels().Take(id, channels)
		}
		job := ap.EditJob(id)
		placed := job.PlacedBy()
		placed.IMEXChannel = channel
		job.Placed = &placed
	}
	return nil
}

// checkTogether calls check for each part, while the earlier parts count against limits and allowances. The parts have
// different nodes, so those need no such count.
func (ap *Applier) checkTogether(parts []core.Preempt, check func(core.Preempt) error) error {
	for i, part := range parts {
		if err := check(part); err != nil || i == len(parts)-1 {
			return err
		}
		spec := ap.Job(part.Job).Spec
		class, placements := ap.Classes.Of(ap.Rules, spec), ap.placements(spec, part.Start)
		held := cluster.Held(spec, placements)
		takes := class.Takes(nil, &held)
		ap.Counter.Take(takes)
		ap.Usage.DrawOnAllowances(spec, &held, 1)
		if len(takes) > 0 {
			ap.usedNodes().Add(class, placements)
		}
		if ap.holdings != nil {
			ap.Rules.Hold(ap.holdings, &core.Job{Spec: spec, StartedAt: ap.At})
		}
		defer func() {
			ap.holdings = nil
			ap.Usage.Release(takes)
			ap.Usage.DrawOnAllowances(spec, &held, -1)
			ap.nodesInUse = nil
		}()
	}
	return nil
}
