package slurmimport

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// firstState is that with which a static node appears.
type firstState struct{ state, reason string }

// takeFirstState converts the State and Reason of a NodeName or DownNodes line. Those of no such state stay to be reported.
func (im *importer) takeFirstState(line settings, byDefault string) (first firstState) {
	states := map[string]string{
		"down": core.FirstDown, "future": core.FirstFuture,
		"drain": core.FirstDrain, "drained": core.FirstDrain, "draining": core.FirstDrain, "fail": core.FirstDrain, "failing": core.FirstDrain,
	}
	first.state = states[cmp.Or(lower(line["state"]), byDefault)]
	if first.state == "" {
		return firstState{}
	}
	im.take(line, "state")
	if s := im.take(line, "reason"); s != nil {
		first.reason = fmt.Sprintf("%.60s", strings.Join(strings.Fields(s.Value), " "))
	}
	return first
}

func (im *importer) convertDownNodes() {
	for _, record := range im.records["downnodes"] {
		line := settingsOf(record)
		list, first := im.take(line, "downnodes"), im.takeFirstState(line, "down")
		for _, name := range im.hosts(im.withoutFunctions(list)) {
			if n := im.nodeNamed[name]; n != nil && n.cloudLine == nil {
				n.first = first
			} else {
				im.note(Restriction, list, nodeStateReason)
			}
		}
		im.rest(line, nodeRules(), Unsupported)
	}
}

// size returns what a node offers until it registers.
func (n *node) size() core.CloudNode {
	size := core.CloudNode{CPUs: n.cpus, MemoryMiB: max(n.memory-n.reservedMemory, 1), Gres: string(n.gres)}
	if n.threads > 1 && n.threads <= core.MaxThreadsPerCore && n.cpus%n.threads == 0 {
		size.Threads = n.threads
	}
	return size
}

// declareStaticNodes gives each node that is not a cloud node one block. Only a slurm.conf that stays the source has all
// future nodes too, and so closes the list.
func (im *importer) declareStaticNodes() {
	var blocks []core.NodeSpec // without their nodes
	names := map[string][]string{}
	for _, n := range im.nodes {
		if n.cloudLine != nil {
			continue
		}
		size := n.size()
		static := core.StaticNode{
			CPUs: size.CPUs, MemoryMiB: size.MemoryMiB, Gres: size.Gres, Threads: size.Threads, State: n.first.state, Reason: n.first.reason,
		}
		block := core.NodeSpec{Features: n.features, Static: static}
		if len(n.features) > 0 || n.weight > 1 {
			block.Weight = n.weight
		}
		key := fmt.Sprint(block)
		if names[key] == nil {
			blocks = append(blocks, block)
		}
		names[key] = append(names[key], n.name)
	}
	for _, block := range blocks {
		block.Nodes = core.FoldHosts(names[fmt.Sprint(block)])
		im.spec.Nodes = append(im.spec.Nodes, block)
	}
	im.spec.OnlyDeclaredNodes = im.isSource() && !im.hasDynamicNodes()
}
