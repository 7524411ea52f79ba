//go:build !wasip1

package abi

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Data is a call's access to the plugin's state and to data feeds. A call reads its own writes; the host commits them
// only if the call succeeds. Using an undeclared input or exceeding a limit panics with a DataError, which fails the
// call. A nil or zero Data is empty. It is not safe for concurrent use.
//
// Plugins use Feed, ReadFeed, StateOf, Get, Set, Delete, Keys and Free. The other methods are for hosts and tests.
type Data struct {
	base    State
	changes map[string][]byte // the values that differ from base
	growth  int               // bytes that they add to base
	feeds   []*Feed           // never changed in place

	restricted bool // to inputs
	inputs     []string
}

// DataError describes a plugin's misuse of Data.
type DataError string

func (e DataError) Error() string { return string(e) }

// NewFeed returns a feed that was updated at a time in Unix milliseconds. It keeps content.
func NewFeed(name string, content []byte, updated int64) *Feed {
	sum := sha256.Sum256(content)
	return &Feed{FeedInfo{max(binary.BigEndian.Uint64(sum[:]), 1), updated, int64(len(content))}, name, content}
}

// NewData returns a Data with a state and feeds, all of which are accessible.
func NewData(state State, feeds ...*Feed) *Data { return &Data{base: state, feeds: feeds} }

// Feed describes a feed without copying it. It requires InputFeed.
func (d *Data) Feed(name string) (info FeedInfo, found bool) {
	if feed := d.feed(name); feed != nil {
		return feed.FeedInfo, true
	}
	return FeedInfo{}, false
}

// ReadFeed returns a copy of a feed's content, or nil if the feed is missing or empty. It requires InputFeed.
func (d *Data) ReadFeed(name string) []byte {
	if feed := d.feed(name); feed != nil {
		return append([]byte(nil), feed.Content...)
	}
	return nil
}

func (d *Data) feed(name string) *Feed {
	if d != nil && d.restricted && !DeclaresFeed(d.inputs, name) {
		if strings.HasPrefix(name, InputStateOf) {
			panic(undeclared(name))
		}
		panic(undeclared(InputFeed + name))
	}
	for _, feed := range d.Feeds() {
		if feed.Name == name {
			return feed
		}
	}
	return nil
}

// Get returns a copy of a key's value, or nil. Like all methods on state, it requires InputState.
func (d *Data) Get(key string) []byte { return append([]byte(nil), d.forState().value(key)...) }

func (d *Data) value(key string) []byte {
	if value, changed := d.changes[key]; changed {
		return value
	}
	return d.base.Get(key)
}

// Set stores a copy of a value. An empty value deletes the key. Setting the stored value again logs nothing.
func (d *Data) Set(key string, value []byte) {
	d = d.forState()
	growth := d.growth + Entry{key, value}.Size() - Entry{key, d.value(key)}.Size()
	err := checkKey(key)
	if err == nil {
		err = checkStateSize(d.base.size + growth)
	}
	if err != nil {
		panic(DataError(err.Error()))
	}
	d.growth = growth
	if string(value) == string(d.base.Get(key)) {
		delete(d.changes, key)
		return
	}
	if d.changes == nil {
		d.changes = map[string][]byte{}
	}
	d.changes[key] = append([]byte(nil), value...)
}

// Keys returns the keys that start with a prefix, sorted.
func (d *Data) Keys(prefix string) (keys []string) {
	entries := d.forState().State().entries
	for at, _ := search(entries, prefix); at < len(entries) && strings.HasPrefix(entries[at].Key, prefix); at++ {
		keys = append(keys, entries[at].Key)
	}
	return keys
}

// Free returns how many bytes the state can still grow; see Entry.Size.
func (d *Data) Free() int {
	d = d.forState()
	return MaxStateSize - d.base.size - d.growth
}

// forState checks access to the state and returns a Data that is not nil.
func (d *Data) forState() *Data {
	if d == nil {
		return &Data{}
	}
	if d.restricted && !slices.Contains(d.inputs, InputState) {
		panic(undeclared(InputState))
	}
	return d
}

func undeclared(input string) DataError {
	return DataError("undeclared input " + strconv.Quote(input) + ": add it to the inputs in the plugin's manifest")
}

// PutFeed adds or replaces a feed that was updated at a time in Unix milliseconds, and returns d.
func (d *Data) PutFeed(name string, content []byte, updated int64) *Data {
	others := slices.DeleteFunc(slices.Clone(d.feeds), func(f *Feed) bool { return f.Name == name })
	d.feeds = append(others, NewFeed(name, content, updated))
	return d
}

// Feeds returns the accessible feeds. The caller must not change them.
func (d *Data) Feeds() []*Feed {
	if d == nil {
		return nil
	}
	return d.feeds
}

// State returns the state with all changes so far.
func (d *Data) State() State {
	if d == nil {
		return State{}
	}
	return d.base.merge(d.Changes())
}

// Changes returns the writes since d was created, sorted by key.
func (d *Data) Changes() (changes []Entry) {
	if d == nil || len(d.changes) == 0 {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(d.changes)) {
		changes = append(changes, Entry{key, d.changes[key]})
	}
	return changes
}

// Clone returns an independent copy, whose list of changes starts empty.
func (d *Data) Clone() *Data {
	if d == nil {
		return &Data{}
	}
	return &Data{base: d.State(), feeds: d.feeds, restricted: d.restricted, inputs: d.inputs}
}

// Select returns a clone that holds and allows only the given inputs.
func (d *Data) Select(inputs []string) *Data {
	selected := &Data{restricted: true, inputs: inputs}
	if slices.Contains(inputs, InputState) {
		selected.base = d.State()
	}
	for _, feed := range d.Feeds() {
		if DeclaresFeed(inputs, feed.Name) {
			selected.feeds = append(selected.feeds, feed)
		}
	}
	return selected
}
