package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// power orders nodes to be powered up or down.
func (s automationService) power(ctx context.Context, id identity, q *wire.PowerNodesRequest) (*wire.PowerNodesResponse, error) {
	if len(q.GetNames()) == 0 {
		return nil, core.Refuse(core.Invalid, "node_missing")
	}
	if id.NodeRoot && q.GetRequest() != "" { // it may only set its addresses
		return nil, core.Refuse(core.Denied, "power_order_of_node", id.Node)
	}
	if err := checkOwnNode(id, q.GetNames()); err != nil {
		return nil, err
	}
	if check := s.server.config.CheckPowerOrders; check != nil && q.GetRequest() != "" {
		if err := check(); err != nil {
			return nil, err
		}
	}
	_, err := s.server.config.Replica.Propose(ctx, core.PowerNodes{
		Names: q.GetNames(), Request: core.PowerRequest(q.GetRequest()), Addresses: q.GetAddresses(), Hostnames: q.GetHostnames(),
		Reason: cmp.Or(q.GetReason(), "power down requested"), By: cmp.Or(id.User, "unknown"),
	})
	return &wire.PowerNodesResponse{}, err
}

// listRuns returns runs of commands. Only the leader knows which have begun.
func (s automationService) listRuns(_ context.Context, q *wire.ListRunsRequest) (*wire.ListRunsResponse, error) {
	answer := &wire.ListRunsResponse{}
	if s.server.config.Runs == nil {
		return answer, nil
	}
	ids := slices.Sorted(slices.Values(q.GetIds()))
	for _, run := range s.server.config.Runs() {
		_, named := slices.BinarySearch(ids, run.ID)
		if len(ids) > 0 && !named || q.GetAutomation() != "" && run.Slot != q.GetAutomation() {
			continue
		}
		if !q.GetWithInput() {
			run.Stdin = ""
		}
		answer.Runs = append(answer.Runs, &wire.CommandRun{
			Call: wire.FromCommandCall(&run.CommandCall), State: string(run.State), Failures: run.Failures,
		})
	}
	if name := q.GetAutomation(); name != "" && len(answer.GetRuns()) == 0 && !s.isInstalled(name) {
		return nil, core.Refuse(core.NotFound, "plugin_not_installed", name)
	}
	return answer, nil
}

func (s automationService) isInstalled(name string) bool {
	for p := range s.server.config.View().Plugins() {
		if p.Name == name {
			return true
		}
	}
	return false
}

// controlRuns skips or replays runs.
func (s automationService) controlRuns(ctx context.Context, id identity, q *wire.ControlRunsRequest) (*wire.ControlRunsResponse, error) {
	if len(q.GetIds()) == 0 {
		return nil, core.Refuse(core.Invalid, "runs_missing")
	}
	if verb := q.GetVerb(); verb != core.SkipRuns && verb != core.ReplayRuns {
		return nil, core.Refuse(core.Invalid, "action_unknown", verb)
	}
	_, err := s.server.config.Replica.Propose(ctx, core.ControlRuns{Verb: q.GetVerb(), IDs: q.GetIds(), By: id.User})
	return &wire.ControlRunsResponse{}, err
}
