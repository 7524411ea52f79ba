package reconfigure

import (
	"context"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// droppedReason marks the drains that a later reconfiguration ends.
const droppedReason = "removed from slurm.conf"

// isDropped reports whether a node is out of service because the file or the specification lacks it.
func isDropped(node *core.Node) bool {
	return node.DrainReason == droppedReason || node.DrainReason == core.NotDeclared
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// hosts expands a host list that is valid or empty.
func hosts(list string) []string {
	names, _ := core.ExpandHosts(list)
	return names
}

// droppedNodes returns the nodes that only the previous slurm.conf has.
func (p *pass) droppedNodes() map[string]bool {
	dropped := setOf(hosts(p.last.Nodes))
	for _, name := range p.result.Source.Nodes {
		delete(dropped, name)
	}
	return dropped
}

// keepNodes keeps the blocks of dynamic nodes, which no slurm.conf has named. Like Slurm, it refuses a partition with a
// node that is neither dynamic nor in the file.
func (p *pass) keepNodes(next, ours *core.ClusterSpec) error {
	known, dropped := setOf(p.result.Source.Nodes), p.droppedNodes()
	var dynamic []string
	for _, block := range ours.Nodes {
		all := hosts(block.Nodes)
		rest := slices.DeleteFunc(all, func(name string) bool { return known[name] || dropped[name] })
		if len(rest) < len(all) {
			block.Nodes = core.FoldHosts(rest)
		}
		if len(rest) > 0 {
			next.Nodes, dynamic = append(next.Nodes, block), append(dynamic, rest...)
		}
	}
	for _, node := range p.nodes {
		if !dropped[node.Name] && !isDropped(node) {
			dynamic = append(dynamic, node.Name)
		}
	}
	for _, name := range dynamic {
		known[name] = true
	}
	for _, partition := range next.Partitions {
		if unknown := slices.DeleteFunc(hosts(partition.Nodes), func(name string) bool { return known[name] }); len(unknown) > 0 {
			return core.Errorf(core.Invalid, "partition %s in %s has the unknown nodes %.200s: add a NodeName line, or correct its Nodes",
				partition.Name, p.copy.GetPath(), core.FoldHosts(unknown))
		}
	}
	return nil
}

// followNodes takes the nodes out of service that slurm.conf has dropped, and resumes those that it names again. Slurm
// would kill their jobs.
func followNodes(ctx context.Context, cluster *client.Client, dropped map[string]bool, declared []string) (notes []string, _ error) {
	nodes, err := cluster.Nodes(ctx, false)
	if err != nil {
		return nil, err
	}
	named := setOf(declared)
	var resume, remove, drain, staying []string
	for _, node := range nodes {
		marked := node.Drain && node.DrainReason == droppedReason
		switch {
		case marked && named[node.Name]:
			resume = append(resume, node.Name)
		case !isDropped(node) && !dropped[node.Name]:
		case node.Jobs == 0 && (node.Down || node.Power.Asleep()):
			remove = append(remove, node.Name)
		case !node.Drain:
			drain, staying = append(drain, node.Name), append(staying, node.Name)
		case !marked:
			staying = append(staying, node.Name)
		}
	}
	if len(drain) > 0 {
		err = cluster.Drain(ctx, drain, droppedReason)
	}
	if err == nil && len(resume) > 0 {
		_, err = cluster.Resume(ctx, resume)
	}
	if err == nil && len(remove) > 0 {
		_, err = cluster.RemoveNodes(ctx, remove, true)
	}
	if len(staying) > 0 {
		notes = append(notes, fmt.Sprintf("%.200s: drained, because slurm.conf has no such node now; when the jobs have ended, "+
			`stop the agent and run "scontrol delete NodeName=…"`, core.FoldHosts(staying)))
	}
	return notes, err
}
