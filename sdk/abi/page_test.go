package abi

import (
	"encoding/hex"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestVectorsOfThePageMatchTheEncoder(t *testing.T) {
	p := &Picture{
		Cycle: 42, Now: 1_700_000_000_000, Seed: 1,
		Nodes: NodeColumns{
			CPUs: []uint32{8}, Memory: []uint32{1000}, CPUsFree: []uint32{8}, MemoryFree: []uint32{1000}, Weight: []uint32{1}, Name: []uint32{0},
		},
		Jobs: JobColumns{
			ID: []uint64{7}, Priority: []uint32{1 << 20}, Submitted: []int64{1_699_999_999_000}, Nodes: []uint32{1}, CPUs: []uint32{4},
			Memory: []uint32{100}, Limit: []uint32{3600}, Set: []uint32{0}, Count: []uint32{1}, User: []uint32{1},
		},
		Sets: []uint64{1}, StringEnds: []uint32{2, 5}, StringBytes: []byte("n0ada"),
	}
	picture := make([]byte, p.Size())
	p.Encode(picture)
	plan := &Plan{Cycle: 42}
	plan.Add(Proposal{Kind: Start}, 0)
	answer := make([]byte, plan.Size())
	plan.Encode(answer)
	wantVector(t, "input", picture)
	wantVector(t, "plan", answer)

	p.StringEnds, p.StringBytes = []uint32{2, 5, 8, 13}, []byte("n0adagpushard")
	p.Gres = GresColumns{Kind: []uint32{2, 3}, Of: []uint32{0, 1}, Total: []uint32{2, 8}, Free: []uint32{2, 4}}
	p.Demands, p.Jobs.Demand = DemandColumns{Whole: []uint8{0, 0}, Gres: []uint32{0, 0, 0, 1}}, []uint32{1}
	p.Devices = DeviceColumns{[]uint32{0, 0}, []uint32{0, 0}, []uint32{1, 1}, []uint32{4, 4}, []uint32{4, 4}}
	p.Nodes.CPUsFree = []uint32{6}
	p.Running = RunningColumns{
		Job: []uint64{5, 6}, Node: []uint32{0, 0}, CPUs: []uint32{1, 1}, Memory: []uint32{0, 0}, End: []int64{Never, Never},
		Priority: []uint32{1, 2}, Level: []uint32{1, 1},
	}
	p.Levels = LevelColumns{Tier: []uint32{1, 0}, Preempt: []uint8{PreemptNever, PreemptRequeue}, Over: []uint64{2, 0}}
	p.Components = ComponentColumns{Job: []uint32{0}, Leader: []uint32{0}}
	p.Alternatives = AlternativeColumns{Job: []uint32{0}, Default: []uint32{0}}
	p.Reclaims = ReclaimColumns{Job: []uint32{0}, Holder: []uint32{0, 1}}
	plan.GPUs, plan.VictimOrders = []uint32{1}, []VictimOrder{{Job: 0, Holders: []uint32{1, 0}}}
	picture, answer = make([]byte, p.Size()), make([]byte, plan.Size())
	p.Encode(picture)
	plan.Encode(answer)
	wantVector(t, "choices-input", picture)
	wantVector(t, "choices-plan", answer)
	opened, err := OpenPicture(picture)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodePlan(answer, opened); err != nil || !cmp.Equal(got, plan) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func wantVector(t *testing.T, name string, encoded []byte) {
	t.Helper()
	file, want := "testdata/"+name+".hex", hex.Dump(encoded)
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s should contain (%v):\n%s", file, err, want)
	}
}
