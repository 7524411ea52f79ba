package sacctmgr

import (
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core/api/client"
)

// remove deletes the selected rows of an entity.
func (s *session) remove(entity string, filter client.SpecFilter, st statement, change func(*transaction, []row) error) error {
	if len(st.where) == 0 || len(st.set) > 0 {
		return s.usagef(`delete takes conditions, and no "set": give a name, or KEY=VALUES`)
	}
	return s.commit(filter, nothingDeleted, func(t *transaction) error {
		rows, err := t.selected(entity, st.where)
		if err != nil {
			return err
		}
		return change(t, rows)
	})
}

func (s *session) deleteAccounts(st statement) error {
	return s.remove("accounts", client.SpecFilter{}, st, (*transaction).deleteAccountRows)
}

func (t *transaction) deleteAccountRows(rows []row) error {
	names := map[string]bool{}
	for _, r := range rows {
		names[r.account.Name] = true
	}
	return t.deleteAccounts(names)
}

func (t *transaction) deleteAccounts(names map[string]bool) error {
	accounts, users, err := t.DeleteAccounts(names)
	t.report(deletingAccounts, accounts...)
	t.report(deletingUsers, users...)
	return err
}

// The headings of a summary.
const (
	deletingAccounts = "Deleting accounts..."
	deletingUsers    = "Deleting users..."
	deletingMembers  = "Deleting user associations..."
	deletingQOS      = "Deleting QOS(s)..."
)

func (s *session) deleteUsers(st statement) error {
	return s.remove("users", userFilter(st.where), st, (*transaction).deleteUserRows)
}

func (t *transaction) deleteUserRows(rows []row) error {
	selected := map[acctedit.Association]bool{}
	for _, r := range rows {
		if r.association != nil {
			selected[r.association.key()] = true
			continue
		}
		t.report(deletingUsers, r.name) // they have only a role
		if err := t.DeleteUsers(r.name); err != nil {
			return err
		}
	}
	return t.deleteMembers(func(a acctedit.Association) bool { return selected[a] })
}

func (t *transaction) deleteMembers(selects func(acctedit.Association) bool) error {
	gone, err := t.DeleteMembers(func(a acctedit.Association) bool {
		if selects(a) {
			t.reportAssociation(deletingMembers, a)
		}
		return selects(a)
	})
	t.report(deletingUsers, gone...)
	return err
}

func (s *session) deleteQOS(st statement) error {
	return s.remove("qos", client.SpecFilter{}, st, (*transaction).deleteQOSRows)
}

func (t *transaction) deleteQOSRows(rows []row) (err error) {
	for i := 0; i < len(rows) && err == nil; i++ {
		t.report(deletingQOS, rows[i].name)
		err = t.DeleteQOS(rows[i].name)
	}
	return err
}
