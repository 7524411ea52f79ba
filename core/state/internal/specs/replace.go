// Package specs replaces and edits the cluster's specification, and brings jobs, nodes and plugins under it.
package specs

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/nodes"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/state/internal/reservations"
	"github.com/rowelhq/rowel/core/state/internal/usage"
	"github.com/rowelhq/rowel/core/wire"
)

// Editor is this part of the state machine for one log entry.
type Editor struct {
	*db.Tx
	Nodes        *nodes.Manager
	Plugins      *plugins.Registry
	Reservations *reservations.Checker
	Usage        *usage.Ledger

	assigned map[*core.JobSpec]*core.JobSpec // under the present rules; records that shared a spec share the next one
}

// noteSpecLevel is called after each replacement or edit.
func (e *Editor) noteSpecLevel() {
	stored := *db.Specs.Get(e.Txn, []byte(db.SpecKey))
	if e.Has(feature.SpecLevels) && (stored.Level != e.Level || stored.Denies != e.Rules.Denies()) {
		stored.Level, stored.Denies = e.Level, e.Rules.Denies()
		db.Specs.Put(e.Txn, &stored)
	}
}

// rulesOf returns the rules of the next specification.
func (e *Editor) rulesOf(spec *core.ClusterSpec) *cluster.Rules {
	if e.Has(feature.OneBehaviour) {
		return cluster.New(spec)
	}
	return cluster.NewLegacy(spec, !e.Has(feature.SpecLevels) || e.Rules.Denies())
}

// Current returns the specification with the active plugins, and the index of the last change to either.
func Current(txn *memdb.Txn, rules *cluster.Rules) (spec core.ClusterSpec, index uint64) {
	spec = *rules.Spec()
	spec.Partitions = slices.Clone(spec.Partitions)
	if stored := db.Specs.Get(txn, []byte(db.SpecKey)); stored != nil {
		index = stored.Index
	}
	if totals := db.Edits.Get(txn, db.EditKey(db.TotalsKey)); totals != nil {
		index = totals.Index
	}
	slots := db.Slots.List(txn, nil)
	slices.SortStableFunc(slots, func(a, b *core.PluginSlot) int {
		return cmp.Or(cmp.Compare(kindOrder(a.Kind), kindOrder(b.Kind)), plugins.InOrder(a, b))
	})
	for _, slot := range slots {
		if slot.Name == core.ShadowSlot {
			continue // what is only tried is nobody's specification
		}
		index = max(index, slot.ModifyIndex)
		if slot.Active == nil {
			continue
		}
		if slot.Kind != core.PluginPolicy || slot.Name == "" {
			spec.Plugins = append(spec.Plugins, plugins.UseOf(slot.Active))
			continue
		}
		for i := range spec.Partitions {
			if p := &spec.Partitions[i]; p.Name == slot.Name {
				p.Plugins = append(p.Plugins, plugins.UseOf(slot.Active))
			}
		}
	}
	return spec, index
}

// kindOrder puts the policy in front of the rules.
func kindOrder(kind core.PluginKind) int {
	return slices.Index(core.PluginKinds(), kind)
}

// Replace gives the cluster another specification, or leaves everything as it is.
func (e *Editor) Replace(c core.ReplaceSpec) (core.SpecReplaced, error) {
	spec := e.withCurrentKeys(c.Spec)
	spec.Normalize()
	if err := spec.ValidateAfter(e.Rules.Spec(), e.Level); err != nil {
		return core.SpecReplaced{}, err
	}
	e.Flush()
	before, index := Current(e.Txn, e.Rules)
	e.preserveDefaults(&before, &spec)
	billing := e.Billing || c.Bills
	if EqualSpecs(&before, &spec) && billing == e.Billing {
		return core.SpecReplaced{Index: index, Unchanged: true}, nil
	}
	if index != c.Seen {
		return core.SpecReplaced{}, core.Refuse(core.Conflict, "diff_outdated")
	}
	bare := withoutPlugins(&spec)
	rules := e.rulesOf(&bare)
	activations, err := e.Plugins.PlanPlugins(&spec, rules)
	if err != nil {
		return core.SpecReplaced{}, err
	}
	if err := e.checkUnused(rules); err != nil {
		return core.SpecReplaced{}, err
	}
	e.storeSpec(&bare, c.By, billing)
	e.dropEdits(&bare)
	e.useRules(rules, billing)
	e.noteSpecLevel()
	e.Plugins.UsePlugins(activations, c.By)
	e.Nodes.Declare()
	e.Nodes.EnforceScopes(e.AllNodes())
	return core.SpecReplaced{Index: e.Index}, nil
}

func (e *Editor) storeSpec(spec *core.ClusterSpec, by string, billing bool) {
	db.Specs.Put(e.Txn, &db.StoredSpec{Spec: *spec, Index: e.Index, By: db.Shorten(by, core.MaxNameBytes), At: e.At, Billing: billing})
}

// useRules brings the jobs, their usage and their bills under other rules.
func (e *Editor) useRules(rules *cluster.Rules, billing bool) {
	e.Usage.CloseBills()
	e.noteFormerAccounts(rules)
	e.Rules, e.Billing = rules, billing
	e.skipToFirstJobID()
	e.reassignQueue()
	e.Usage.OpenBills()
	e.Reservations.EndWithReservations()
}

// EqualSpecs compares by the text that equal ones have.
func EqualSpecs(a, b *core.ClusterSpec) bool {
	textOfA, errOfA := wire.FromClusterSpec(a)
	textOfB, errOfB := wire.FromClusterSpec(b)
	return errOfA == nil && errOfB == nil && bytes.Equal(textOfA, textOfB)
}

func withoutPlugins(spec *core.ClusterSpec) core.ClusterSpec {
	bare := *spec
	bare.Plugins = nil
	bare.Partitions = slices.Clone(spec.Partitions)
	for i := range bare.Partitions {
		bare.Partitions[i].Plugins = nil
	}
	return bare
}

// The jobs of another batch system take part in dependencies. An array can have elements in both systems.

// skipToFirstJobID raises the next job ID to that of the specification.
func (e *Editor) skipToFirstJobID() {
	if first := core.JobID(e.Rules.Spec().FirstJobID); first > e.NextJob {
		e.Skipped = new(append(slices.Clip(e.SkippedIDs()), core.IDRange{First: e.NextJob, Last: first - 1}))
		e.NextJob = first
	}
}
