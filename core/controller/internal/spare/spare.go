// Package spare chooses replacements for the nodes of reservations that have the key replace. The leader proposes the
// result as an edit of the specification.
package spare

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Source is the part of the state that Replace reads.
type Source interface {
	Rules() *cluster.Rules
	Nodes() iter.Seq[*core.Node]
	Node(name string) *core.Node
	Allocated() iter.Seq[*core.Job]
}

// Replace returns the edit that replaces nodes. A node for which there is no replacement stays.
func Replace(source Source, now time.Time) (edit core.SpecEdit) {
	all := source.Rules().Spec().Reservations
	for i := range all {
		if all[i].Replace == "" || !all[i].At(now).End.After(now) {
			continue
		}
		if next, changed := replaceIn(source, all, i, now); changed {
			all = slices.Clone(all)
			all[i] = next
			edit.Keys = append(edit.Keys, core.BlockKey{Kind: core.BlockReservation, Name: next.Name})
			edit.Blocks.Reservations = append(edit.Blocks.Reservations, next)
		}
	}
	return edit
}

func hosts(list string) []string {
	names, _ := core.ExpandHosts(list) // the specification is valid
	return names
}

func failed(node *core.Node) bool {
	_, out := node.Outage()
	return out
}

func replaceIn(source Source, all []core.Reservation, index int, now time.Time) (r core.Reservation, changed bool) {
	r = all[index]
	start, _ := r.Period(now)
	names := hosts(r.Nodes)
	var lost []string
	for _, name := range names {
		if n := source.Node(name); n != nil && (failed(n) || r.Replace == core.ReplaceBusy && n.Jobs > 0 && !now.Before(start)) {
			lost = append(lost, name)
		}
	}
	if lost == nil {
		return r, false
	}
	spares, parts, replaced := sparesOf(source, all, index, start, now), r.PartsByNode(), map[string]string{}
	for _, name := range lost {
		if at := slices.IndexFunc(spares, func(n *core.Node) bool { return parts[name].FitsIn(n.Capacity) }); at >= 0 {
			replaced[name] = spares[at].Name
			spares = slices.Delete(spares, at, at+1)
		}
	}
	rename := func(list string) string {
		names := hosts(list)
		for i, name := range names {
			names[i] = cmp.Or(replaced[name], name)
		}
		return core.FoldHosts(names)
	}
	r.Nodes, r.Parts = rename(r.Nodes), slices.Clone(r.Parts)
	for i := range r.Parts {
		r.Parts[i].Nodes = rename(r.Parts[i].Nodes)
	}
	return r, len(replaced) > 0
}

// sparesOf returns the nodes that a reservation may take: they are idle from its start on, and in no other at that time.
func sparesOf(source Source, all []core.Reservation, index int, start, now time.Time) (spares []*core.Node) {
	r, rules, taken := &all[index], source.Rules(), map[string]bool{}
	partition, err := rules.Partition(cmp.Or(r.Partition, rules.Default().Name))
	if err != nil {
		return nil
	}
	for i := range all {
		if other := &all[i]; i == index || !other.Maintenance && r.Overlaps(other) && (!other.Overlap || other.At(now).End.After(now)) {
			if other.Nodes == core.AllNodes {
				return nil
			}
			for _, name := range hosts(other.Nodes) {
				taken[name] = true
			}
		}
	}
	for job := range source.Allocated() {
		if end, limited := job.ExpectedEnd(); !limited || end.After(start) || !now.Before(start) {
			for _, p := range job.Placements {
				taken[p.Node] = true
			}
		}
	}
	wanted, _ := core.ParseConstraint(r.Select)
	for n := range source.Nodes() {
		if !taken[n.Name] && !failed(n) && rules.Has(partition, n) && (len(wanted.Options) == 0 || wanted.Options[0].Match(rules.Features(n))) {
			spares = append(spares, n)
		}
	}
	slices.SortStableFunc(spares, func(a, b *core.Node) int {
		return cmp.Or(cmp.Compare(min(a.Jobs, 1), min(b.Jobs, 1)), core.CompareHosts(a.Name, b.Name))
	})
	return spares
}
