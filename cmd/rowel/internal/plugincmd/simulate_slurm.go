package plugincmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/sacctfile"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// readSlurmNodes takes the nodes of a slurm.conf. A node without RealMemory has unlimited memory.
func (s *workload) readSlurmNodes(path string) error {
	nodes, err := slurmimport.Nodes(path)
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	if len(nodes) == 0 {
		return core.Errorf(core.Invalid, "%s: no node: expected a NodeName line", path)
	}
	for _, node := range nodes {
		node.MemoryMiB = cmp.Or(node.MemoryMiB, core.MaxMemoryMiB)
		s.nodes = append(s.nodes, simulation.Nodes{Count: 1, Capacity: node.Resources})
		s.identities = append(s.identities, simulation.Identity{Name: node.Name})
	}
	return nil
}

// readSacct loads the output of sacct from the file that the title names.
func (s *workload) readSacct(c *cli.Context, from io.Reader) error {
	trace, warnings, err := sacctfile.Read(from)
	if err != nil {
		return core.Errorf(core.Invalid, "%s: %w", s.title, err)
	}
	if s.nodes == nil {
		return core.Errorf(core.Invalid, "%s: sacct does not describe the nodes: give --slurm-conf or --nodes", s.title)
	}
	if trace.LeftOut > 0 {
		warnings = append(warnings,
			fmt.Sprintf("jobs left out because they never started or had not ended: %d", trace.LeftOut))
	}
	command.WarnAll(c.App.ErrWriter, warnings)
	s.trace = trace
	s.ignoreMissingGres()
	return nil
}

// ignoreMissingGres drops the jobs' requests for generic resources if no node has any.
func (s *workload) ignoreMissingGres() {
	if !slices.ContainsFunc(s.nodes, func(n simulation.Nodes) bool { return n.Capacity.Gres != "" }) {
		s.trace.IgnoreGres()
	}
}
