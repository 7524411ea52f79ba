package api

import (
	"cmp"
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// environments purges the history of every controller. It fails unless all have done so.
func (s historyPurgeService) environments(ctx context.Context, q *wire.PurgeRequest) (*wire.PurgeResponse, error) {
	answer, err := s.ownEnvironments(ctx, q)
	if err != nil {
		return nil, err
	}
	for _, address := range s.server.config.Imports.OtherMembers() {
		peer := historyPeer{server: s.server, address: address}
		other, err := askPeer(ctx, peer, wireconnect.HistoryPurgeServiceClient.OwnEnvironments, q)
		if err != nil {
			return nil, core.Refuse(core.Conflict, "history_purge_incomplete", cmp.Or(s.server.peerAt(address).Name, address), err.Error())
		}
		answer.Deleted = max(answer.GetDeleted(), other.GetDeleted())
	}
	return answer, nil
}

// ownEnvironments purges this controller's history.
func (s historyPurgeService) ownEnvironments(ctx context.Context, _ *wire.PurgeRequest) (*wire.PurgeResponse, error) {
	config, err := historyService{server: s.server}.config()
	if err != nil {
		return nil, err
	}
	deleted, err := config.History.PurgeRerunEnvironments(ctx)
	return &wire.PurgeResponse{Deleted: uint64(deleted)}, err
}
