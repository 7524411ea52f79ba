package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRebootIsFollowedByAResumeADrainOrNothing(t *testing.T) {
	f := newFixture(t)
	f.refuse = refusing[core.RebootNodes]
	for next, want := range map[string]core.Code{"": injected, "resume": injected, "drain": injected, "down": "reboot_state_invalid"} {
		coded(t, next,
			errOf(ask(asOperator, nodePowerService{f.server}.Reboot, &wire.RebootNodesRequest{Names: []string{"n1"}, Next: next})), want)
	}
}
