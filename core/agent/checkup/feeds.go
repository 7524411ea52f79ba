package checkup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/sdk/abi"
)

// FeedSource reads data feeds from the controllers, as the API client does.
type FeedSource interface {
	Feeds(ctx context.Context, stale bool) ([]*core.Feed, error)
	Feed(ctx context.Context, name string, stale bool) (*core.Feed, error)
}

// feedTimeout bounds the update of one check's feeds.
const feedTimeout = time.Minute

// feedCache holds the feeds of one check.
type feedCache struct {
	known map[string]*core.Feed
	data  *abi.Data // nil: never fetched
}

// refresh downloads the declared feeds whose content has changed. After an error, data is unchanged.
func (c *feedCache) refresh(ctx context.Context, source FeedSource, inputs []string) error {
	isFeed := func(input string) bool { return strings.HasPrefix(input, abi.InputFeed) }
	if source == nil || !slices.ContainsFunc(inputs, isFeed) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, feedTimeout)
	defer cancel()
	listed, err := source.Feeds(ctx, true)
	if err != nil {
		return fmt.Errorf("list data feeds: %w", err)
	}
	known, feeds := map[string]*core.Feed{}, []*abi.Feed(nil)
	for _, feed := range listed {
		name := feed.Name
		if !abi.DeclaresFeed(inputs, name) {
			continue
		}
		if cached := c.known[name]; cached != nil && cached.SHA256 == feed.SHA256 {
			feed.Content = cached.Content
		} else if feed, err = source.Feed(ctx, name, true); err != nil {
			return fmt.Errorf("download data feed %s: %w", name, err)
		}
		known[name], feeds = feed, append(feeds, plugindata.Feed(feed))
	}
	c.known, c.data = known, abi.NewData(abi.State{}, feeds...)
	return nil
}

// refreshFeeds reports whether the check can run. Unreachable controllers never drain a node: the check uses the last
// download, or gives no verdict.
func (e *examiner) refreshFeeds(ctx context.Context, inputs []string, order *Order) bool {
	err := e.feeds.refresh(ctx, e.config.Feeds, inputs)
	if err == nil || ctx.Err() != nil {
		return err == nil
	}
	e.config.Logger.Warn("data feeds not updated", "plugin", order.Name, "error", err)
	if e.feeds.data == nil {
		e.note(core.CheckReport{Check: order.Name, Index: order.Index, Fault: err.Error(), At: time.Now(), Claim: order.Claim}, order)
	}
	return e.feeds.data != nil
}
