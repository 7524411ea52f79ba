package sacctmgr

import (
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctedit"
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
	return s.remove("accounts", client.SpecFilter{}, st, func(t *transaction, rows []row) error {
		names := map[string]bool{}
		for _, r := range rows {
			names[r.name] = true
		}
		return t.deleteAccounts(names)
	})
}

func (t *transaction) deleteAccounts(names map[string]bool) error {
	accounts, users, err := t.DeleteAccounts(names)
	t.report("Deleting accounts...", accounts...)
	t.report(deletingUsers, users...)
	return err
}

const deletingUsers = "Deleting users..."

func (s *session) deleteUsers(st statement) error {
	return s.remove("users", userFilter(st.where), st, func(t *transaction, rows []row) error {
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
	})
}

func (t *transaction) deleteMembers(selects func(acctedit.Association) bool) error {
	gone, err := t.DeleteMembers(func(a acctedit.Association) bool {
		if selects(a) {
			t.reportAssociation("Deleting user associations...", a)
		}
		return selects(a)
	})
	t.report(deletingUsers, gone...)
	return err
}

func (s *session) deleteQOS(st statement) error {
	return s.remove("qos", client.SpecFilter{}, st, func(t *transaction, rows []row) (err error) {
		for i := 0; i < len(rows) && err == nil; i++ {
			t.report("Deleting QOS(s)...", rows[i].name)
			err = t.DeleteQOS(rows[i].name)
		}
		return err
	})
}
