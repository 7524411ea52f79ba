package activation

import (
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// nameRecheck is how long a result is reused while only the labels or resources of nodes can have changed.
const nameRecheck = 5 * time.Second

// NameWatcher reports the unknown names in the configurations of all active and shadow plugins. The zero value is
// ready to use, and safe for concurrent use.
type NameWatcher struct {
	mu       sync.Mutex // guards the fields below
	basis    nameBasis
	feeds    []string
	at       time.Time
	warnings []string
}

// nameBasis changes with the specification, the plugins and the set of nodes.
type nameBasis struct {
	rules           *cluster.Rules
	slots, removals *state.Edition
	nodes           int
}

// Warnings returns the warnings for a view. The caller must not change them.
func (w *NameWatcher) Warnings(view *state.View, now time.Time) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	basis := nameBasis{view.Rules(), view.PluginSlotsEdition(), view.NodeRemovals(), view.NodeCount()}
	var feeds []string
	for feed := range view.Feeds() {
		feeds = append(feeds, feed.Name)
	}
	if basis != w.basis || !slices.Equal(feeds, w.feeds) || now.Sub(w.at) >= nameRecheck {
		w.basis, w.feeds, w.at, w.warnings = basis, feeds, now, unknownNames(view, feeds)
	}
	return w.warnings
}

func unknownNames(view *state.View, feeds []string) (warnings []string) {
	in := Inventory{Rules: view.Rules(), Nodes: slices.Collect(view.Nodes()), Feeds: feeds}
	in.Checks = ActiveChecks(view.PluginSlots(core.PluginCheck))
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.PluginSlots(kind) {
			if slot.Active == nil {
				continue
			}
			command := slot.Active.Command("")
			if kind == core.PluginPolicy || slot.Name == core.ShadowSlot {
				command.Partition = slot.Name
			}
			if p := view.Plugin(command.Plugin); p != nil {
				warnings = append(warnings, in.UnknownNames(p.ConfigSchema, command)...)
			}
		}
	}
	return warnings
}

// ActiveChecks returns the names of the active health checks in a list of slots.
func ActiveChecks(slots []*core.PluginSlot) (names []string) {
	for _, slot := range slots {
		if slot.Kind == core.PluginCheck && slot.Active != nil && slot.Name != core.ShadowSlot {
			names = append(names, slot.Name)
		}
	}
	return names
}
