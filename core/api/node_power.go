package api

import (
	"cmp"
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reboot requests or cancels a reboot of nodes.
func (s nodePowerService) reboot(ctx context.Context, id identity, q *wire.RebootNodesRequest) (*wire.RebootNodesResponse, error) {
	switch next := q.GetNext(); {
	case len(q.GetNames()) == 0:
		return nil, core.Refuse(core.Invalid, "node_missing")
	case next != "" && next != core.RebootThenResume && next != core.RebootThenDrain:
		return nil, core.Refuse(core.Invalid, "reboot_state_invalid", next)
	}
	_, err := s.server.config.Replica.Propose(ctx, core.RebootNodes{Names: q.GetNames(), Cancel: q.GetCancel(), Reboot: core.Reboot{
		By: cmp.Or(id.User, "unknown"), Reason: cmp.Or(q.GetReason(), "reboot requested"), ASAP: q.GetAsap(), Next: q.GetNext(),
	}})
	return &wire.RebootNodesResponse{}, err
}
