package activation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// fourNodes returns a cluster of four nodes with 8 CPUs and 2 GPUs each.
func fourNodes(t *testing.T) *state.View {
	store := state.New()
	for i := range uint64(4) {
		data, err := wire.EncodeCommand(core.RegisterNode{
			Name: fmt.Sprint("n", i), Agent: "agent", Capacity: core.Resources{CPUs: 8, MemoryMiB: 8000, Gres: "gpu:2"},
		})
		if err == nil {
			_, err = store.Apply(i+1, time.Unix(1, 0), [][]byte{data})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return store.View()
}

func TestReviewHoldsAmendingRulesToTheirResult(t *testing.T) {
	clamp := func(j abi.Submission) *abi.Amendment {
		nodes, cpus, memory := min(j.Nodes, 3), min(j.CPUsPerTask, 4), min(j.MemoryMiB, 1000)
		return &abi.Amendment{Nodes: &nodes, CPUsPerTask: &cpus, MemoryMiB: &memory}
	}
	route := func(j abi.Submission) *abi.Amendment {
		partition := strings.Replace(j.Partition, "long", "main", 1)
		return &abi.Amendment{Partition: &partition}
	}
	tag := func(j abi.Submission) *abi.Amendment {
		comment := j.Comment + "+" + j.Array
		return &abi.Amendment{Comment: &comment}
	}
	oneGPU := func(j abi.Submission) *abi.Amendment {
		if j.GPUs() > 1 {
			return &abi.Amendment{Gres: new("gpu")}
		}
		return nil
	}
	feature := func(j abi.Submission) *abi.Amendment { return &abi.Amendment{Constraint: &j.Partition} }
	array, err := core.ParseArray("1-9%2")
	if err != nil {
		t.Fatal(err)
	}
	array.MaxAtOnce = 5
	type spec = *core.JobSpec
	for name, c := range map[string]struct {
		rule  func(abi.Submission) *abi.Amendment
		asks  func(spec)
		holds func(spec) bool // nil: refused
	}{
		"CPUs":       {clamp, func(s spec) { s.CPUsPerTask = 8 }, func(s spec) bool { return s.CPUsPerTask == 4 }},
		"mincpus":    {clamp, func(s spec) { s.Terms.CPUsPerNode = 8 }, nil},
		"exclusive":  {clamp, func(s spec) { s.Exclusive = true }, nil},
		"four nodes": {clamp, func(s spec) { s.Tasks, s.MaxNodes = 32, 32 }, nil},
		"node range": {clamp, func(s spec) { s.Tasks, s.MaxNodes = 16, 16 }, func(s spec) bool { return s.Nodes == 1 && s.MaxNodes == 3 }},
		"memory per GPU": {
			clamp, func(s spec) { s.Gres, s.Terms.MemPerGPU = "gpu:2", 4000 }, func(s spec) bool { return s.PerNode(1).MemoryMiB == 1000 },
		},
		"routed list": {
			route, func(s spec) { s.Terms.Partitions = "main,long,gpu" }, func(s spec) bool { return s.On().Partitions == "main,gpu" },
		},
		"tagged once": {
			tag, func(s spec) { s.Terms.Partitions, s.MaxNodes = "main,long", 4 }, func(s spec) bool { return s.Comment == "+" && s.MaxNodes == 4 },
		},
		"GPUs":            {oneGPU, func(s spec) { s.Gres = "gpu:2" }, func(s spec) bool { return s.Gres == "gpu:1" }},
		"GPUs per job":    {oneGPU, func(s spec) { s.Terms.GresPerJob = "gpu:2" }, nil},
		"exclusive GPUs":  {oneGPU, func(s spec) { s.Exclusive = true }, nil},
		"two constraints": {feature, func(s spec) { s.Terms.Partitions = "main,long" }, nil},
		"array limit":     {tag, func(s spec) { s.Array = array }, func(s spec) bool { return s.Comment == "+1-9%5" }},
	} {
		asked := job("a").Spec
		asked.Terms = &core.Terms{}
		c.asks(&asked)
		r := review{view: fourNodes(t), rule: "site", call: func(j abi.Submission) (plugin.Ruling, error) {
			return plugin.Ruling{Admitted: true, Set: c.rule(j)}, nil
		}}
		result, err := r.run(core.Submission{Spec: asked})
		got := result.Spec
		if (c.holds == nil) != (err != nil) || err == nil && !c.holds(&got) {
			t.Errorf("%s: got %+v %+v, %v", name, got, got.Terms, err)
		}
	}
}

func TestJobKeepsEvenSharesIfARuleRefusesALargerOne(t *testing.T) {
	for most, even := range map[uint32]bool{3: true, 5: false} {
		asked := job("a").Spec
		asked.Nodes, asked.Tasks = 2, 6
		r := review{view: fourNodes(t), rule: "site", call: func(j abi.Submission) (plugin.Ruling, error) {
			return plugin.Ruling{Admitted: j.Tasks <= most*j.Nodes}, nil
		}}
		if result, err := r.run(core.Submission{Spec: asked}); err != nil || result.Spec.On().EvenShares != even {
			t.Errorf("at most %d tasks per node: even shares %v, %v", most, result.Spec.On().EvenShares, err)
		}
	}
}
