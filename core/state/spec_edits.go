package state

import (
	"bytes"
	"cmp"
	"encoding/json"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// An edit leaves the stored specification as it is, and writes one record for each block that it changes. The rules are
// made from both. A replacement stores the whole again, and drops the records of the blocks that it changes.

// storedEdit is a block as the last command left it. The one with totalsKey is about all edits.
type storedEdit struct {
	core.EditedBlock
	text  []byte // a specification with only this block, or without it
	index uint64 // of the last edit; only with totalsKey
	bytes int64  // about the size of the whole specification; only with totalsKey
}

var totalsKey = core.BlockKey{Kind: "*"}

func editKey(key core.BlockKey) []byte { return []byte(key.Kind + "\x00" + key.Name) }

// EditedBlocks yields the blocks that commands have changed.
func (v *View) EditedBlocks() iter.Seq[core.EditedBlock] {
	return func(yield func(core.EditedBlock) bool) {
		for edit := range tableEdits.all(v.read(), nil) {
			if edit.BlockKey != totalsKey && !yield(edit.EditedBlock) {
				return
			}
		}
	}
}

// textOf returns some blocks of a specification as they are stored.
func textOf(spec *core.ClusterSpec, keys ...core.BlockKey) []byte {
	text, _ := json.Marshal(spec.Blocks(keys...)) // they were decoded from JSON
	return text
}

// editSpec changes blocks of the specification, or leaves everything as it is.
func (e *entry) editSpec(c core.EditSpec) (core.SpecReplaced, error) {
	e.flush()
	withPlugins, index := specOf(e.txn, e.rules)
	if index != c.Seen {
		return core.SpecReplaced{}, core.Refuse(core.Conflict, "specification_changed")
	}
	c.Blocks = withoutPlugins(&c.Blocks)
	before, next := e.rules.Spec(), e.rules.Spec().Edited(&c.SpecEdit)
	totals := storedEdit{EditedBlock: core.EditedBlock{BlockKey: totalsKey}, index: e.index}
	totals.bytes = e.specBytes() + int64(len(textOf(&next, c.Keys...))-len(textOf(before, c.Keys...)))
	if totals.bytes > wire.MaxSpecBytes-wire.MaxSpecBytes/16 && totals.bytes > e.specBytes() { // the rest is for plugins
		return core.SpecReplaced{}, core.Refuse(core.Exhausted, "specification_too_large")
	}
	var err error
	if given := next.Blocks(c.Keys...).Users; len(given) == len(c.Keys) && len(before.Users) > 0 {
		err = e.editUsers(given, next.Users)
	} else {
		err = e.editRules(&next, &withPlugins, c.By)
	}
	if err != nil {
		return core.SpecReplaced{}, err
	}
	stored := tableSpec.get(e.txn, []byte(specKey))
	for _, key := range c.Keys {
		edit := &storedEdit{EditedBlock: core.EditedBlock{BlockKey: key, By: shorten(c.By, core.MaxNameBytes), At: e.at}, text: textOf(&next, key)}
		tableEdits.put(e.txn, edit)
		if bytes.Equal(edit.text, textOf(&next)) && bytes.Equal(edit.text, textOf(&stored.spec, key)) {
			tableEdits.remove(e.txn, edit) // commands have added and removed it
		}
	}
	tableEdits.put(e.txn, &totals)
	e.noteSpecLevel()
	return core.SpecReplaced{Index: e.index}, nil
}

func (e *entry) specBytes() int64 {
	if totals := tableEdits.get(e.txn, editKey(totalsKey)); totals != nil {
		return totals.bytes
	}
	text, _ := json.Marshal(e.rules.Spec())
	return int64(len(text))
}

// editUsers adds or changes users. It reads no other user, and no account but theirs.
func (e *entry) editUsers(given, all []core.User) error {
	part := core.ClusterSpec{Partitions: newRules().Spec().Partitions, QOS: e.rules.Spec().QOS, Accounts: e.rules.AccountsFor(given), Users: given}
	if err := part.ValidateAt(e.level); err != nil {
		return err
	}
	if e.rules = e.rules.WithUsers(all); e.haveJobs(given) {
		e.assignWaiting()
		e.account = account{countUsage(e.tables.jobs, e.rules)}
	}
	return nil
}

// haveJobs reports whether any of the users may have an unfinished job.
func (e *entry) haveJobs(users []core.User) bool {
	names := map[string]bool{}
	for _, u := range users {
		for range of(e.tables.jobs.users, fnv(0, u.Name)) {
			return true
		}
		names[u.Name] = true
	}
	for job := range e.tables.jobs.in(phaseAllocated) {
		if names[job.Spec.User] {
			return true
		}
	}
	return false
}

// editRules takes a specification with any changes. before has the active plugins, which stay.
func (e *entry) editRules(next, before *core.ClusterSpec, by string) error {
	if err := next.ValidateAt(e.level); err != nil {
		return err
	}
	rules := e.rulesOf(next)
	for _, p := range before.Partitions {
		if _, err := rules.Partition(p.Name); err != nil && len(p.Plugins) > 0 {
			return core.Refuse(core.Conflict, "partition_has_policy", p.Name, p.Plugins[0].Name)
		}
	}
	for _, use := range before.Plugins {
		if err := rules.ValidateScope(use.Name, use.Routine); err != nil {
			return err
		}
	}
	if err := e.needed(rules); err != nil {
		return err
	}
	billing := e.billing
	if tableSpec.get(e.txn, []byte(specKey)) == nil {
		billing = true
		e.storeSpec(e.rules.Spec(), by, billing)
	}
	e.useRules(rules, billing)
	e.declareCloudNodes()
	e.enforceScopes(e.allNodes())
	return nil
}

// dropEdits forgets the edits that a whole specification replaces.
func (e *entry) dropEdits(next *core.ClusterSpec) {
	for _, edit := range tableEdits.list(e.txn, nil) {
		if e.step(); !bytes.Equal(edit.text, textOf(next, edit.BlockKey)) {
			tableEdits.remove(e.txn, edit)
		}
	}
}

func fromStoredEdit(s *storedEdit) *wire.StoredEdit {
	return &wire.StoredEdit{Block: wire.FromEditedBlock(s.EditedBlock), Text: s.text, Index: s.index, Bytes: s.bytes}
}

func (b *restoration) addEdit(m *wire.StoredEdit) error {
	edit := &storedEdit{wire.ToEditedBlock(m.GetBlock()), m.GetText(), m.GetIndex(), m.GetBytes()}
	if edit.BlockKey == totalsKey {
		edit.index = cmp.Or(b.renew, edit.index)
	} else {
		block, err := wire.ToClusterSpec(edit.text)
		if err != nil {
			return err
		}
		b.edits = append(b.edits, core.SpecEdit{Keys: []core.BlockKey{edit.BlockKey}, Blocks: block})
	}
	return b.insert(editRecord, tableEdits, string(editKey(edit.BlockKey)), edit)
}

// applyEdits gives the restored rules their edits.
func (b *restoration) applyEdits() error {
	if len(b.edits) == 0 {
		return nil
	}
	spec := b.rules.Spec().Edited(merged(b.edits))
	if err := spec.Validate(); err != nil {
		return err
	}
	b.rules = cluster.NewDenying(&spec, b.denies)
	return nil
}

// merged joins edits in pairs, because each application copies a list.
func merged(edits []core.SpecEdit) *core.SpecEdit {
	if len(edits) == 1 {
		return &edits[0]
	}
	a, b := merged(edits[:len(edits)/2]), merged(edits[len(edits)/2:])
	return &core.SpecEdit{Keys: slices.Concat(a.Keys, b.Keys), Blocks: a.Blocks.Edited(b)}
}
