package scontrol

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestNodeLineHasCPUsAndDeviceIndices(t *testing.T) {
	all := jobAssignments{{7, "n1"}: {Cpus: []uint32{8, 0, 9, 1, 4, 4}, Devices: []*wire.AssignedDevice{
		{Name: "gpu", Type: "a100", Index: 2}, {Name: "gpu", Type: "a100", Index: 3}, {Name: "gpu", Type: "t4"},
	}}}
	held := core.Resources{CPUs: 5, MemoryMiB: 100, Gres: "gpu:a100:2,gpu:t4:1"}
	for node, want := range map[string]string{
		"n1": "  Nodes=n1 CPU_IDs=0-1,4,8-9 Mem=100 GRES=gpu:a100:2(IDX:2-3),gpu:t4:1(IDX:0)",
		"n2": "  Nodes=n2 CPU_IDs= Mem=100 GRES=gpu:a100:2,gpu:t4:1",
	} {
		if got := (record{all.nodeLine(7, core.Placement{Node: node, Resources: held})}).format(""); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
