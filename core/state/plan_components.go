package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A plan starts all components of a heterogeneous job or none. It lists them next to each other and in order, either as
// starts or as preemptions, of which some may have no victims.

// leadingComponents returns how many of the first proposals are for one heterogeneous job, or 0 if the first is for
// another job. idAt returns the job of each of count proposals.
func (e *entry) leadingComponents(count int, idAt func(int) core.JobID) (n int) {
	first := e.job(idAt(0))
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
func (e *entry) startComponents(parts []core.Preempt, plan *core.Plan, planned *core.Planned) error {
	first := e.job(parts[0].Job)
	if len(parts) != int(first.Spec.On().HetSize) {
		return core.Refuse(core.Invalid, "plan_components_missing", first.HetLeader())
	}
	var nodes []string
	preempts := false
	for _, part := range parts {
		undo, err := e.adapt(part.Start)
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
		return e.preempt(parts, plan, planned)
	}
	return e.startAll(parts, plan, planned)
}

// startAll starts one job or all components of one, or returns why it starts nothing.
func (e *entry) startAll(parts []core.Preempt, plan *core.Plan, planned *core.Planned) error {
	if err := e.checkTogether(parts, func(p core.Preempt) error { return e.admits(p.Start) }); err != nil {
		return err
	}
	for _, part := range parts {
		planned.Started = append(planned.Started, e.start(part.Start, plan))
	}
	return nil
}

// checkTogether calls check for each part, while the earlier parts count against limits and allowances. The parts have
// different nodes, so those need no such count.
func (e *entry) checkTogether(parts []core.Preempt, check func(core.Preempt) error) error {
	for i, part := range parts {
		if err := check(part); err != nil || i == len(parts)-1 {
			return err
		}
		spec := e.job(part.Job).Spec
		class, placements := e.classes.Of(e.rules, spec), e.placements(spec, part.Start)
		held := cluster.Held(spec, placements)
		takes := class.Takes(nil, &held)
		e.account.take(takes)
		e.drawOnAllowances(spec, &held, 1)
		if len(takes) > 0 {
			e.usedNodes().Add(class, placements)
		}
		if e.holdings != nil {
			e.rules.Hold(e.holdings, &core.Job{Spec: spec, StartedAt: e.at})
		}
		defer func() {
			e.holdings = nil
			e.giveBack(takes)
			e.drawOnAllowances(spec, &held, -1)
			e.nodesInUse = nil
		}()
	}
	return nil
}
