package discovery

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// feedRetryTimeout is how long a health check waits for a controller before it uses its cached data feeds.
const feedRetryTimeout = 5 * time.Second

// FeedReader reads data feeds through one connection, which it replaces when the list changes.
type FeedReader struct {
	List    *List
	Options []client.Option

	current atomic.Pointer[feedClient]
}

type feedClient struct {
	*client.Client
	addresses []string
}

func (f *FeedReader) client() (*client.Client, error) {
	addresses := f.List.Addresses()
	if c := f.current.Load(); c != nil && slices.Equal(c.addresses, addresses) {
		return c.Client, nil
	}
	next, err := client.New(f.List.Shuffled(), append(slices.Clip(f.Options), client.WithRetryTimeout(feedRetryTimeout))...)
	if err != nil {
		return nil, err
	}
	if old := f.current.Swap(&feedClient{next, addresses}); old != nil {
		old.Close()
	}
	return next, nil
}

// Feeds lists the data feeds.
func (f *FeedReader) Feeds(ctx context.Context, stale bool) ([]*core.Feed, error) {
	c, err := f.client()
	if err != nil {
		return nil, err
	}
	return c.Feeds(ctx, stale)
}

// Feed downloads a data feed.
func (f *FeedReader) Feed(ctx context.Context, name string, stale bool) (*core.Feed, error) {
	c, err := f.client()
	if err != nil {
		return nil, err
	}
	return c.Feed(ctx, name, stale)
}
