package slurmimport

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestHostFunctionsInEachNodeList(t *testing.T) {
	result := importFiles(t, map[string]string{
		"topology.conf": "BlockName=b1 Nodes=c[1-2]\nBlockName=b2 Nodes=c3\n",
		"slurm.conf": `TopologyPlugin=topology/block
NodeName=c[1-3]
NodeName=c4 Features=big Topology=default:b2
NodeSet=second Nodes=blockwith{c3}
DownNodes=feature{big} State=DRAIN Reason=new
SuspendProgram=/s ResumeProgram=/r SuspendTime=60 SuspendExcNodes=block{b1}
PartitionName=first Nodes=block{b1},c4
PartitionName=set Nodes=second
`,
	})
	nodesOf := map[string]string{}
	for _, p := range result.Spec.Partitions {
		nodesOf[p.Name] = p.Nodes
	}
	if nodesOf["first"] != "c[1-2,4]" || nodesOf["set"] != "c[3-4]" {
		t.Errorf("the partitions have %v", nodesOf)
	}
	isDrained := func(n core.NodeSpec) bool { return n.Nodes == "c4" && n.Static.State == core.FirstDrain }
	if !slices.ContainsFunc(result.Spec.Nodes, isDrained) {
		t.Errorf("c4 is not drained: %+v", result.Spec.Nodes)
	}
	excludes := func(use core.PluginUse) bool {
		return use.Name == "power" && strings.Contains(string(use.Config), `"c[1-2]"`)
	}
	if !slices.ContainsFunc(result.Spec.Plugins, excludes) {
		t.Errorf("power does not exclude the block: %+v", result.Spec.Plugins)
	}
}

func TestUnknownUnitInAHostFunctionIsAnError(t *testing.T) {
	if _, err := importText(t, nodes+"\nPartitionName=p Nodes=switch{s1}\n", ""); err == nil {
		t.Error("it was imported")
	}
}
