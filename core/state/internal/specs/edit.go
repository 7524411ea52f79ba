package specs

import (
	"bytes"
	"encoding/json"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// textOf returns some blocks of a specification as they are stored.
func textOf(spec *core.ClusterSpec, keys ...core.BlockKey) []byte {
	text, _ := json.Marshal(spec.Blocks(keys...)) // they were decoded from JSON
	return text
}

// Edit changes blocks of the specification, or leaves everything as it is.
func (e *Editor) Edit(c core.EditSpec) (core.SpecReplaced, error) {
	e.Flush()
	withPlugins, index := Current(e.Txn, e.Rules)
	if index != c.Seen {
		return core.SpecReplaced{}, core.Refuse(core.Conflict, "specification_changed")
	}
	c.Blocks = e.withCurrentKeys(withoutPlugins(&c.Blocks))
	before, next := e.Rules.Spec(), e.Rules.Spec().Edited(&c.SpecEdit)
	totals := db.StoredEdit{EditedBlock: core.EditedBlock{BlockKey: db.TotalsKey}, Index: e.Index}
	totals.Bytes = e.specBytes() + int64(len(textOf(&next, c.Keys...))-len(textOf(before, c.Keys...)))
	if totals.Bytes > wire.MaxSpecBytes-wire.MaxSpecBytes/16 && totals.Bytes > e.specBytes() { // the rest is for plugins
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
	stored := db.Specs.Get(e.Txn, []byte(db.SpecKey))
	for _, key := range c.Keys {
		edit := &db.StoredEdit{EditedBlock: core.EditedBlock{BlockKey: key, By: db.Shorten(c.By, core.MaxNameBytes), At: e.At}, Text: textOf(&next, key)}
		db.Edits.Put(e.Txn, edit)
		if bytes.Equal(edit.Text, textOf(&next)) && bytes.Equal(edit.Text, textOf(&stored.Spec, key)) {
			db.Edits.Remove(e.Txn, edit) // commands have added and removed it
		}
	}
	db.Edits.Put(e.Txn, &totals)
	e.noteSpecLevel()
	return core.SpecReplaced{Index: e.Index}, nil
}

// RemoveBlock is Edit for removing one block from the present specification.
func (e *Editor) RemoveBlock(key core.BlockKey, by string) error {
	_, index := Current(e.Txn, e.Rules)
	_, err := e.Edit(core.EditSpec{SpecEdit: core.SpecEdit{Keys: []core.BlockKey{key}}, Seen: index, By: by})
	return err
}

func (e *Editor) specBytes() int64 {
	if totals := db.Edits.Get(e.Txn, db.EditKey(db.TotalsKey)); totals != nil {
		return totals.Bytes
	}
	text, _ := json.Marshal(e.Rules.Spec())
	return int64(len(text))
}

// editUsers adds or changes users. It reads no other user, and no account but theirs.
func (e *Editor) editUsers(given, all []core.User) error {
	part := core.ClusterSpec{Partitions: db.NewRules().Spec().Partitions, QOS: e.Rules.Spec().QOS, Accounts: e.Rules.AccountsFor(given), Users: given}
	if err := part.ValidateAt(e.Level); err != nil {
		return err
	}
	if e.Rules = e.Rules.WithUsers(all); e.haveJobs(given) {
		e.reassignQueue()
	}
	return nil
}

// haveJobs reports whether any of the users may have an unfinished job.
func (e *Editor) haveJobs(users []core.User) bool {
	names := map[string]bool{}
	for _, u := range users {
		for range db.WithMajor(e.Tables.Jobs.Users, db.HashName(0, u.Name)) {
			return true
		}
		names[u.Name] = true
	}
	for job := range db.Holders(e.Txn, e.Tables.Jobs) {
		if names[job.Spec.User] {
			return true
		}
	}
	return false
}

// editRules takes a specification with any changes. before has the active plugins, which stay.
func (e *Editor) editRules(next, before *core.ClusterSpec, by string) error {
	if err := next.ValidateAfter(e.Rules.Spec(), e.Level); err != nil {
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
	if err := e.checkUnused(rules); err != nil {
		return err
	}
	billing := e.Billing
	if db.Specs.Get(e.Txn, []byte(db.SpecKey)) == nil {
		billing = true
		e.storeSpec(e.Rules.Spec(), by, billing)
	}
	e.useRules(rules, billing)
	e.Nodes.Declare()
	e.Nodes.EnforceScopes(e.AllNodes())
	return nil
}

// dropEdits forgets the edits that a whole specification replaces.
func (e *Editor) dropEdits(next *core.ClusterSpec) {
	for _, edit := range db.Edits.List(e.Txn, nil) {
		if e.Step(); !bytes.Equal(edit.Text, textOf(next, edit.BlockKey)) {
			db.Edits.Remove(e.Txn, edit)
		}
	}
}
