// Package reservations imports the reservations of a running Slurm.
package reservations

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const part = "reservations"

// Read returns Slurm's reservations.
func Read(ctx context.Context, run *move.Run, spec *core.ClusterSpec) ([]Converted, error) {
	records, err := Records(ctx, run)
	if err != nil || len(records) == 0 {
		return nil, err
	}
	nodes, err := run.Slurm.Nodes(ctx)
	return Convert(spec, records, nodes), err
}

// Records returns Slurm's reservations, with the cluster's names for their users.
func Records(ctx context.Context, run *move.Run) ([]slurmlive.Record, error) {
	records, err := run.Slurm.Reservations(ctx)
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		items := record.List("Users")
		for i, item := range items {
			user := strings.TrimPrefix(item, "-")
			names, err := run.UserNames(ctx, user)
			if err != nil {
				return nil, err
			}
			items[i] = strings.TrimSuffix(item, user) + names.Of(user)
		}
		if at := slices.IndexFunc(record, func(f slurmlive.Field) bool { return f.Key == "Users" }); at >= 0 {
			record[at].Value = strings.Join(items, ",")
		}
	}
	return records, nil
}

// Comparable returns a reservation without what each system changes by itself: past repeats, and the names of
// replaceable nodes.
func Comparable(r core.Reservation, now time.Time) core.Reservation {
	r = r.At(now)
	r.Start, r.End = r.Start.UTC(), r.End.UTC()
	if names, err := core.ExpandHosts(r.Nodes); r.Replace != "" && err == nil {
		r.Nodes = fmt.Sprint(len(names), " nodes")
		if r.Parts = slices.Clone(r.Parts); len(r.Parts) > 0 {
			for i := range r.Parts {
				names, _ = core.ExpandHosts(r.Parts[i].Nodes) // part of the list above
				r.Parts[i].Nodes = fmt.Sprint(len(names), " nodes")
			}
		}
	}
	return r
}

// same reports whether two reservations exist and are equal.
func same(a, b *core.Reservation, now time.Time) bool {
	text := func(r *core.Reservation) string {
		text, _ := json.Marshal(Comparable(*r, now)) // it always encodes
		return string(text)
	}
	return a != nil && b != nil && text(a) == text(b)
}

// change creates, updates or, without next, deletes a reservation.
type change struct {
	name, verb string
	next       *core.Reservation
}

// plan returns the changes that Slurm has had since the last import, deletions first. It updates imported with those that
// need no change in Rowel.
func plan(slurm, imported, rowel map[string]*core.Reservation, now time.Time) (changes []change) {
	for _, name := range slices.Sorted(maps.Keys(imported)) {
		switch {
		case slurm[name] != nil:
		case same(imported[name], rowel[name], now):
			changes = append(changes, change{name, "delete", nil})
		default: // an operator has deleted or changed it in Rowel
			delete(imported, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(slurm)) {
		switch r := slurm[name]; {
		case same(r, imported[name], now):
		case same(r, rowel[name], now):
			imported[name] = r
		case rowel[name] == nil:
			changes = append(changes, change{name, "create", r})
		default:
			changes = append(changes, change{name, "update", r})
		}
	}
	return changes
}

// Import follows the reservations that Slurm has created, changed or deleted since the last import.
func Import(ctx context.Context, run *move.Run) error {
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return err
	}
	converted, err := Read(ctx, run, spec)
	if err != nil {
		return err
	}
	slurm, imported, rowel := map[string]*core.Reservation{}, map[string]*core.Reservation{}, map[string]*core.Reservation{}
	memory, err := run.Recall(ctx, part, &imported)
	if err != nil {
		return err
	}
	leave := func(name, text string) {
		run.Report(move.Item{Part: part, Subject: "reservation " + name, Text: text, Left: true})
	}
	for _, c := range converted {
		if c.Problem != "" {
			leave(c.Name, c.Problem)
			continue
		}
		slurm[c.Name] = &c.Reservation
		for _, lost := range c.Lost {
			leave(c.Name, "only its setting "+lost)
		}
	}
	for _, r := range spec.Reservations {
		rowel[r.Name] = &r
	}
	changes, refusals := plan(slurm, imported, rowel, time.Now()), map[string]error{}
	for before := 0; len(changes) != before; { // a change may make room for an earlier one
		before = len(changes)
		var refused []change
		for _, c := range changes {
			switch err := c.apply(ctx, run); {
			case move.IsRefusal(err):
				refused, refusals[c.name] = append(refused, c), err
				continue
			case err != nil:
				return err
			case c.next == nil:
				delete(imported, c.name)
			default:
				imported[c.name] = c.next
			}
			run.Report(move.Item{Part: part, Subject: "reservation " + c.name, Text: c.verb})
		}
		changes = refused
	}
	for _, c := range changes {
		leave(c.name, fmt.Sprintf("cannot %s it: %v; correct that in either system, and import again", c.verb, refusals[c.name]))
	}
	return memory.Store(ctx, imported)
}

func (c change) apply(ctx context.Context, run *move.Run) error {
	edit := func(spec *core.ClusterSpec) error {
		spec.Reservations = slices.DeleteFunc(slices.Clone(spec.Reservations), func(r core.Reservation) bool { return r.Name == c.name })
		if c.next != nil {
			spec.Reservations = append(spec.Reservations, *c.next)
		}
		return nil
	}
	if !run.DryRun {
		_, err := run.Rowel.EditSpec(ctx, client.SpecFilter{OnlyUsers: true}, edit)
		return err
	}
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return err
	}
	next := *spec
	if err = edit(&next); err == nil {
		err = next.Validate()
	}
	if err == nil {
		next.Normalize()
		run.Planned = &next
	}
	return err
}
