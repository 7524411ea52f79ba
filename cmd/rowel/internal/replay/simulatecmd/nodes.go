package simulatecmd

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/podfile"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// open reads a specification, unless its path is empty, and the nodes that the flags give in place of its own.
func (s *side) open(c *cli.Context, spec string) error {
	if spec != "" {
		cluster, err := sitedir.ReadSpec(spec, c.App.ErrWriter)
		if err != nil {
			return err
		}
		s.Cluster, s.specName, s.direct = *cluster, cluster.Path, true
		s.specNodes = *cluster
	}
	switch {
	case c.String("nodes") != "":
		nodes, err := parseNodes(c.String("nodes"))
		if err != nil {
			return command.UsageErrorf("%s: --nodes: %w", command.Name(c), err)
		}
		s.generateNodes(c, nodes)
	case c.IsSet("slurm-conf"):
		return s.readSlurmNodes(c.String("slurm-conf"))
	case c.IsSet("inventory"):
		return readInput("node list", c.String("inventory"), func(text *bufio.Reader) (err error) {
			s.Nodes, s.Identities, err = podfile.ReadNodes(text)
			return err
		})
	}
	return nil
}

// replaceSpec takes another specification. The nodes stay, unless it has its own. Those of --nodes and --inventory always
// stay, and those of --slurm-conf unless the two specifications come with different ones.
func (s *side) replaceSpec(c *cli.Context, path string) error {
	cluster, err := sitedir.ReadSpec(path, c.App.ErrWriter)
	if err != nil {
		return err
	}
	feeds := maps.Clone(s.Feeds)
	if feeds == nil {
		feeds = map[string][]byte{}
	}
	maps.Copy(feeds, cluster.Feeds)
	s.Spec, s.Path, s.specName, s.Feeds, s.installed = cluster.Spec, cluster.Path, cluster.Path, feeds, false
	hasSameNodes := reflect.DeepEqual(cluster.Nodes, s.specNodes.Nodes) && reflect.DeepEqual(cluster.Identities, s.specNodes.Identities)
	switch {
	case c.IsSet("nodes"):
		s.generateNodes(c, s.Nodes)
	case cluster.Nodes == nil, c.IsSet("inventory"), c.IsSet("slurm-conf") && hasSameNodes:
	default:
		s.Nodes, s.Identities = cluster.Nodes, cluster.Identities
	}
	return s.labelNodes(c)
}

// generateNodes takes nodes without names. They get those of the specification, if there is one.
func (s *side) generateNodes(c *cli.Context, nodes []simulation.Nodes) {
	if s.Nodes, s.Identities = nodes, nil; s.Spec == nil {
		return
	}
	if warning := s.NameNodes(); warning != "" {
		command.Warn(c.App.ErrWriter, warning)
	}
}

// parseNodes reads "200x64x256G,10x128".
func parseNodes(text string) ([]simulation.Nodes, error) {
	var nodes []simulation.Nodes
	for _, kind := range command.SplitList(text) {
		parts := strings.SplitN(kind, "x", 3)
		count, err := strconv.ParseUint(parts[0], 10, 17)
		cpus := uint64(0)
		if err == nil && len(parts) > 1 {
			cpus, err = strconv.ParseUint(parts[1], 10, 16)
		}
		if err != nil || count == 0 || cpus == 0 {
			return nil, fmt.Errorf("invalid node group %.80q: use NxCPUS[xMEMORY], such as 200x64 or 200x64x256G", kind)
		}
		memory := uint64(core.MaxMemoryMiB) // effectively unlimited
		if len(parts) == 3 {
			if memory, err = notation.ParseMemory(parts[2]); err != nil {
				return nil, err
			}
		}
		nodes = append(nodes,
			simulation.Nodes{Count: int(count), Capacity: core.Resources{CPUs: uint32(cpus), MemoryMiB: memory}})
	}
	return nodes, nil
}

// readSlurmNodes takes the nodes of a slurm.conf. A node without RealMemory has unlimited memory.
func (s *side) readSlurmNodes(path string) error {
	nodes, err := slurmimport.Nodes(path)
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	if len(nodes) == 0 {
		return core.Errorf(core.Invalid, "%s: no node: expected a NodeName line", path)
	}
	s.Nodes, s.Identities = nil, nil
	for _, node := range nodes {
		node.MemoryMiB = cmp.Or(node.MemoryMiB, core.MaxMemoryMiB)
		s.AddNode(node.Name, node.Resources, node.Labels)
	}
	return nil
}

// importSlurmConf takes Slurm's scheduling parameters from --slurm-conf, and withSpec the baseline's specification too. If
// the file's settings do not convert, its nodes must do.
func (s *workload) importSlurmConf(c *cli.Context, withSpec bool) {
	path := c.String("slurm-conf")
	result, err := slurmimport.Import(slurmimport.Input{SlurmConf: path, Port: 6817})
	var cluster *sitedir.Cluster
	if err == nil {
		cluster, err = sitedir.Imported(result.Spec, result.Files)
	}
	if err == nil {
		s.slurm = &result.Scheduling
	} else if withSpec {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("only the nodes of %s are used: %v", path, err))
	}
	if err != nil || !withSpec {
		return
	}
	s.baseline.Spec, s.baseline.Feeds, s.baseline.specName = cluster.Spec, cluster.Feeds, path
	// slurm.conf names only the QOS of its partitions, without their limits.
	cluster.Spec.QOS, cluster.Spec.FallbackQOS = nil, ""
	for i := range cluster.Spec.Partitions { // without the accounts, Slurm's acceptance stands for their access
		p := &cluster.Spec.Partitions[i]
		p.QOS, p.QOSOverrides = "", false
		if p.Allow, p.Deny = (core.Access{}), (core.Access{}); p.State == core.PartitionInactive {
			p.State = ""
		}
	}
	command.Warn(c.App.ErrWriter, `slurm.conf has no accounts, QOS or their limits: for those, use "rowel assess", or --spec with what "rowel import slurm" writes`)
}

// labelNodes applies --node-labels: "rack=32" labels the first 32 nodes rack=rack1, the next 32 rack=rack2, and so on.
func (s *side) labelNodes(c *cli.Context) error {
	for _, item := range command.SplitList(c.String("node-labels")) {
		key, text, _ := strings.Cut(item, "=")
		size, err := strconv.Atoi(text)
		if key == "" || err != nil || size < 1 {
			return command.UsageErrorf("%s: --node-labels: invalid value %.80q: expected a label and a number of nodes, such as rack=32",
				command.Name(c), item)
		}
		if s.Identities == nil {
			s.Identities = make([]simulation.Identity, s.Size())
		}
		for n := range s.Identities {
			labels := map[string]string{}
			maps.Copy(labels, s.Identities[n].Labels)
			labels[key] = key + strconv.Itoa(n/size+1)
			s.Identities[n].Labels = labels
		}
	}
	return nil
}

func (s *side) capacity() (cpus, gpus uint64) {
	for _, group := range s.Nodes {
		cpus += uint64(group.Count) * uint64(group.Capacity.CPUs)
		gpus += uint64(group.Count) * uint64(group.Capacity.Gres.Count(core.GresGPU))
	}
	return cpus, gpus
}
