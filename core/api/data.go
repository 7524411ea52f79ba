package api

import (
	"context"
	"slices"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
	"github.com/rowelhq/rowel/sdk/abi"
)

// dataService answers rowel.v1.DataService; see core/wire/data.proto for the contract.
type dataService struct {
	server    *Server
	receiving chan struct{} // a token for each feed that is held in memory before it is stored
	storing   chan struct{} // a token for the feed that is going through the log
}

func newDataService(s *Server) dataService {
	return dataService{s, make(chan struct{}, 16), make(chan struct{}, 1)}
}

// feedPatterns returns the feeds that a caller may read and write.
func (s *Server) feedPatterns(id identity) []string {
	rules := s.config.View().Rules()
	switch {
	case id.Role == core.RoleAdmin:
		return []string{"*"}
	case id.User == anonymous.User, id.Role < min(rules.RoleOf(id.User), core.RoleUser): // a read-only token
		return nil
	}
	for _, writer := range rules.Spec().Rights.FeedWriters {
		if writer.User == id.User {
			return writer.Feeds
		}
	}
	return nil
}

func (s *Server) authorizeFeed(id identity, name string) error {
	if err := core.ValidateFeedName(name); err != nil {
		return err
	}
	if slices.ContainsFunc(s.feedPatterns(id), func(pattern string) bool { return abi.MatchFeed(pattern, name) }) {
		return nil
	}
	return core.Refuse(core.Denied, "feed_denied", id.User, name)
}

// acquire takes a token of a semaphore, or returns an Unavailable error when ctx ends.
func acquire(ctx context.Context, semaphore chan struct{}, waitsFor string) (release func(), err error) {
	if !chans.Send(ctx, semaphore, struct{}{}) {
		return nil, core.Refuse(core.Unavailable, "wait_interrupted", waitsFor, ctx.Err())
	}
	return func() { <-semaphore }, nil
}

// PutFeed receives a whole feed, and then stores it or forwards it to the leader.
func (s dataService) PutFeed(ctx context.Context, stream *connect.ClientStream[wire.PutFeedRequest]) (*connect.Response[wire.PutFeedResponse], error) {
	id := callerOf(ctx)
	release, err := acquire(ctx, s.receiving, "other feed uploads")
	if err != nil {
		return nil, err
	}
	defer release()
	header, content, err := rpc.FeedUpload.Receive(stream)
	if err != nil {
		return nil, err
	}
	if err := s.server.authorizeFeed(id, header.GetName()); err != nil {
		return nil, err
	}
	if got := digest(content); got != header.GetSha256() {
		return nil, core.Refuse(core.Invalid, "feed_checksum_mismatch", got, header.GetSha256())
	}
	return uploadOnLeader(ctx, s.server, stream, rpc.FeedUpload, header, content, wireconnect.DataServiceClient.PutFeed,
		func(ctx context.Context) (*wire.PutFeedResponse, error) {
			result, err := s.storeFeed(ctx, core.PutFeed{Name: header.GetName(), SHA256: header.GetSha256(), By: id.User}, content)
			if err != nil {
				return nil, err
			}
			return &wire.PutFeedResponse{Feed: wire.FromFeed(new(result.(core.Feed)))}, nil
		})
}

// storeFeed replicates a feed in log entries of at most core.MaxPieceBytes. Only the last one replaces it.
func (s dataService) storeFeed(ctx context.Context, put core.PutFeed, content []byte) (core.Result, error) {
	release, err := acquire(ctx, s.storing, "other feed uploads")
	if err != nil {
		return nil, err
	}
	defer release()
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	if err := s.server.config.Admit(); err != nil {
		return nil, core.Refuse(core.KindOf(err), "feed_not_stored", put.Name, err)
	}
	view := s.server.config.View()
	if err := view.CheckFeed(put.Name, uint64(len(content))); err != nil {
		return nil, err
	}
	if err := s.server.followTopologyFeed(ctx, put, content); err != nil {
		return nil, err
	}
	switch known, err := view.Feed(put.Name); {
	case err == nil && known.SHA256 == put.SHA256:
	case len(content) <= core.MaxPieceBytes:
		put.Content = content
	default:
		put.Upload = apiclient.NewRequestKey()
		if err := s.server.proposePieces(ctx, core.BeginUpload{Upload: put.Upload, SHA256: put.SHA256, Feed: true}, content); err != nil {
			return nil, err
		}
	}
	return s.server.config.Replica.Propose(ctx, put)
}

