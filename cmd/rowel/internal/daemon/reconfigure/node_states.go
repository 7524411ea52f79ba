package reconfigure

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// The specification gives a node its state only when it first appears. A site also takes nodes out of service by
// editing State or DownNodes, so a reconfiguration drains the nodes for which those have changed.

// stateLine is a group of nodes that slurm.conf keeps out of service.
type stateLine struct {
	Nodes  string `json:"nodes"`
	State  string `json:"state"`
	Reason string `json:"reason"`
}

// statesOf returns those of an imported specification. The result is not nil.
func statesOf(spec *core.ClusterSpec) []stateLine {
	lines := []stateLine{}
	for _, block := range spec.Nodes {
		if static := block.Static; static.State != "" {
			lines = append(lines, stateLine{Nodes: block.Nodes, State: static.State, Reason: static.Reason})
		}
	}
	return lines
}

// newStates returns the lines of now with only the nodes that are in service, and whose line was different before. If the
// earlier file is unknown, there are none: an admin may have resumed the nodes of an old line.
func newStates(before, now []stateLine, nodes []*core.Node) (changed []stateLine) {
	if before == nil {
		return nil
	}
	was, inService := map[string]stateLine{}, map[string]bool{}
	for _, line := range before {
		for _, name := range hosts(line.Nodes) {
			was[name] = line
		}
	}
	for _, node := range nodes {
		inService[node.Name] = !node.HasLastingDrain()
	}
	for _, line := range now {
		names := slices.DeleteFunc(hosts(line.Nodes), func(name string) bool {
			isUnchanged := was[name].State == line.State && was[name].Reason == line.Reason
			return isUnchanged || !inService[name]
		})
		if len(names) > 0 {
			line.Nodes = core.FoldHosts(names)
			changed = append(changed, line)
		}
	}
	return changed
}

// drainAll lets the nodes' jobs finish, also where Slurm would end them for the state DOWN.
func drainAll(ctx context.Context, cluster *client.Client, lines []stateLine) error {
	for _, line := range lines {
		if err := cluster.Drain(ctx, hosts(line.Nodes), cmp.Or(line.Reason, line.State+" in slurm.conf")); err != nil {
			return err
		}
	}
	return nil
}
