package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// remove deletes nodes.
func (s nodeAdminService) remove(ctx context.Context, id identity, q *wire.RemoveNodesRequest) (*wire.RemoveNodesResponse, error) {
	if len(q.GetNames()) == 0 {
		return nil, core.Refuse(core.Invalid, "node_missing")
	}
	view, command := s.server.config.View(), core.RemoveNodes{Names: q.GetNames(), Force: q.GetForce()}
	var busy []string
	for _, name := range command.Names {
		node, cert := view.Node(name), view.AgentCertificate(name)
		switch {
		case node == nil && (cert == nil || cert.Retired):
			return nil, noSuchNode(name)
		case node == nil:
			continue
		case node.Jobs > 0:
			busy = append(busy, name)
		}
		if s.server.connected(node) || node.Jobs == 0 && s.server.agentAlive(name) { // it may be looking for a new leader
			command.Connected = append(command.Connected, name)
		}
	}
	switch {
	case command.Force:
	case len(busy) > 0:
		return nil, core.Refuse(core.Conflict, "nodes_have_jobs", shortHostList(busy))
	case len(command.Connected) > 0:
		return nil, core.Refuse(core.Conflict, "nodes_connected", shortHostList(command.Connected))
	}
	if err := s.server.endJobsBeforeRemoval(ctx, command, busy); err != nil {
		return nil, err
	}
	answer := &wire.RemoveNodesResponse{Notes: referencesTo(view.Rules().Spec(), command.Names)}
	writeOf(ctx).setReply(answer)
	if _, err := s.server.config.Replica.Propose(ctx, command); err != nil {
		return nil, err
	}
	s.server.log.Info("nodes removed", "nodes", shortHostList(command.Names), "by", id.User)
	return answer, nil
}

// endJobsBeforeRemoval takes busy nodes down one by one, if they have more jobs than one log entry should end.
func (s *Server) endJobsBeforeRemoval(ctx context.Context, removal core.RemoveNodes, busy []string) error {
	view, jobs := s.config.View(), 0
	for _, name := range busy {
		if node := view.Node(name); node != nil {
			jobs += int(node.Jobs)
		}
	}
	if jobs <= state.MaxWeight {
		return nil
	}
	if err, isRefused := view.Try(removal).(error); isRefused {
		return err
	}
	return s.setDrain(ctx, busy, core.DrainNode{Drain: true, Down: true, Reason: "being removed", By: callerOf(ctx).User})
}

// referencesTo says which partitions and reservations list any of the nodes by name.
func referencesTo(spec *core.ClusterSpec, names []string) (notes []string) {
	names = slices.Sorted(slices.Values(names))
	note := func(kind, name, list string) {
		hosts, _ := core.ExpandHosts(list) // an empty list names none
		hosts = slices.DeleteFunc(hosts, func(host string) bool {
			_, found := slices.BinarySearch(names, host)
			return !found
		})
		if len(hosts) > 0 {
			notes = append(notes, fmt.Sprintf("%s %s still lists %s in the specification", kind, name, shortHostList(hosts)))
		}
	}
	for _, p := range spec.Partitions {
		note("partition", p.Name, p.Nodes)
	}
	for _, r := range spec.Reservations {
		note("reservation", r.Name, r.Nodes)
	}
	return notes
}