// GetFeed sends a feed. An agent is always answered here: its identity cannot be forwarded.
func (s dataService) GetFeed(ctx context.Context, request *connect.Request[wire.GetFeedRequest], stream *connect.ServerStream[wire.GetFeedResponse]) error {
	id := callerOf(ctx)
	if err := s.server.authorizeFeed(id, request.Msg.GetName()); err != nil && id.agent == "" {
		return err
	}
	stale := request.Msg.GetStale() || id.agent != ""
	if here, err := readStream(ctx, s.server, stale, request, wireconnect.DataServiceClient.GetFeed, stream); !here {
		return err
	}
	feeds := s.server.feedsFor(id)
	at := slices.IndexFunc(feeds, func(feed *core.Feed) bool { return feed.Name == request.Msg.GetName() })
	if at < 0 {
		return core.Refuse(core.NotFound, "feed_not_found", request.Msg.GetName())
	}
	feed := feeds[at]
	if err := stream.Send(&wire.GetFeedResponse{Feed: wire.FromFeed(feed)}); err != nil {
		return err
	}
	for chunk := range slices.Chunk(feed.Content, rpc.ChunkBytes) {
		if err := stream.Send(&wire.GetFeedResponse{Data: chunk}); err != nil {
			return err
		}
	}
	return nil
}

// ListFeeds describes all feeds.
func (s dataService) ListFeeds(ctx context.Context, request *connect.Request[wire.ListFeedsRequest]) (*connect.Response[wire.ListFeedsResponse], error) {
	return read(ctx, s.server, request.Msg.GetStale() || callerOf(ctx).agent != "", request, wireconnect.DataServiceClient.ListFeeds,
		func(context.Context, *wire.ListFeedsRequest) (*wire.ListFeedsResponse, error) {
			response := &wire.ListFeedsResponse{}
			for _, feed := range s.server.feedsFor(callerOf(ctx)) {
				response.Feeds = append(response.Feeds, wire.FromFeed(feed))
			}
			return response, nil
		})
}

// removeFeed deletes a feed.
func (s dataService) removeFeed(ctx context.Context, id identity, q *wire.RemoveFeedRequest) (*wire.RemoveFeedResponse, error) {
	if err := s.server.authorizeFeed(id, q.GetName()); err != nil {
		return nil, err
	}
	_, err := s.server.config.Replica.Propose(ctx, core.RemoveFeed{Name: q.GetName()})
	return &wire.RemoveFeedResponse{}, err
}

// getState returns a plugin's state.
func (s dataService) getState(_ context.Context, q *wire.GetStateRequest) (*wire.GetStateResponse, error) {
	view := s.server.config.View()
	return &wire.GetStateResponse{
		State:   wire.FromPluginState(view.PluginState(q.GetPlugin())),
		Entries: wire.FromStateEntries(slices.Collect(view.StateEntries(q.GetPlugin()))),
	}, s.checkStateOwner(q.GetPlugin())
}

// clearState deletes a plugin's state.
func (s dataService) clearState(ctx context.Context, _ identity, q *wire.ClearStateRequest) (*wire.ClearStateResponse, error) {
	if err := s.checkStateOwner(q.GetPlugin()); err != nil {
		return nil, err
	}
	_, err := s.server.config.Replica.Propose(ctx, core.ClearPluginState{Plugin: q.GetPlugin()})
	return &wire.ClearStateResponse{}, err
}

// checkStateOwner tells a mistyped name from a plugin whose state is empty.
func (s dataService) checkStateOwner(name string) error {
	view := s.server.config.View()
	known := view.PluginState(name).Version != 0
	for plugin := range view.Plugins() {
		known = known || plugin.Name == name
	}
	if !known {
		return core.Refuse(core.NotFound, "plugin_state_not_found", name)
	}
	return nil
}
