package verify

import (
	"cmp"
	"fmt"
	"os"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/nodes"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/usage"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func TestEachDifferenceOfANodeIsFound(t *testing.T) {
	text, err := os.ReadFile("../../slurmlive/testdata/nodes.txt")
	if err != nil {
		t.Fatal(err)
	}
	records := slurmlive.ParseRecords(string(text), "NodeName")
	type site struct {
		spec   core.ClusterSpec
		nodes  map[string]*core.Node
		drains map[string]*nodes.Drain
	}
	for want, plant := range map[string]func(*site){
		"":                        func(s *site) { s.nodes["n2"].Capacity.Gres = "gpu:a100:2" },
		"node n0 CPUs;":           func(s *site) { s.nodes["n0"].Capacity.CPUs = 3 },
		"node n1 memory;":         func(s *site) { s.nodes["n1"].Capacity.MemoryMiB = 3999 },
		"node n2 gres;":           func(s *site) { s.nodes["n2"].Capacity.Gres = "gpu:3" },
		"node n3 ;":               func(s *site) { delete(s.nodes, "n3") },
		"node n9 ;":               func(s *site) { s.nodes["n9"] = &core.Node{Name: "n9"} },
		"node n1 state;":          func(s *site) { delete(s.drains, "n1") },
		"node n2 state;":          func(s *site) { s.drains["n2"] = &nodes.Drain{Reason: "own"} },
		"node n[1-2] features;":   func(s *site) { s.spec.Nodes = []core.NodeSpec{{Nodes: "n[1-2]", Features: []string{"x"}}} },
		"node n[2-3] partitions;": func(s *site) { s.spec.Partitions[0].Nodes = "n[0-1]" },
	} {
		s := &site{core.ClusterSpec{Partitions: []core.Partition{{Name: "down"}, {Name: "main", Default: true}}}, map[string]*core.Node{}, map[string]*nodes.Drain{}}
		for _, r := range records {
			s.nodes[r.Name()] = &core.Node{Name: r.Name(), Capacity: core.Resources{CPUs: 4, MemoryMiB: 4000, Gres: core.Gres(r.Gres())}}
			s.drains[r.Name()] = cmp.Or(nodes.InSlurm(r), &nodes.Drain{Reason: nodes.Kept})
		}
		plant(s)
		got := ""
		for _, d := range compareNodes(records, cluster.New(&s.spec), s.nodes, s.drains) {
			got += d.Subject + " " + d.Key + ";"
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUsageOfRowelsOwnJobsIsNoDifference(t *testing.T) {
	ann, bob := cluster.Payer{Account: "a", User: "ann"}, cluster.Payer{Account: "a", User: "bob"}
	cy := cluster.Payer{Account: "a", User: "cy"} // whose job runs in Slurm
	got := fmt.Sprint(compareBills(&usage.Slurm{Bills: map[cluster.Payer]uint64{ann: 100, bob: 100, cy: 100}}, []cluster.FairShare{
		{Payer: ann, Cost: 900_000, Imported: 100_000},
		{Payer: bob, Cost: 7000, Imported: 100_000, Waived: 100_000},
		{Payer: cy, Cost: 50_000, Imported: 50_000},
	}, map[string]bool{core.HolderOf("a", "bob", ""): true, core.HolderOf("a", "cy", ""): true}))
	if want := "[{user bob in a RawUsage 100 7, of which 0 imported}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
