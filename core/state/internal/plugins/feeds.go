package plugins

import (
	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// FindFeed returns a data feed, or a NotFound error.
func FindFeed(txn *memdb.Txn, name string) (*core.Feed, error) {
	if feed := db.Feeds.Get(txn, db.OwnerKey(name)); feed != nil {
		return feed, nil
	}
	return nil, core.Refuse(core.NotFound, "feed_not_found", name)
}

// CheckFeed returns why a feed of this name and size would be refused, or nil.
func CheckFeed(txn *memdb.Txn, name string, size uint64) error {
	count, total := 1, size
	for _, other := range db.Feeds.List(txn, nil) {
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
func (r *Registry) beginFeed(c core.BeginUpload) error {
	if c.Packed == 0 || c.Packed > core.MaxFeedBytes {
		return core.Refuse(core.Exhausted, "feed_upload_size", core.MaxFeedBytes, c.Packed)
	}
	for _, u := range db.Uploads.List(r.Txn, nil) {
		if u.Feed {
			r.DropUpload(u.Name)
		}
	}
	r.ExpireUploads()
	db.Uploads.Put(r.Txn, &db.StoredUpload{Name: c.Upload, SHA256: c.SHA256, Packed: c.Packed, At: r.At, Feed: true})
	return nil
}

// PutFeed adds or replaces a feed, after verifying its checksum.
func (r *Registry) PutFeed(c core.PutFeed) (core.Feed, error) {
	content, err := r.feedContent(c)
	if err != nil {
		return core.Feed{}, err
	}
	feed := core.Feed{
		Name: c.Name, SHA256: c.SHA256, Size: uint64(len(content)), Content: content,
		UpdatedAt: r.At, UpdatedBy: db.Shorten(c.By, core.MaxNameBytes),
	}
	if err := CheckFeed(r.Txn, feed.Name, feed.Size); err != nil {
		return core.Feed{}, err
	}
	if c.Upload != "" {
		r.DropUpload(c.Upload)
	}
	db.Feeds.Put(r.Txn, &feed)
	return feed, nil
}

// feedContent returns the verified content that a command refers to.
func (r *Registry) feedContent(c core.PutFeed) ([]byte, error) {
	if known, err := FindFeed(r.Txn, c.Name); err == nil && known.SHA256 == c.SHA256 {
		return known.Content, nil
	}
	content := c.Content
	if upload := r.Upload(c.Upload); upload != nil && upload.Feed {
		content = make([]byte, 0, upload.Received)
		for _, piece := range db.Pieces.List(r.Txn, db.OwnerKey(db.UploadOwner(c.Upload))) {
			content = append(content, piece.Data...)
		}
	}
	if db.HexSHA256(content) != c.SHA256 {
		return nil, core.Refuse(core.Unavailable, "feed_upload_interrupted", c.Name)
	}
	return content, nil
}

// RemoveFeed deletes a feed, or returns a NotFound error.
func (r *Registry) RemoveFeed(c core.RemoveFeed) error {
	feed, err := FindFeed(r.Txn, c.Name)
	if err == nil {
		db.Feeds.Remove(r.Txn, feed)
	}
	return err
}
