// Package plugindata converts replicated plugin state and data feeds to the input of a plugin call, and the call's
// writes to a part of a log command.
package plugindata

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/sdk/abi"
)

// View is the part of state.View that holds state and feeds.
type View interface {
	PluginState(plugin string) core.StateInfo
	StateEntries(plugin string) iter.Seq[core.StateEntry]
	topology.View
}

// Declared reports whether the inputs of a manifest include state or a feed.
func Declared(inputs []string) bool {
	return slices.ContainsFunc(inputs, func(input string) bool {
		return input == abi.InputState || strings.HasPrefix(input, abi.InputFeed) || strings.HasPrefix(input, abi.InputStateOf)
	})
}

// Reader reads the data of one plugin, and caches its state. The zero value is ready, and safe for concurrent use.
type Reader struct {
	mu     sync.Mutex
	cached core.StateInfo        // guarded by mu
	state  abi.State             // guarded by mu
	others map[string]otherState // guarded by mu; by plugin
}

// otherState is another plugin's state as a feed.
type otherState struct {
	info core.StateInfo
	feed *abi.Feed
}

// Read returns the state and the feeds that the inputs declare, or nil if they declare neither. It copies no content.
// Writes to the result do not reach the view.
func (r *Reader) Read(view View, plugin string, inputs []string) *abi.Data {
	if !Declared(inputs) {
		return nil
	}
	var state abi.State
	if slices.Contains(inputs, abi.InputState) {
		state = r.readState(view, plugin)
	}
	var feeds []*abi.Feed
	for _, feed := range topology.Of(view).PluginFeeds() {
		if abi.DeclaresFeed(inputs, feed.Name) {
			feeds = append(feeds, Feed(feed))
		}
	}
	for _, input := range inputs {
		if other, reads := strings.CutPrefix(input, abi.InputStateOf); reads && view.PluginState(other).Version != 0 {
			feeds = append(feeds, r.readOther(view, other))
		}
	}
	return abi.NewData(state, feeds...)
}

// readOther returns another plugin's state. No plugin with that input can be configured without its grant.
func (r *Reader) readOther(view View, plugin string) *abi.Feed {
	r.mu.Lock()
	defer r.mu.Unlock()
	if current := view.PluginState(plugin); r.others[plugin].info != current {
		content := new(Reader).readState(view, plugin).Encode()
		lazymap.Set(&r.others, plugin, otherState{current, abi.NewFeed(abi.InputStateOf+plugin, content, current.UpdatedAt.UnixMilli())})
	}
	return r.others[plugin].feed
}

func (r *Reader) readState(view View, plugin string) abi.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	if current := view.PluginState(plugin); current != r.cached {
		entries := make([]abi.Entry, 0, len(r.state.Entries())+1)
		for entry := range view.StateEntries(plugin) {
			entries = append(entries, abi.Entry(entry))
		}
		state, err := abi.State{}.With(entries)
		if err != nil { // the state machine enforces the same limits
			panic(fmt.Sprintf("the replicated state of plugin %s is invalid: %v", plugin, err))
		}
		r.cached, r.state = current, state
	}
	return r.state
}

// Feed returns the same as abi.NewFeed, without hashing the content again. The feed's checksum must be verified.
func Feed(f *core.Feed) *abi.Feed {
	version, _ := strconv.ParseUint(f.SHA256[:16], 16, 64)
	info := abi.FeedInfo{Version: max(version, 1), Updated: f.UpdatedAt.UnixMilli(), Size: int64(f.Size)}
	return &abi.Feed{FeedInfo: info, Name: f.Name, Content: f.Content}
}

// Changes returns the writes of a plugin that read a view, for a log command. It returns nil if there are none.
func Changes(view View, plugin string, writes []abi.Entry) []core.StateChange {
	if len(writes) == 0 {
		return nil
	}
	change := core.StateChange{Plugin: plugin, Base: view.PluginState(plugin).Version}
	for _, entry := range writes {
		change.Entries = append(change.Entries, core.StateEntry(entry))
	}
	return []core.StateChange{change}
}
