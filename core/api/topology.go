package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/wire"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
)

// topology returns the topologies in use.
func (s nodeDetailService) topology(context.Context, *wire.GetTopologyRequest) (*wire.GetTopologyResponse, error) {
	view := s.server.config.View()
	set := topology.Of(view)
	text, err := wire.FromClusterSpec(set.Spec(view.Rules()))
	return &wire.GetTopologyResponse{Spec: text, Warnings: set.Warnings}, err
}

// update changes the notes of nodes.
func (s nodeDetailService) update(ctx context.Context, id identity, q *wire.UpdateNodesRequest) (*wire.UpdateNodesResponse, error) {
	update := wire.ToUpdateNodes(q.GetUpdate())
	if len(update.Names) == 0 {
		return nil, core.Refuse(core.Invalid, "node_missing")
	}
	if err := checkOwnNode(id, update.Names); err != nil {
		return nil, err
	}
	if err := update.Validate(); err != nil {
		return nil, err
	}
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	view := s.server.config.View()
	if at := slices.IndexFunc(update.Names, func(name string) bool { return view.Node(name) == nil }); at >= 0 {
		return nil, noSuchNode(update.Names[at])
	}
	for i, text := range update.Topologies {
		checked, err := topology.Of(view).CheckPlaces(text, update.Names)
		if err != nil {
			return nil, err
		}
		update.Topologies[i] = checked
	}
	_, err := s.server.config.Replica.Propose(ctx, update)
	return &wire.UpdateNodesResponse{}, err
}

// checkOwnNode refuses the request of root on a node about any other node.
func checkOwnNode(id identity, names []string) error {
	if at := slices.IndexFunc(names, func(name string) bool { return name != id.Node }); id.NodeRoot && at >= 0 {
		return core.Refuse(core.Denied, "update_of_other_node", id.Node, names[at])
	}
	return nil
}

// maxTopologyEdits bounds how often the edit for a feed starts again because the specification has changed meanwhile.
const maxTopologyEdits = 5

// followTopologyFeed refuses an invalid topology. It gives the specification's default topology the switches or blocks
// of a feed that is being put. So the later of the two counts. A default without any takes them from the stored feed anyway.
func (s *Server) followTopologyFeed(ctx context.Context, put core.PutFeed, content []byte) error {
	if put.Name != part.Feed {
		return nil
	}
	next, err := topology.Parse(string(inputfile.Decode(content)))
	if err != nil {
		return err
	}
	if _, err := next.Resolve(); err != nil {
		return core.Refuse(core.Invalid, "topology_feed_invalid", err.Error())
	}
	for attempt := 1; ; attempt++ {
		spec, seen := s.config.View().Spec()
		defined := spec.TopologyOf("")
		if defined == nil || defined.IsFlat() {
			return nil
		}
		next.Name, next.Default, next.RankNodes = defined.Name, true, defined.RankNodes
		before := core.ClusterSpec{Topologies: []core.Topology{*defined}}
		edit := before.EditTo(&core.ClusterSpec{Topologies: []core.Topology{next}})
		if len(edit.Keys) == 0 {
			return nil
		}
		// The request's receipt belongs to the feed. A repeat finds nothing to edit.
		_, err = s.replica.Propose(ctx, core.EditSpec{SpecEdit: edit, Seen: seen, By: put.By})
		if core.MessageOf(err).Code() != "specification_changed" || attempt == maxTopologyEdits {
			return err
		}
	}
}

// feedsFor returns the data feeds, by name. An agent reads them for its health checks, so it gets what plugins see.
func (s *Server) feedsFor(id identity) []*core.Feed {
	view := s.config.View()
	if id.agent != "" {
		return topology.Of(view).PluginFeeds()
	}
	return slices.Collect(view.Feeds())
}
