package consensus

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// A leader that is asked to remove or demote itself hands leadership over and asks its
// successor to do it.

// The errands of a leader that has to hand leadership over first.
const (
	errandRemove = "remove"
	errandDemote = "demote"
)

// sendErrand has the new leader do to this server what the errand says.
func (m *Member) sendErrand(ctx context.Context, errand string) error {
	r := m.server.Raft.Load()
	var last error
	for ctx.Err() == nil && m.server.Ctx.Err() == nil {
		address, id := r.LeaderWithID()
		if id != "" && string(id) != m.ServerID() {
			h := m.client.Hello(string(address))
			h.TargetID, h.Operation = string(id), errand
			if _, last = m.stream.Call(string(address), transport.PurposeDelegate, h); last == nil {
				return nil
			}
		}
		retry.Sleep(ctx, local.Poll*10)
	}
	return core.Errorf(core.Unavailable, "leadership was transferred, but the new leader did not %s %s; retry there: %w (%v)",
		errand, m.cfg.Name, context.Cause(ctx), last)
}

// runErrand does to the sender, the leader before this one, what it was asked for.
func (m *Member) runErrand(h transport.Hello) error {
	if err := m.client.CheckTarget(h); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(m.server.Ctx, m.cfg.Timing.Transport*4/5)
	defer cancel()
	switch h.Operation {
	case errandRemove:
		return m.RemoveServer(ctx, h.SenderID)
	case errandDemote:
		return m.DemoteServer(ctx, h.SenderID)
	default:
		return fmt.Errorf("unknown membership request %q", h.Operation)
	}
}

// dismiss tells a server that it was removed, in the background. It would learn so by
// itself, from whoever refuses it, but later.
func (m *Member) dismiss(s raft.Server) {
	if m.stream == nil {
		return
	}
	go func() { // ends with the stream at the latest
		address := raftstate.AddressOf(s)
		_, _ = m.client.Identify(address) // its greeting has the members
	}()
}
