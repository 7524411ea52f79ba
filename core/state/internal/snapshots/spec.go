package snapshots

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

func (b *loader) addSpec(m *wire.StoredSpec) error {
	spec, err := wire.ToClusterSpec(m.GetSpec())
	if err == nil {
		err = spec.Validate()
	}
	if err != nil {
		return err
	}
	stored := &db.StoredSpec{Spec: spec, Index: m.GetIndex(), By: m.GetBy(), At: db.FromUnixNano(m.GetTimeUnixNano()), Billing: m.GetBills()}
	stored.Level, stored.Denies = m.GetFeatureLevel(), m.GetDenyOnLimit()
	if b.renew > 0 {
		stored.Index = b.renew
	}
	b.denies = stored.Level == 0 || stored.Denies
	b.Rules, b.Billing = b.rulesOf(&stored.Spec), stored.Billing
	return b.insert(specRecord, db.Specs, db.SpecKey, stored)
}

// rulesOf returns the rules that a specification has at the snapshot's level.
func (b *loader) rulesOf(spec *core.ClusterSpec) *cluster.Rules {
	if b.level >= feature.OneBehaviour {
		return cluster.New(spec)
	}
	return cluster.NewLegacy(spec, b.denies)
}

func (b *loader) addEdit(m *wire.StoredEdit) error {
	edit := &db.StoredEdit{EditedBlock: wire.ToEditedBlock(m.GetBlock()), Text: m.GetText(), Index: m.GetIndex(), Bytes: m.GetBytes()}
	if edit.BlockKey == db.TotalsKey {
		edit.Index = cmp.Or(b.renew, edit.Index)
	} else {
		block, err := wire.ToClusterSpec(edit.Text)
		if err != nil {
			return err
		}
		b.edits = append(b.edits, core.SpecEdit{Keys: []core.BlockKey{edit.BlockKey}, Blocks: block})
	}
	return b.insert(editRecord, db.Edits, string(db.EditKey(edit.BlockKey)), edit)
}

// applyEdits gives the restored rules their edits.
func (b *loader) applyEdits() error {
	if len(b.edits) == 0 {
		return nil
	}
	spec := b.Rules.Spec().Edited(merged(b.edits))
	if err := spec.Validate(); err != nil {
		return err
	}
	b.Rules = b.rulesOf(&spec)
	return nil
}

// preserveDefaults gives the restored rules the keys that an upgrade has written.
func (b *loader) preserveDefaults() {
	if b.UpgradedFrom > 0 {
		spec := *b.Rules.Spec()
		cluster.PreserveDefaultsOf(&spec, b.UpgradedFrom)
		b.Rules = b.rulesOf(&spec)
	}
}

// merged joins edits in pairs, because each application copies a list.
func merged(edits []core.SpecEdit) *core.SpecEdit {
	if len(edits) == 1 {
		return &edits[0]
	}
	a, b := merged(edits[:len(edits)/2]), merged(edits[len(edits)/2:])
	return &core.SpecEdit{Keys: slices.Concat(a.Keys, b.Keys), Blocks: a.Blocks.Edited(b)}
}
