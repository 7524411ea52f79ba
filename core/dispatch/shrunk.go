package dispatch

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core"
)

// drainIfShrunk drains a node that registers with less than it had, because that is how lost hardware shows.
func (t *tenure) drainIfShrunk(ctx context.Context, registration core.RegisterNode) error {
	node := t.view().Node(registration.Name)
	if node == nil || !hasShrunk(node.Capacity, registration.Capacity) {
		return nil
	}
	t.logger.Warn("node registers with fewer resources than before", "node", node.Name,
		"before", node.Capacity.String(), "now", registration.Capacity.String())
	if node.Drain { // its reason stays
		return nil
	}
	reason := fmt.Sprintf("resources shrank from %v to %v: resume the node if that is intended",
		node.Capacity, registration.Capacity)
	_, err := t.proposer.Propose(ctx, core.DrainNode{Name: node.Name, Drain: true, Reason: reason, By: "agent"})
	return err
}

// hasShrunk allows a loss of 2% of the memory, which the kernel's own share can cause, and renamed types.
// Shards of GPUs are configuration, not hardware.
func hasShrunk(before, now core.Resources) bool {
	for _, item := range before.Gres.Items() {
		if item.Name == core.GresShard && (before.Shards != "" || now.Shards != "") {
			continue
		}
		if now.Gres.Count(item.Name) < before.Gres.Count(item.Name) {
			return true
		}
	}
	return now.CPUs < before.CPUs || now.MemoryMiB < before.MemoryMiB-before.MemoryMiB/50
}
