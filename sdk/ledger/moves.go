package ledger

import (
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// followMoves takes the usage of each account that has another parent now off its earlier ancestors, and gives it to the
// present ones. Each of the holders comes before those above it.
func (l *Ledger) followMoves(holders []abi.Holder, at int64) {
	for i, h := range slices.Backward(holders) {
		r := l.find(h.Name)
		hasMoved := r != nil && r.parent != "" && h.Parent != "" && r.parent != h.Parent
		if !hasMoved || !strings.HasPrefix(h.Name, "account:") {
			continue
		}
		earlier := l.recordsAbove(h.Name)
		usage := maps.Clone(l.edit(h, at).seconds)
		for _, above := range holders[i+1:] {
			if !isQOS(above.Name) {
				l.edit(above, at).add(usage, 1)
			}
		}
		for name, above := range earlier {
			above.decay(at)
			above.add(usage, -1)
			l.changed[name] = true
		}
	}
}

// recordsAbove returns the records of a holder's ancestors, as the ledger has last seen them.
func (l *Ledger) recordsAbove(holder string) map[string]*record {
	all := map[string]*record{}
	for name := l.find(holder).parent; name != holder && all[name] == nil && l.find(name) != nil; name = all[name].parent {
		all[name] = l.find(name)
	}
	return all
}

// add changes the usage by a multiple of another record's.
func (r *record) add(seconds map[string]float64, factor float64) {
	for resource, amount := range seconds {
		if isUsage(resource) {
			r.seconds[resource] = max(r.seconds[resource]+factor*amount, 0)
		}
	}
}
