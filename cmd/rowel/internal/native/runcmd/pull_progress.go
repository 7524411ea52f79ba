package runcmd

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/step"
)

// pullProgress returns the variable that tells a step with an image whether its standard error reaches a terminal
// unchanged.
func pullProgress(call *step.Call) []string {
	if !slices.ContainsFunc(call.Environment, func(v string) bool { return strings.HasPrefix(v, containerenv.Image+"=") }) {
		return nil
	}
	if view.IsTerminal(call.Stderr) && !call.Label && call.Options.Output+call.Options.Error == "" {
		return []string{containerenv.Progress + "=1"}
	}
	return []string{containerenv.Progress + "=0"}
}
