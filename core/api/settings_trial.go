package api

import (
	"context"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/wire"
)

// settingsTrialTimeout bounds the wait for the daemons. One that has not answered by then does not prevent a change.
const settingsTrialTimeout = 5 * time.Second

// try asks all controllers, and the agents of the nodes that take jobs, for the files that they lack.
func (s settingsService) try(ctx context.Context, _ identity, q *wire.TrySettingsRequest) (*wire.TrySettingsResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, settingsTrialTimeout)
	defer cancel()
	members := s.server.config.Members.Members()
	ofMembers := make([]string, len(members))
	var asking sync.WaitGroup
	for i, member := range members {
		asking.Go(func() { ofMembers[i] = s.filesLackedBy(ctx, member, q) })
	}

	var nodes []string
	for node := range s.server.config.View().Nodes() {
		if !node.Drain {
			nodes = append(nodes, node.Name)
		}
	}
	lacked := map[rollout.Daemon]string{}
	if tryOnNodes := s.server.config.TrySettings; tryOnNodes != nil {
		for node, outcome := range tryOnNodes(ctx, nodes, q.GetText()) {
			lacked[rollout.Daemon{Name: node}] = outcome.Error
		}
	}

	asking.Wait()
	for i, member := range members {
		lacked[rollout.Daemon{Name: member.GetName(), IsController: true}] = ofMembers[i]
	}
	return &wire.TrySettingsResponse{Findings: rollout.Lacking(lacked)}, nil
}

// filesLackedBy returns none for a controller that is unreachable.
func (s settingsService) filesLackedBy(ctx context.Context, member *wire.MemberStatus, q *wire.TrySettingsRequest) string {
	if member.GetName() == s.server.config.Name {
		return s.lackedHere(q.GetText())
	}
	peer, err := s.server.peerConn(member)
	if err != nil {
		return ""
	}
	response, err := peer.SettingsService().TryHere(ctx, connect.NewRequest(q))
	if err != nil {
		return ""
	}
	return response.Msg.GetMissing()
}

func (s settingsService) tryHere(_ context.Context, q *wire.TrySettingsRequest) (*wire.TrySettingsHereResponse, error) {
	return &wire.TrySettingsHereResponse{Missing: s.lackedHere(q.GetText())}, nil
}

func (s settingsService) lackedHere(text string) string {
	if s.server.config.LacksFiles == nil {
		return ""
	}
	return wire.ValidText(s.server.config.LacksFiles(text))
}
