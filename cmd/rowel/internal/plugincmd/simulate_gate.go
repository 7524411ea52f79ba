package plugincmd

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

func gateFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  "gate",
		Usage: "`FILE[=CONFIG.json]` gate to run in front of each policy, in the order given; repeatable (default: none)",
	}
}

// loadGates loads and configures the gates of gateFlag, and returns their inputs.
func (l *policyLoader) loadGates() (gates []*plugin.Plugin, inputs []string, _ error) {
	for _, value := range l.c.StringSlice("gate") {
		name, config, _ := strings.Cut(value, "=")
		gate, err := l.loadKind(abi.KindGate, name, config)
		if err != nil {
			return nil, nil, err
		}
		m := gate.Manifest()
		if slices.ContainsFunc(gates, func(other *plugin.Plugin) bool { return other.Manifest().Name == m.Name }) {
			return nil, nil, command.UsageErrorf("%s: duplicate --gate %s: give each plugin once", command.Name(l.c), m.Name)
		}
		gates, inputs = append(gates, gate), append(inputs, m.Inputs...)
	}
	return gates, inputs, nil
}
