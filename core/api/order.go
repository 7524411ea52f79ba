package api

import (
	"context"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// orderTimeout is how long a stale read waits for the leader's order of the queue.
const orderTimeout = 2 * time.Second

// order returns the priorities that users see, and a policy that takes the jobs of these partitions, or of any, in an
// order that it does not report.
func (s *Server) order(view *state.View, partitions ...string) (_ *cluster.Priorities, unknown string) {
	forecast := s.config.Forecast
	return view.Priorities(time.Now()).With(forecast.Site()), forecast.UnknownOrder(partitions...)
}

// readOrdered is read for an answer with priorities. Only the leader knows those that plugins give, so even a stale read
// tries it first.
func readOrdered[C, Q, A any](
	ctx context.Context, s *Server, stale bool, request *connect.Request[Q], remote method[C, Q, A],
	here func(context.Context, *Q) (*A, error),
) (*connect.Response[A], error) {
	view := s.config.View()
	slots := slices.Concat(view.PluginSlots(core.PluginGate), view.PluginSlots(core.PluginPolicy))
	if stale && !s.config.Leader().Self && slices.ContainsFunc(slots, func(slot *core.PluginSlot) bool { return slot.Active != nil }) {
		brief, cancel := context.WithTimeout(ctx, orderTimeout)
		defer cancel()
		if response, err := read(brief, s, false, request, remote, here); err == nil {
			return response, nil
		}
	}
	return read(ctx, s, stale, request, remote, here)
}
