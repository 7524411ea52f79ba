package sdk

import (
	"errors"

	"github.com/rowelhq/rowel/sdk/abi"
)

// ErrNoFeed is the error of FeedCache.Get for a feed that does not exist.
var ErrNoFeed = errors.New("data feed not found: create it with rowel plugin data put")

// FeedCache parses a data feed once for each version. Keep it in a package variable, one for each feed.
type FeedCache[T any] struct {
	// Parse decodes the feed. Its result must depend only on content, which it may retain.
	Parse func(content []byte) (T, error)

	version uint64
	value   T
	err     error
}

// Get returns the result of Parse for the feed's current content, or ErrNoFeed. The caller must not modify the value.
func (c *FeedCache[T]) Get(data *abi.Data, name string) (T, error) {
	var zero T
	info, found := data.Feed(name)
	if !found {
		return zero, ErrNoFeed
	}
	if info.Version != c.version {
		c.value = zero // lets the garbage collector free the old value during Parse
		c.version = 0  // keeps the cache invalid if Parse panics
		c.value, c.err = c.Parse(data.ReadFeed(name))
		c.version = info.Version
	}
	return c.value, c.err
}
