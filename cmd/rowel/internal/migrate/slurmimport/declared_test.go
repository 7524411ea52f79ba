package slurmimport

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// declaredAs returns the block that a slurm.conf gives the node m.
func declaredAs(t *testing.T, conf string) core.NodeSpec {
	t.Helper()
	for _, block := range must(importText(t, onePartition+conf, ""))(t).Spec.Nodes {
		if block.Nodes == "m" {
			return block
		}
	}
	t.Fatalf("%s: m has no block of its own", conf)
	return core.NodeSpec{}
}

func TestDeclaredNodeKeepsItsWeight(t *testing.T) {
	for keys, want := range map[string]int{
		"":                   0,
		"Weight=1":           0,
		"Weight=2":           2,
		"Weight=1 Feature=a": 1,
		"Weight=7 State=CLOUD\n" + withPowerSaving: 7,
	} {
		if got := declaredAs(t, "NodeName=m "+keys).Weight; int(got) != want {
			t.Errorf("%q: weight %d, want %d", keys, got, want)
		}
	}
}

func TestDeclaredNodeHasThreadsOnlyInWholeCores(t *testing.T) {
	for keys, want := range map[string]int{
		"CPUs=4 CoresPerSocket=2 ThreadsPerCore=2":   2,
		"CPUs=3 CoresPerSocket=3 ThreadsPerCore=2":   0,
		"CPUs=64 CoresPerSocket=1 ThreadsPerCore=64": 64,
		"CPUs=65 CoresPerSocket=1 ThreadsPerCore=65": 0,
	} {
		if got := declaredAs(t, "NodeName=m "+keys).Static.Threads; int(got) != want {
			t.Errorf("%s: %d threads, want %d", keys, got, want)
		}
	}
}

func TestStateThatNoNodeGetsIsReported(t *testing.T) {
	for _, c := range []struct{ conf, key string }{
		{conf: "DownNodes=unknown1", key: "DownNodes"},
		{conf: withPowerSaving + "NodeName=m State=CLOUD\nDownNodes=m", key: "DownNodes"},
		{conf: "DownNodes=n1 State=RESUME", key: "State"},
		{conf: "NodeName=m Reason=spare", key: "Reason"},
	} {
		notes := notesOn(must(importText(t, onePartition+c.conf, ""))(t), c.key)
		if !strings.Contains(notes, "restriction: "+nodeStateReason) {
			t.Errorf("%s: notes %q", c.conf, notes)
		}
	}
}

func TestSourceClosesTheListOfNodesUnlessSomeAreDynamic(t *testing.T) {
	for conf, want := range map[string]bool{
		onePartition:                                   true,
		onePartition + "MaxNodeCount=4":                true,
		onePartition + "MaxNodeCount=5":                false,
		"SlurmctldHost=ctl\nPartitionName=p Nodes=ALL": false,
	} {
		in := siteOf(t, conf, nil)
		in.KeepSource = true
		if got := must(Import(in))(t).Spec.OnlyDeclaredNodes; got != want {
			t.Errorf("%s: got %v", conf, got)
		}
	}
}
