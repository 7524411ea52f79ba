package api

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// historyPeerTimeout bounds one call to another controller.
const historyPeerTimeout = 30 * time.Second

// historyPeer calls the HistoryService of another controller.
type historyPeer struct {
	server  *Server
	address string
}

// HistoryPeer returns the imported jobs and stored scripts of the controller at an address.
func (s *Server) HistoryPeer(address string) history.Peer { return historyPeer{s, address} }

// peerAt names the member that has an API address, if there is one.
func (s *Server) peerAt(address string) rpc.Peer {
	if s.config.Members != nil {
		for _, member := range s.config.Members.Members() {
			if member.GetApiAddress() == address {
				return rpc.Peer{Name: member.GetName(), Address: address}
			}
		}
	}
	return rpc.Peer{Address: address}
}

func askPeer[C, Q, A any](ctx context.Context, p historyPeer, call method[C, Q, A], q *Q) (*A, error) {
	link, err := p.server.peers.To(p.server.peerAt(p.address), p.server.config.Credentials)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, historyPeerTimeout)
	defer cancel()
	response, err := call(clientOf[C](link.(*rpc.Conn)), ctx, connect.NewRequest(q))
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

func (p historyPeer) Address() string { return p.address }

func (p historyPeer) Batches(ctx context.Context, after []byte) (*wire.ListBatchesResponse, error) {
	list, err := askPeer(ctx, p, wireconnect.HistoryServiceClient.ListBatches, &wire.ListBatchesRequest{After: after})
	return list, rpc.FromStatus(err)
}

func (p historyPeer) Batch(ctx context.Context, id []byte) (*wire.ImportBatch, error) {
	batch, err := askPeer(ctx, p, wireconnect.HistoryServiceClient.GetBatch, &wire.GetBatchRequest{Id: id})
	return batch, rpc.FromStatus(err)
}

func (p historyPeer) Scripts(ctx context.Context, keys []*wire.JobKey) ([]*wire.JobScript, error) {
	answer, err := askPeer(ctx, p, wireconnect.HistoryServiceClient.GetScripts, &wire.GetScriptsRequest{Keys: keys})
	return answer.GetScripts(), rpc.FromStatus(err)
}

func (p historyPeer) put(ctx context.Context, batch *wire.ImportBatch) error {
	_, err := askPeer(ctx, p, wireconnect.HistoryServiceClient.PutBatch, batch)
	return err
}

// answerPeer answers another controller from this one's history.
func answerPeer[A any](s historyService, do func(*ImportConfig) (*A, error)) (*A, error) {
	config, err := s.config()
	if err != nil {
		return nil, err
	}
	return do(config)
}

// putBatch stores a batch for the leader.
func (s historyService) putBatch(_ context.Context, q *wire.ImportBatch) (*wire.ImportResponse, error) {
	return answerPeer(s, func(c *ImportConfig) (*wire.ImportResponse, error) { return s.store(c, q) })
}

// listBatches lists this controller's batches.
func (s historyService) listBatches(_ context.Context, q *wire.ListBatchesRequest) (*wire.ListBatchesResponse, error) {
	return answerPeer(s, func(c *ImportConfig) (*wire.ListBatchesResponse, error) { return c.History.Batches(q.GetAfter()) })
}

// getBatch returns one of them.
func (s historyService) getBatch(_ context.Context, q *wire.GetBatchRequest) (*wire.ImportBatch, error) {
	return answerPeer(s, func(c *ImportConfig) (*wire.ImportBatch, error) { return c.History.Batch(q.GetId()) })
}

// getScripts returns this controller's stored scripts.
func (s historyService) getScripts(_ context.Context, q *wire.GetScriptsRequest) (*wire.GetScriptsResponse, error) {
	return answerPeer(s, func(c *ImportConfig) (*wire.GetScriptsResponse, error) {
		scripts, err := c.History.Scripts(q.GetKeys())
		return &wire.GetScriptsResponse{Scripts: scripts}, err
	})
}
