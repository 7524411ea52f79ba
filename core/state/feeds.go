package state

import (
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Feed returns a data feed, or a NotFound error.
func (v *View) Feed(name string) (*core.Feed, error) { return findFeed(v.read(), name) }

// Feeds yields the data feeds by name.
func (v *View) Feeds() iter.Seq[*core.Feed] { return tableFeeds.all(v.read(), nil) }

// CheckFeed returns why a feed of this name and size would be refused, or nil.
func (v *View) CheckFeed(name string, size uint64) error { return checkFeed(v.read(), name, size) }

func findFeed(txn *memdb.Txn, name string) (*core.Feed, error) {
	if feed := tableFeeds.get(txn, ownerKey(name)); feed != nil {
		return feed, nil
	}
	return nil, core.Refuse(core.NotFound, "feed_not_found", name)
}

func checkFeed(txn *memdb.Txn, name string, size uint64) error {
	count, total := 1, size
	for _, other := range tableFeeds.list(txn, nil) {
		if other.Name != name {
			count, total = count+1, total+other.Size
		}
	}
	switch {
	case size > core.MaxFeedBytes:
		return core.Refuse(core.Exhausted, "feed_too_large", size, core.MaxFeedBytes>>20)
	case total > core.MaxTotalFeedBytes:
		return core.Refuse(core.Exhausted, "feed_storage_full", total, core.MaxTotalFeedBytes>>20)
	case count > core.MaxFeeds:
		return core.Refuse(core.Exhausted, "feeds_too_many", core.MaxFeeds)
	}
	return core.ValidateFeedName(name)
}

// beginFeed starts the upload of a feed. The leader sends one at a time, so any earlier one was abandoned.
func (e *entry) beginFeed(c core.BeginUpload) error {
	if c.Packed == 0 || c.Packed > core.MaxFeedBytes {
		return core.Refuse(core.Exhausted, "feed_upload_size", core.MaxFeedBytes, c.Packed)
	}
	for _, u := range tableUploads.list(e.txn, nil) {
		if u.feed {
			e.dropUpload(u.name)
		}
	}
	e.expireUploads()
	tableUploads.put(e.txn, &storedUpload{name: c.Upload, sha256: c.SHA256, packed: c.Packed, at: e.at, feed: true})
	return nil
}

func (e *entry) putFeed(c core.PutFeed) (core.Feed, error) {
	content, err := e.feedContent(c)
	if err != nil {
		return core.Feed{}, err
	}
	feed := core.Feed{
		Name: c.Name, SHA256: c.SHA256, Size: uint64(len(content)), Content: content,
		UpdatedAt: e.at, UpdatedBy: shorten(c.By, core.MaxNameBytes),
	}
	if err := checkFeed(e.txn, feed.Name, feed.Size); err != nil {
		return core.Feed{}, err
	}
	if c.Upload != "" {
		e.dropUpload(c.Upload)
	}
	tableFeeds.put(e.txn, &feed)
	return feed, nil
}

// feedContent returns the verified content that a command refers to.
func (e *entry) feedContent(c core.PutFeed) ([]byte, error) {
	if known, err := findFeed(e.txn, c.Name); err == nil && known.SHA256 == c.SHA256 {
		return known.Content, nil
	}
	content := c.Content
	if upload := e.upload(c.Upload); upload != nil && upload.feed {
		content = make([]byte, 0, upload.received)
		for _, piece := range tablePieces.list(e.txn, ownerKey(uploadOwner(c.Upload))) {
			content = append(content, piece.data...)
		}
	}
	if hexSHA256(content) != c.SHA256 {
		return nil, core.Refuse(core.Unavailable, "feed_upload_interrupted", c.Name)
	}
	return content, nil
}

func (e *entry) removeFeed(c core.RemoveFeed) error {
	feed, err := findFeed(e.txn, c.Name)
	if err == nil {
		tableFeeds.remove(e.txn, feed)
	}
	return err
}

func (b *restoration) addFeed(m *wire.StoredFeed) error {
	feed := wire.ToFeed(m.GetFeed())
	feed.Content = m.GetContent()
	if feed.Size != uint64(len(feed.Content)) || feed.SHA256 != hexSHA256(feed.Content) {
		return fmt.Errorf("feed %.80q does not match its size or checksum", feed.Name)
	}
	if err := checkFeed(b.txn, feed.Name, feed.Size); err != nil {
		return err
	}
	return b.insert(feedRecord, tableFeeds, feed.Name, feed)
}

func hexSHA256(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
