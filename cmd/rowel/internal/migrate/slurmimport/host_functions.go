package slurmimport

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// withoutFunctions returns a node list with the names that its functions stand for, such as those of switch{NAME}.
func (im *importer) withoutFunctions(s *setting) *setting {
	if s == nil || !core.HasHostFunctions(s.Value) {
		return s
	}
	functions := core.HostFunctions{
		Topology: func() (*core.Topology, error) {
			im.readTopologies()
			im.placeNodes()
			return im.spec.TopologyOf(""), nil
		},
		WithFeature: func(name string) (names []string, _ error) {
			for _, n := range im.nodes {
				if slices.Contains(n.features, name) {
					names = append(names, n.name)
				}
			}
			return names, nil
		},
	}
	list, err := functions.Expand(strings.Join(strings.Fields(s.Value), ","))
	if err != nil {
		im.fail(s.Errorf("invalid %s: %w", s.Key, err))
	}
	if list == "" {
		return nil
	}
	s.Value = list // the report names the setting itself
	return s
}
