package abi

import (
	"slices"
	"strings"
)

// The inputs that give a plugin access to Data.
const (
	InputState = "state" // the plugin's own keys and values
	InputFeed  = "feed:" // followed by a feed's name, or by a prefix and "*"

	// InputStateOf, followed by another plugin's name, gives read access to that plugin's state through Data.StateOf.
	// The operator must give the grant of the same name. Since ABI 1.4.
	InputStateOf = "state:"
)

// The host functions behind Data. docs/plugins/data.md has their signatures.
const (
	ImportFeedInfo  = "feed_info"
	ImportFeedRead  = "feed_read"
	ImportStateGet  = "state_get"
	ImportStateSet  = "state_set"
	ImportStateKeys = "state_keys"
	ImportStateFree = "state_free"
)

// The limits of state and feeds, in bytes.
const (
	MaxStateSize  = 1 << 20 // of one plugin: its keys and values, and EntryOverhead for each
	EntryOverhead = 32
	MaxKeySize    = 255
	MaxFeedSize   = 16 << 20
	MaxFeedName   = 63
)

// Entry is a key of a plugin's state with its value. In a list of changes, an empty value deletes the key.
type Entry struct {
	Key   string
	Value []byte
}

// Size returns how much the entry counts toward MaxStateSize.
func (e Entry) Size() int {
	if len(e.Value) == 0 {
		return 0
	}
	return len(e.Key) + len(e.Value) + EntryOverhead
}

// FeedInfo describes a data feed.
type FeedInfo struct {
	Version uint64 // a hash of the content; never 0
	Updated int64  // the time of the last put, in Unix milliseconds
	Size    int64  // bytes
}

// ValidFeedName reports whether a name has 1 to MaxFeedName of a-z, 0-9, '.', '_' and '-', and starts with a letter
// or digit.
func ValidFeedName(name string) bool {
	for i, c := range []byte(name) {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && (i == 0 || c != '.' && c != '_' && c != '-') {
			return false
		}
	}
	return name != "" && len(name) <= MaxFeedName
}

// ValidFeedPattern reports whether a pattern is a feed's name, a prefix of one followed by "*", or "*".
func ValidFeedPattern(pattern string) bool {
	return pattern == "*" || ValidFeedName(strings.TrimSuffix(pattern, "*"))
}

// MatchFeed reports whether a pattern matches a feed's name.
func MatchFeed(pattern, name string) bool {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	return pattern == name || isPrefix && strings.HasPrefix(name, prefix)
}

// DeclaresFeed reports whether the inputs of a manifest give access to a feed.
func DeclaresFeed(inputs []string, name string) bool {
	if strings.HasPrefix(name, InputStateOf) { // no pattern matches another plugin's state
		return slices.Contains(inputs, name)
	}
	for _, input := range inputs {
		if pattern, isFeed := strings.CutPrefix(input, InputFeed); isFeed && MatchFeed(pattern, name) {
			return true
		}
	}
	return false
}

// Delete removes a key from the state.
func (d *Data) Delete(key string) { d.Set(key, nil) }

// StateOf returns a copy of another plugin's state. It requires InputStateOf. The host passes that state as the feed
// "state:NAME", encoded by State.Encode.
func (d *Data) StateOf(plugin string) State {
	state, err := DecodeState(d.ReadFeed(InputStateOf + plugin))
	if err != nil {
		panic("read the state of plugin " + plugin + ": " + err.Error())
	}
	return state
}

// Feed is a data feed with its content. It is immutable.
type Feed struct {
	FeedInfo
	Name    string
	Content []byte
}

// Commit applies the changes of a call that worked on a copy of d.
func (d *Data) Commit(changes []Entry) {
	for _, change := range changes { // first, so that no intermediate state exceeds the limit
		d.Delete(change.Key)
	}
	for _, change := range changes {
		d.Set(change.Key, change.Value)
	}
}
