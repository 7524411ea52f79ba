package core

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// The limits of data feeds and plugin state. Package sdk/abi repeats those that plugins see.
const (
	MaxFeeds           = 256
	MaxFeedBytes       = 16 << 20
	MaxTotalFeedBytes  = 64 << 20
	MaxStateBytes      = 1 << 20 // of one plugin; see StateEntry.Size
	MaxStateKeyBytes   = 255
	stateEntryOverhead = 32
)

// Feed is a named file that plugins read. One from a View is shared and must not be changed.
type Feed struct {
	Name      string
	SHA256    string // of the content, hex
	Size      uint64 // bytes
	UpdatedAt time.Time
	UpdatedBy string
	Content   []byte // nil in listings
}

var feedName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
})

// ValidateFeedName returns an Invalid error unless a feed can have the name.
func ValidateFeedName(name string) error {
	if !feedName().MatchString(name) {
		return Refuse(Invalid, "feed_name_invalid", name)
	}
	return nil
}

// FeedWriter lets a user of any role put, get and remove some feeds.
type FeedWriter struct {
	User  string   `json:"user" hcl:"user,label"`
	Feeds []string `json:"feeds,omitempty"` // names, or prefixes followed by "*"
}

func (c *specChecker) checkFeedWriters(writers []FeedWriter) {
	seen := map[string]bool{}
	for _, writer := range writers {
		at := "rights.feed_writer." + writer.User
		switch {
		case !c.isUserName(writer.User):
			c.add(at, "spec_user_name_invalid", writer.User)
		case seen[writer.User]:
			c.add(at, "spec_feed_writer_duplicate")
		case len(writer.Feeds) == 0:
			c.add(at, "spec_feeds_missing")
		}
		seen[writer.User] = true
		for _, pattern := range writer.Feeds {
			if err := ValidateFeedName(strings.TrimSuffix(pattern, "*")); err != nil && pattern != "*" {
				c.add(at+".feeds", "spec_feed_invalid", err)
			}
		}
	}
}

// StateInfo describes the state that all versions and activations of a plugin share.
type StateInfo struct {
	Plugin    string
	Version   uint64 // the log index of the last change; 0: the state is empty
	Size      uint64 // of its entries
	UpdatedAt time.Time
}

// onlyStateGrants reports whether all grants are the plugin's own requests for another plugin's state. Only plugins
// that were installed at feature level 5 have such requests.
func (p *Plugin) onlyStateGrants(grants []string) bool {
	return !slices.ContainsFunc(grants, func(grant string) bool {
		return !strings.HasPrefix(grant, "state:") || !slices.Contains(p.Grants, grant)
	})
}

// StateEntry is a key of a plugin's state with its value. Both are arbitrary bytes.
type StateEntry struct {
	Key   string
	Value []byte
}

// Size returns how much the entry counts toward MaxStateBytes.
func (e StateEntry) Size() uint64 {
	if len(e.Value) == 0 {
		return 0
	}
	return uint64(len(e.Key) + len(e.Value) + stateEntryOverhead)
}

// StateChange holds a plugin's writes. The command that carries it is refused as Unavailable if the state has changed
// since the plugin read it.
type StateChange struct {
	Plugin  string
	Base    uint64       // the StateInfo.Version that the plugin read
	Entries []StateEntry // sorted by key; an empty value deletes the key
}

// PutFeed creates or replaces a feed. If the feed already has this SHA256, no content is needed, and only its update
// time changes. Result: Feed.
type PutFeed struct {
	Name    string
	SHA256  string
	Upload  string // holds the content; empty: Content does
	Content []byte // at most MaxPieceBytes in a replicated log
	By      string
}

// RemoveFeed deletes a feed. Result: nil.
type RemoveFeed struct{ Name string }

// ClearPluginState deletes all keys of a plugin. Result: nil.
type ClearPluginState struct{ Plugin string }

func (PutFeed) command()          {}
func (RemoveFeed) command()       {}
func (ClearPluginState) command() {}
