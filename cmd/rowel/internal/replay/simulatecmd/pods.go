package simulatecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/podfile"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// readPods loads a pod list from the file that the title names.
func (s *workload) readPods(c *cli.Context, from io.Reader) error {
	trace, warnings, err := podfile.ReadPods(from, !c.IsSet("fill"))
	if err != nil {
		return err
	}
	if s.baseline.Nodes == nil {
		return errors.New("a pod list does not describe the nodes: give --inventory, --slurm-conf or --nodes")
	}
	if warnings = append(warnings, s.baseline.labelGPUTypes(trace)...); trace.LeftOut > 0 {
		warnings = append(warnings, fmt.Sprintf("jobs left out because they never started or had not ended: %d", trace.LeftOut))
	}
	command.WarnAll(c.App.ErrWriter, append(warnings, trace.AdaptGres(s.baseline.Nodes)...))
	s.trace = trace
	return nil
}

// labelGPUTypes gives the nodes the labels that the pods' constraints name, and drops the constraints that no node meets.
func (s *side) labelGPUTypes(trace *simulation.Trace) (warnings []string) {
	offered, dropped := map[string]bool{}, 0
	for n := range s.Identities { // named nodes are in groups of one
		s.Identities[n].Labels = map[string]string{}
		for _, item := range s.Nodes[n].Capacity.Gres.Items() {
			if label := podfile.TypeLabel(item.Type); item.Name == core.GresGPU && item.Type != "" {
				s.Identities[n].Labels[label], offered[label+"="+podfile.TypeLabelValue] = podfile.TypeLabelValue, true
			}
		}
	}
	for i, job := range trace.Jobs {
		if job.Terms != nil && !slices.ContainsFunc(strings.Split(job.Terms.Constraint, "|"), func(f string) bool { return offered[f] }) {
			trace.Jobs[i].Terms = nil
			dropped++
		}
	}
	if dropped > 0 {
		warnings = append(warnings, fmt.Sprintf("requests whose gpu_spec is dropped because no node has such a GPU: %d", dropped))
	}
	return warnings
}
