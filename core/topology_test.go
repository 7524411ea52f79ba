package core

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// fatTree has two spines, and a leaf that skips the middle level.
func fatTree() Topology {
	return Topology{Name: "t", Default: true, Switches: []Switch{
		{Name: "s1", Nodes: "n[1,3]"},
		{Name: "s2", Nodes: "n[2,4]"},
		{Name: "s3", Nodes: "n[4-7]"},
		{Name: "mid", Switches: "s[1-2]"},
		{Name: "top", Switches: "mid,s3"},
		{Name: "top2", Switches: "s3,mid"},
	}}
}

func TestAddressesAreSlurms(t *testing.T) {
	blocks := Topology{Blocks: []Block{{Name: "b1", Nodes: "n[1-2]"}}}
	for _, test := range []struct {
		topology   Topology
		node, want string
	}{
		{fatTree(), "n1", "top,top2.mid.s1.n1 switch.switch.switch.node"},
		{fatTree(), "n4", "top,top2.mid.s[2-3].n4 switch.switch.switch.node"},
		{fatTree(), "n5", "top,top2..s3.n5 switch.switch.switch.node"},
		{fatTree(), "n9", "...n9 switch.switch.switch.node"},
		{blocks, "n2", "b1.n2 block.node"},
		{blocks, "n3", "n3 node"},
		{Topology{}, "n1", "n1 node"},
	} {
		network, err := test.topology.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		if address, pattern := network.Address(test.node); address+" "+pattern != test.want {
			t.Errorf("%s: got %s %s, want %s", test.node, address, pattern, test.want)
		}
	}
}

func TestInvalidTopologiesAreExplained(t *testing.T) {
	blocks := []Block{{Name: "a", Nodes: "n1"}, {Name: "b", Nodes: "n2"}}
	for want, change := range map[string]func(*ClusterSpec, *Topology){
		"topology.t.switch.s1: duplicate":               func(_ *ClusterSpec, t *Topology) { t.Switches[1].Name = "s1" },
		`topology.t.switch.mid: switch "s9" does not`:   func(_ *ClusterSpec, t *Topology) { t.Switches[3].Switches = "s9" },
		"topology.t.switch.mid: the switch is its own":  func(_ *ClusterSpec, t *Topology) { t.Switches[3].Switches = "top" },
		"topology.t.switch.mid: a switch has either":    func(_ *ClusterSpec, t *Topology) { t.Switches[3].Nodes = "n9" },
		"topology.t.switch.a b: invalid name":           func(_ *ClusterSpec, t *Topology) { t.Switches[0].Name = "a b" },
		"topology.t.switch.s1: node list \"n[1\"":       func(_ *ClusterSpec, t *Topology) { t.Switches[0].Nodes = "n[1" },
		"topology.t: a topology has either switches or": func(_ *ClusterSpec, t *Topology) { t.Blocks = blocks },
		"topology.t.block_sizes: invalid block size 12": func(_ *ClusterSpec, t *Topology) { t.Switches, t.BlockSizes = nil, []uint32{4, 12} },
		"topology.t.block_sizes: invalid block size 0":  func(_ *ClusterSpec, t *Topology) { t.Switches, t.BlockSizes = nil, []uint32{0, 4} },
		"topology.t.block.c: node n2 is already in block b": func(_ *ClusterSpec, t *Topology) {
			t.Switches, t.Blocks = nil, append(blocks, Block{Name: "c", Nodes: "n2"})
		},
		"topology: 2 topologies have default": func(s *ClusterSpec, _ *Topology) {
			s.Topologies = append(s.Topologies, Topology{Name: "u", Default: true})
		},
		`topology: topology "u" does not exist`: func(s *ClusterSpec, _ *Topology) { s.Partitions[0].Topology = "u" },
	} {
		spec := ClusterSpec{Topologies: []Topology{fatTree()}}
		spec.Normalize()
		if err := spec.Validate(); err != nil {
			t.Fatal(err)
		}
		change(&spec, &spec.Topologies[0])
		if problems := spec.Check(); len(problems) != 1 || !strings.Contains(problems[0].String(), want) {
			t.Errorf("got %v, want %q", problems, want)
		}
	}
}

func TestFoldHostsInOrderKeepsTheOrder(t *testing.T) {
	if got := FoldHostsInOrder([]string{"n1", "n3", "n2", "n4", "n5", "login"}); got != "n[1,3,2,4-5],login" {
		t.Errorf("got %s", got)
	}
	pool := strings.Fields("n1 n2 n3 n9 n10 n11 n01 n02 n09 n099 n100 g1 g2 7 8 login r1n1 r1n2 x12345678901 x12345678902")
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		names := slices.Clone(pool)
		if random.IntN(2) == 0 {
			random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		}
		names = slices.DeleteFunc(names, func(name string) bool { return name != "n2" && random.IntN(3) == 0 })
		if again, err := ExpandHosts(FoldHostsInOrder(names)); err != nil || !slices.Equal(again, names) {
			t.Fatalf("%v became %v, %v", names, again, err)
		}
	}
}
