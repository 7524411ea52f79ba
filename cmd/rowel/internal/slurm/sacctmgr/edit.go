package sacctmgr

import (
	"context"
	"errors"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core/api/client"
)

// Changes is one transaction of the REST API. Its settings have the full names of sacctmgr's fields as keys.
type Changes struct{ *transaction }

// Edit commits all that change does, or nothing, and returns warnings. It calls change again if another edit comes
// first, and activateBudget if a budget needs that automation.
func Edit(
	ctx context.Context, to *client.Client, filter client.SpecFilter, activateBudget func() error, change func(Changes) error,
) (notes []string, _ error) {
	t, err := committer{to: to, activateBudget: activateBudget}.commit(ctx, filter, func(t *transaction) error {
		return change(Changes{t})
	})
	if err != nil {
		return nil, command.AsInvalid(err)
	}
	return t.Notes, nil
}

// CheckCluster refuses the name of another cluster.
func (c Changes) CheckCluster(names ...string) error { return checkCluster(c.spec, names...) }

// AddAccounts is "add account".
func (c Changes) AddAccounts(names []string, list []acctedit.Setting) error {
	return c.addEach(addingAccounts, names, c.AddAccount, c.SetAccount, list)
}

// UsersIn returns the users that the conditions of a deletion name, for the filter of Edit.
func UsersIn(entity string, where []acctedit.Setting) []string {
	if entity == "users" {
		return settings(where).values("Name", "User")
	}
	return settings(where).values("User")
}

// ErrAmbiguous means that a deletion of one record selects several.
var ErrAmbiguous = errors.New("several records match")

// Delete removes the accounts, users, qos or associations that meet conditions, and returns their names. Deleting an
// account's own association deletes the account.
func (c Changes) Delete(entity string, where []acctedit.Setting, onlyOne bool) (names []string, _ error) {
	rows, err := c.selected(entity, where)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	if onlyOne && len(rows) > 1 {
		return nil, ErrAmbiguous
	}
	switch entity {
	case "accounts":
		err = c.deleteAccountRows(rows)
		return c.lines[deletingAccounts], err
	case "users":
		err = c.deleteUserRows(rows)
		return c.lines[deletingUsers], err
	case "qos":
		err = c.deleteQOSRows(rows)
		return c.lines[deletingQOS], err
	}
	accounts := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.user != nil })
	err = c.deleteUserRows(slices.DeleteFunc(rows, func(r row) bool { return r.user == nil }))
	if err == nil && len(accounts) > 0 {
		err = c.deleteAccountRows(accounts)
	}
	names = c.lines[deletingMembers]
	for _, account := range c.lines[deletingAccounts] {
		names = append(names, c.describe(acctedit.Association{Account: account}))
	}
	return names, err
}
