package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/state"
)

// awaitPower takes the starts and preemptions that need powered-down nodes out of a plan, and asks for those nodes.
func (s *Scheduler) awaitPower(ctx context.Context, q *eligible.Queue, plan *core.Plan) error {
	if !q.Nodes.AnyAsleep() {
		return nil
	}
	view, asleep, wanted := s.view(), map[core.JobID][]string{}, map[string]core.JobID{}
	whole := map[core.JobID][]string{} // the nodes of each heterogeneous job, by its leader
	note := func(start core.Start) {
		if leader := leaderOf(view, start.Job); leader != 0 {
			whole[leader] = append(whole[leader], start.Nodes...)
		}
	}
	for _, start := range plan.Starts {
		note(start)
	}
	for _, p := range plan.Preempts {
		note(p.Start)
	}
	waits := func(start core.Start) (found bool) {
		if nodes := whole[leaderOf(view, start.Job)]; nodes != nil {
			start.Nodes = nodes
		}
		for _, name := range start.Nodes {
			if q.Nodes.Asleep(name) != nil {
				found, asleep[start.Job] = true, append(asleep[start.Job], name)
			}
		}
		if found {
			for _, name := range nodesToRequest(view, &q.Nodes, start.Nodes) {
				wanted[name] = cmp.Or(wanted[name], start.Job)
			}
		}
		return found
	}
	plan.Starts = slices.DeleteFunc(slices.Clone(plan.Starts), waits)
	plan.Preempts = slices.DeleteFunc(slices.Clone(plan.Preempts), func(p core.Preempt) bool { return waits(p.Start) })
	q.Waits = slices.DeleteFunc(q.Waits, func(w core.Wait) bool { return asleep[w.Job] != nil })
	for _, id := range slices.Sorted(maps.Keys(asleep)) {
		if job := s.view().Job(id); job != nil && !s.config.SkipReasons {
			names := core.FoldHosts(slices.Compact(slices.Sorted(slices.Values(asleep[id]))))
			q.SetReason(job, cluster.Why(core.ReasonPowerUp, "waiting_for_power", names))
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.committer.Timeout)
	defer cancel()
	command := core.WantNodes{Names: slices.Sorted(maps.Keys(wanted))}
	for _, name := range command.Names {
		command.Jobs = append(command.Jobs, wanted[name])
	}
	_, err := s.committer.Proposer.Propose(ctx, command)
	return err
}

// nodesToRequest returns the nodes of a pending start that need a WantNodes command. Idle nodes are requested again
// whenever another node begins to power up. Otherwise they could power down, and a multi-node job would never start.
func nodesToRequest(view *state.View, nodes *inventory.Table, names []string) (wanted []string) {
	var latest time.Time
	for _, name := range names {
		node := nodes.Asleep(name)
		if node == nil {
			continue
		}
		if !view.Wanted(node) && node.Power.State != core.PoweringUp {
			wanted = append(wanted, name)
		}
		if node.Power.Since.After(latest) {
			latest = node.Power.Since
		}
	}
	more := len(wanted) > 0
	for _, name := range names {
		node := nodes.List[nodes.Rows[name]]
		if nodes.Asleep(name) == nil && node.Jobs == 0 && (more || !view.Wanted(node) || node.Power.Since.Before(latest)) {
			wanted = append(wanted, name)
		}
	}
	return wanted
}
