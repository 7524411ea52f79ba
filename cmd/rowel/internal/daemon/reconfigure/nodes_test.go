package reconfigure

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func (s *site) staticNodes() (all []string) {
	for _, block := range s.spec.Nodes {
		if block.Static != (core.StaticNode{}) {
			all = append(all, fmt.Sprint(block.Nodes, ":", block.Static.CPUs, ":", block.Static.State, ":", block.Static.Reason))
		}
	}
	return all
}

func TestTheFilesNodesAreDeclared(t *testing.T) {
	s := newSite(t)
	const all = "PartitionName=p Nodes=ALL"
	s.reconfigure(all, `NodeName=n3 CPUs=4 State=DRAIN Reason="burn in"`, "NodeName=n4 State=FUTURE", "NodeName=k1 State=CLOUD", "DownNodes=n2")
	s.want(s.staticNodes(), "[n1:2:: n2:2:down: n3:4:drain:burn in n4:1:future:]")
	s.want(s.spec.OnlyDeclaredNodes, "false")

	s.spec.OnlyDeclaredNodes = true
	s.reconfigure(all)
	s.want(s.staticNodes(), "[n[1-2]:2::]")
	s.want(s.spec.OnlyDeclaredNodes, "true")
	s.reconfigure(all, "MaxNodeCount=10")
	s.want(s.spec.OnlyDeclaredNodes, "false")
}
