package specs

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Below feature.OneBehaviour, an upgraded cluster kept the defaults of its earlier levels in every specification.

// Found gives a new cluster the rules of its level.
func (e *Editor) Found() {
	e.Rules, e.Billing = e.rulesOf(e.Rules.Spec()), e.Has(feature.OneBehaviour)
}

// PreserveDefaultsOf writes the keys that keep an earlier level's defaults, in this and every later specification.
func (e *Editor) PreserveDefaultsOf(level uint32) {
	spec := *e.Rules.Spec()
	cluster.PreserveDefaultsOf(&spec, level)
	e.UpgradedFrom, e.Rules = level, cluster.NewLegacy(&spec, e.Rules.Denies())
}

// preserveDefaults gives a specification and its replacement those keys.
func (e *Editor) preserveDefaults(before, next *core.ClusterSpec) {
	if e.Has(feature.PreservedKeys) && e.Rules.Denies() {
		cluster.PreserveStrictDefaults(before)
		cluster.PreserveStrictDefaults(next)
	}
	cluster.PreserveDefaultsOf(next, e.UpgradedFrom)
}

// withCurrentKeys drops the retired keys of a command that was made before the cluster reached its level.
func (e *Editor) withCurrentKeys(spec core.ClusterSpec) core.ClusterSpec {
	if e.Has(feature.OneBehaviour) {
		return spec.WithoutRetiredKeys()
	}
	return spec
}

// RetireKeys migrates the specification to feature.OneBehaviour. The record of what commands have edited stays.
func (e *Editor) RetireKeys() {
	e.Flush()
	next := e.Rules.Upgrade(e.Rules.Spec())
	stored := db.StoredSpec{Spec: next, Index: e.Index, By: db.RequeuedByController, At: e.At, Billing: true}
	if known := db.Specs.Get(e.Txn, []byte(db.SpecKey)); known != nil {
		stored = *known
		stored.Spec = e.Rules.Upgrade(&known.Spec)
	}
	db.Specs.Put(e.Txn, &stored)
	for _, known := range db.Edits.List(e.Txn, nil) {
		switch edit := *known; edit.Kind {
		case core.BlockSlurm:
			db.Edits.Remove(e.Txn, known)
		case core.BlockPartition:
			edit.Text = textOf(&next, edit.BlockKey)
			db.Edits.Put(e.Txn, &edit)
		}
	}
	e.UpgradedFrom, e.WasNonStrict = 0, e.Rules.IsNonStrict()
	e.useRules(cluster.New(&next), stored.Billing)
	e.noteSpecLevel()
}

// keepUnlimitedMemory marks a request whose --mem=0 has reserved nothing, so that another partition of its list does
// not give it a whole node. No later request is completed that way.
func (e *Editor) keepUnlimitedMemory(spec *core.JobSpec) {
	terms := spec.On()
	isUnlimited := terms.AllMemory && !terms.NodeMemory && !terms.UncountedMemory && !spec.RequestsMemory()
	if isUnlimited && e.Has(feature.OneBehaviour) {
		db.SetOmitted(spec, core.OmittedMemoryLimit, true)
	}
}
