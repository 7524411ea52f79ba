package client

import (
	"context"
	"crypto/sha256"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// PutFeed creates or atomically replaces a data feed, and returns it without its content.
func (c *Client) PutFeed(ctx context.Context, name string, content []byte) (feed *core.Feed, err error) {
	header := &wire.PutFeedHeader{Name: name, Sha256: fmt.Sprintf("%x", sha256.Sum256(content))}
	err = attemptCall(ctx, c, wireconnect.DataServicePutFeedProcedure, func(ctx context.Context, e *endpoint) error {
		response, err := rpc.FeedUpload.Send(e.DataService().PutFeed(ctx), header, content, nil)
		if err == nil {
			feed = wire.ToFeed(response.GetFeed())
		}
		return err
	})
	return feed, err
}

// Feed downloads a data feed and verifies its checksum. With stale, a follower may answer.
func (c *Client) Feed(ctx context.Context, name string, stale bool) (feed *core.Feed, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		feed = nil
		return receive(ctx, e.DataService().GetFeed, &wire.GetFeedRequest{Name: name, Stale: stale}, func(m *wire.GetFeedResponse) bool {
			if feed == nil {
				feed = wire.ToFeed(m.GetFeed())
			}
			if feed.Content = append(feed.Content, m.GetData()...); len(feed.Content) > core.MaxFeedBytes {
				return false
			}
			return true
		})
	})
	if err != nil {
		return nil, err
	}
	if feed == nil || fmt.Sprintf("%x", sha256.Sum256(feed.Content)) != feed.SHA256 {
		return nil, core.Errorf(core.Internal, "checksum mismatch in the download of feed %s: try again", name)
	}
	return feed, nil
}

// Feeds lists the data feeds by name, without their content. With stale, a follower may answer.
func (c *Client) Feeds(ctx context.Context, stale bool) (feeds []*core.Feed, err error) {
	response, err := callDataListFeeds(ctx, c, &wire.ListFeedsRequest{Stale: stale})
	return convertAll(response.GetFeeds(), wire.ToFeed), err
}

// RemoveFeed deletes a data feed.
func (c *Client) RemoveFeed(ctx context.Context, name string) error {
	_, err := callDataRemoveFeed(ctx, c, &wire.RemoveFeedRequest{Name: name})
	return err
}

// PluginState returns the state of the plugin with this name, sorted by key.
func (c *Client) PluginState(ctx context.Context, plugin string) (info core.StateInfo, entries []core.StateEntry, err error) {
	response, err := callDataGetState(ctx, c, &wire.GetStateRequest{Plugin: plugin})
	return wire.ToPluginState(response.GetState()), wire.ToStateEntries(response.GetEntries()), err
}

// ClearPluginState deletes all keys of the plugin with this name.
func (c *Client) ClearPluginState(ctx context.Context, plugin string) error {
	_, err := callDataClearState(ctx, c, &wire.ClearStateRequest{Plugin: plugin})
	return err
}

// attachData gives a recorded cycle the data that was sent ahead of it, if any.
func attachData(cycle *wire.RecordedCycle, encoded []byte) error {
	if len(encoded) == 0 {
		return nil
	}
	cycle.Data = &wire.RecordedData{}
	if err := proto.Unmarshal(encoded, cycle.Data); err != nil {
		return decodeError(err)
	}
	return nil
}
