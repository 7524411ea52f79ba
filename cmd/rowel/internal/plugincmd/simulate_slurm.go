package plugincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"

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
		return err
	}
	if s.nodes == nil {
		return errors.New("sacct does not describe the nodes: give --slurm-conf or --nodes")
	}
	s.setTrace(c, trace, warnings)
	return nil
}

// setTrace adapts a trace to the nodes, and warns of everything that is left out.
func (s *workload) setTrace(c *cli.Context, trace *simulation.Trace, warnings []string) {
	if trace.LeftOut > 0 {
		warnings = append(warnings,
			fmt.Sprintf("jobs left out because they never started or had not ended: %d", trace.LeftOut))
	}
	command.WarnAll(c.App.ErrWriter, append(warnings, trace.AdaptGres(s.nodes)...))
	s.trace = trace
}
