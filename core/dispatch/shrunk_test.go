package dispatch

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestOnlyADrainBeforeTheFirstBootGetsTheLossAdded(t *testing.T) {
	node := &core.Node{Name: "n1", Capacity: core.Resources{CPUs: 64}, Drain: true, DrainReason: "burn-in", DrainedBy: "ann"}
	if _, isNeeded := drainForLoss(node, core.Resources{CPUs: 2}); isNeeded {
		t.Error("a node that has booted before loses its reason")
	}
	node.Down, node.DownReason = true, core.NotRegistered
	drain, isNeeded := drainForLoss(node, core.Resources{CPUs: 2})
	if !isNeeded || !strings.HasPrefix(drain.Reason, "burn-in; resources shrank from 64") {
		t.Errorf("a new node gets %+v, %v", drain, isNeeded)
	}
	node.DrainReason, node.DrainedBy = drain.Reason, drain.By
	if _, isNeeded := drainForLoss(node, core.Resources{CPUs: 2}); isNeeded {
		t.Error("it is added twice")
	}
}
