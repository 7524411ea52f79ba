package dispatch

import (
	"cmp"
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core"
)

// drainIfShrunk drains a node that registers with less than it had, because that is how lost hardware shows.
func (t *leaderTerm) drainIfShrunk(ctx context.Context, registration core.RegisterNode) error {
	view := t.view()
	node, rule := view.Node(registration.Name), view.Rules().Spec().LostHardware
	if node == nil || !hasShrunk(node.Capacity, registration.Capacity, rule) {
		return nil
	}
	t.logger.Warn("node registers with fewer resources than before", "node", node.Name,
		"before", node.Capacity.String(), "now", registration.Capacity.String())
	drain, isNeeded := drainForLoss(node, registration.Capacity)
	if !isNeeded || (rule.Drain != nil && !*rule.Drain) {
		return nil
	}
	_, err := t.proposer.Propose(ctx, drain)
	return err
}

// drainForLoss returns the drain of a node that now has less. A drained node keeps its reason, and only one that has never
// booted gets the loss added to it: a burn-in must not hide what a new node lacks.
func drainForLoss(node *core.Node, now core.Resources) (_ core.DrainNode, isNeeded bool) {
	drain := core.DrainNode{Name: node.Name, Drain: true, By: "agent"}
	drain.Reason = fmt.Sprintf("resources shrank from %v to %v: resume the node if that is intended", node.Capacity, now)
	if !node.HasLastingDrain() {
		return drain, true
	}
	drain.Reason, drain.Down = fmt.Sprintf("%.200s; %s", node.DrainReason, drain.Reason), node.SetDown
	return drain, node.Awaited() && node.DrainedBy != drain.By // else an earlier try to register has added it
}

// hasShrunk allows a small loss of memory, which the kernel's own share can cause, and renamed types.
// Shards of GPUs are configuration, not hardware.
func hasShrunk(before, now core.Resources, rule core.LostHardware) bool {
	for _, item := range before.Gres.Items() {
		if item.Name == core.GresShard && (before.Shards != "" || now.Shards != "") {
			continue
		}
		if now.Gres.Count(item.Name) < before.Gres.Count(item.Name) {
			return true
		}
	}
	tolerated := before.MemoryMiB * uint64(*cmp.Or(rule.MemoryPercent, new(uint32(2)))) / 100
	return now.CPUs < before.CPUs || now.MemoryMiB < before.MemoryMiB-tolerated
}
