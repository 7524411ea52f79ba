package slurmimport

import (
	"fmt"
	"strings"
	"testing"
)

func TestNodeLinePlacesItsNodesOrSaysWhyNot(t *testing.T) {
	const (
		tree   = "SwitchName=top Switches=s1\nSwitchName=s1 Nodes=n[1-4]"
		blocks = "BlockName=b1 Nodes=n[1-4]"
	)
	for _, c := range []struct {
		topology, conf string
		want           string // the units, as NAME=NODES or NAME>SWITCHES
		isLeftOut      bool
	}{
		{topology: tree, conf: "NodeName=m Topology=default:s1", want: "top>s1 s1=n[1-4],m"},
		{topology: tree, conf: "NodeName=m Topology=default:top:s1", want: "top>s1 s1=n[1-4],m"},
		{topology: tree, conf: "NodeName=m Topology=default:top:s2", want: "top>s1,s2 s1=n[1-4] s2=m"},
		{topology: tree, conf: "NodeName=m Topology=default:s2", want: "top>s1 s1=n[1-4] s2=m"},
		{topology: tree, conf: "NodeName=m Topology=default", want: "top>s1 s1=n[1-4]", isLeftOut: true},
		{topology: tree, conf: "NodeName=m Topology=other:s1", want: "top>s1 s1=n[1-4]", isLeftOut: true},
		{topology: tree, conf: "NodeName=m Topology=default:top", want: "top>s1 s1=n[1-4]", isLeftOut: true},
		{topology: tree, conf: "NodeName=m Topology=default:s1:s2", want: "top>s1 s1=n[1-4]", isLeftOut: true},
		{
			topology:  tree,
			conf:      "NodeName=m Topology=default:top:s2\nNodeName=k Topology=default:s2:s3",
			want:      "top>s1,s2 s1=n[1-4] s2=m",
			isLeftOut: true,
		},
		{topology: blocks, conf: "NodeName=m Topology=default:b1", want: "b1=n[1-4],m"},
		{topology: blocks, conf: "NodeName=m Topology=default:ignored:b2\nNodeName=k Topology=default:b2", want: "b1=n[1-4] b2=k,m"},
	} {
		in := siteOf(t, onePartition+"TopologyPlugin=topology/tree\n"+c.conf, map[string]string{"topology.conf": c.topology})
		result := must(Import(in))(t)
		topology := result.Spec.TopologyOf("")
		var units []string
		for _, s := range topology.Switches {
			if s.Switches != "" {
				units = append(units, fmt.Sprintf("%s>%s", s.Name, s.Switches))
			} else {
				units = append(units, fmt.Sprintf("%s=%s", s.Name, s.Nodes))
			}
		}
		for _, b := range topology.Blocks {
			units = append(units, fmt.Sprintf("%s=%s", b.Name, b.Nodes))
		}
		notes := notesOn(result, "Topology")
		if got := strings.Join(units, " "); got != c.want || strings.Contains(notes, "left out") != c.isLeftOut {
			t.Errorf("%s: got %s with the notes %q, want %s", c.conf, got, notes, c.want)
		}
	}
}
