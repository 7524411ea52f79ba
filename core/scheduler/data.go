package scheduler

import (
	"strings"

	"github.com/rowelhq/rowel/core/state"
)

// pluginName returns the name under which a policy's state is kept: all its versions share it.
func pluginName(policy Policy) string {
	name, _, _ := strings.Cut(policy.Name(), "@")
	return name
}

// readData adds the policy's state and feeds to a picture that has been drawn.
func (p *picture) readData(view *state.View, policy Policy) {
	if p.Data = nil; len(p.inputs.names) > 0 {
		p.Data = p.inputs.data.Read(view, pluginName(policy), p.inputs.names)
	}
}
