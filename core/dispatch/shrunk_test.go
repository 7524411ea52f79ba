package dispatch_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestLostHardwareDrainsAsTheSpecificationSays(t *testing.T) {
	for name, test := range map[string]struct {
		rule    core.LostHardware
		now     core.Resources
		drained bool
	}{
		"2% of the memory": {now: core.Resources{CPUs: 4, MemoryMiB: 980}},
		"more":             {now: core.Resources{CPUs: 4, MemoryMiB: 979}, drained: true},
		"tolerated":        {core.LostHardware{MemoryPercent: new(uint32(25))}, core.Resources{CPUs: 4, MemoryMiB: 750}, false},
		"no tolerance":     {core.LostHardware{MemoryPercent: new(uint32(0))}, core.Resources{CPUs: 4, MemoryMiB: 999}, true},
		"a CPU":            {core.LostHardware{MemoryPercent: new(uint32(100))}, core.Resources{CPUs: 3}, true},
		"never":            {core.LostHardware{Drain: new(false)}, core.Resources{CPUs: 1, MemoryMiB: 1}, false},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			r.apply(core.ReplaceSpec{Spec: core.ClusterSpec{LostHardware: test.rule}, By: "root"})
			r.apply(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 4, MemoryMiB: 1000}})
			a := r.open("n1")
			a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{
				Node: wire.FromRegisterNode(core.RegisterNode{Name: "n1", Agent: "a", Capacity: test.now}), Steps: &wire.StepSupport{},
			}}})
			a.next()
			if node := r.View().Node("n1"); node.Capacity != test.now || node.Drain != test.drained {
				t.Errorf("%s: the node has %v, drained %v", name, node.Capacity, node.Drain)
			}
		})
	}
}
