package acctedit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// account returns an existing account.
func (e *Editor) account(name string) (*core.Account, error) {
	if a := e.accounts.find(name); a != nil {
		return a, nil
	}
	if e.needsAll = true; !strings.EqualFold(name, Root) {
		return nil, fmt.Errorf(`account %.80q does not exist: add it with "sacctmgr add account"`, name)
	}
	for _, a := range e.accounts.byName {
		a.Parent = cmp.Or(a.Parent, Root)
	}
	e.accounts.byName[Root] = &core.Account{Name: Root}
	return e.accounts.byName[Root], nil
}

// AddAccount adds an account below the root, unless it exists.
func (e *Editor) AddAccount(name string) (added bool, err error) {
	if e.accounts.find(name) != nil || strings.EqualFold(name, Root) {
		return false, nil
	}
	a := &core.Account{}
	if a.Name, err = newName("account", name); err != nil {
		return false, err
	}
	e.accounts.byName[a.Name] = a
	return true, e.setParent(a, Root)
}

func (e *Editor) setParent(a *core.Account, name string) error {
	if strings.EqualFold(name, Root) && (e.accounts.find(Root) == nil || a.Parent == "" && e.existed(a.Name)) {
		a.Parent = ""
		return nil
	}
	parent, err := e.account(name)
	if err != nil {
		return err
	}
	if a.Name == Root || e.within(parent, func(name string) bool { return name == a.Name }) {
		return fmt.Errorf("account %s cannot be below itself: choose another parent", a.Name)
	}
	a.Parent = parent.Name
	return nil
}

// within reports whether an account, or one above it, matches.
func (e *Editor) within(a *core.Account, matches func(name string) bool) bool {
	return a != nil && (matches(a.Name) || e.within(e.accounts.byName[a.Parent], matches))
}

// SetAccount changes an account and its own association.
func (e *Editor) SetAccount(name string, s Setting) error {
	a, err := e.account(name)
	if err != nil {
		return err
	}
	if a.Name == Root && slices.ContainsFunc(e.accounts.list(), func(b core.Account) bool { return b.Parent == "" && b.Name != Root }) {
		e.notef(`some accounts are not below root and inherit nothing from it: give them parent = "root" in the specification`)
	}
	return s.apply(func() error {
		switch s.Key {
		case "Descr":
			a.Description = s.text(a.Description, a.Name)
		case "Org":
			a.Organization = s.text(a.Organization, Organization(a))
		case "ParentName":
			organization := Organization(a)
			if err = e.setParent(a, s.Value); Organization(a) != organization && e.existed(a.Name) {
				a.Organization = organization
			}
		default:
			return e.setAssociation(Association{Account: a.Name}, values{&a.Shares, &a.ParentShares, &a.Limits, &a.QOS, &a.DefaultQOS}, s)
		}
		return err
	})
}

func (e *Editor) existed(account string) bool {
	return len(e.spec.Blocks(core.BlockKey{Kind: core.BlockAccount, Name: account}).Accounts) > 0
}

// Organization returns an account's organization. Slurm's default is the parent, or the account itself at the top.
func Organization(a *core.Account) string {
	switch {
	case a.Organization != "":
		return a.Organization
	case a.Parent == "" || a.Parent == Root:
		return a.Name
	}
	return a.Parent
}

// SetCoordinator gives a user the coordination of an account, or takes it away.
func (e *Editor) SetCoordinator(account, user string, coordinates bool) (changed bool, err error) {
	a, err := e.account(account)
	if err != nil {
		return false, err
	}
	user = e.UserName(user)
	if coordinates && !e.HasUser(user) && len(e.users.byName) > 0 {
		return false, fmt.Errorf(`user %.80q does not exist: add it with "sacctmgr add user"`, user)
	}
	before := len(a.Coordinators)
	if coordinates {
		a.Coordinators = with(a.Coordinators, user)
	} else {
		a.Coordinators = without(a.Coordinators, user)
	}
	return len(a.Coordinators) != before, nil
}

// DeleteAccounts removes accounts with their sub-accounts and memberships, and the users who have no other.
// The names are exact.
func (e *Editor) DeleteAccounts(names map[string]bool) (accounts, users []string, err error) {
	if e.needsAll = true; names[Root] {
		return nil, nil, errors.New("the root account cannot be deleted: name the accounts below it")
	}
	gone := map[string]bool{}
	for name, a := range e.accounts.byName {
		if e.within(a, func(name string) bool { return names[name] }) {
			gone[name] = true
		}
	}
	for name := range gone {
		delete(e.accounts.byName, name)
	}
	users, err = e.DeleteMembers(func(a Association) bool { return gone[a.Account] })
	return slices.Sorted(maps.Keys(gone)), users, cmp.Or(err, e.forget("account", gone, func(a *core.Access) *[]string { return &a.Accounts }))
}
