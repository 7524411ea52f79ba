package acctedit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// HasUser reports whether a user has any membership.
func (e *Editor) HasUser(name string) bool { return e.findUser(name) != nil }

// Resolve returns an association with its names as they are stored.
func (e *Editor) Resolve(a Association) Association {
	if account := e.accounts.find(a.Account); account != nil {
		a.Account = account.Name
	}
	if u := e.findUser(a.User); u != nil {
		a.User = u.Name
	}
	if m := e.membership(a); m != nil {
		a.Partition = m.Partition
	}
	return a
}

func (e *Editor) membership(a Association) *core.Membership {
	u, account := e.findUser(a.User), e.accounts.find(a.Account)
	for i := 0; u != nil && account != nil && i < len(u.Accounts); i++ {
		if m := &u.Accounts[i]; m.Account == account.Name && strings.EqualFold(m.Partition, a.Partition) {
			return m
		}
	}
	return nil
}

// AddMember adds a membership unless it exists, and the user with their first one.
func (e *Editor) AddMember(a Association) (added bool, err error) {
	account, err := e.account(a.Account)
	if err != nil || e.membership(a) != nil {
		return false, err
	}
	u := e.findUser(a.User)
	if u == nil {
		u = &core.User{}
		if u.Name, err = e.newUserName(a.User); err != nil {
			return false, err
		}
		e.users.byName[u.Name] = u
	}
	u.Accounts = append(u.Accounts, core.Membership{Account: account.Name, Partition: e.partition(a.Partition)})
	return true, nil
}

// partition returns the name of a partition in its own case.
func (e *Editor) partition(name string) string {
	if name == "" {
		return ""
	}
	if p := newTable(e.spec.Partitions, func(p *core.Partition) string { return p.Name }).find(name); p != nil {
		return p.Name
	}
	e.notef("partition %.80q does not exist, so its associations have no effect yet", name)
	return name
}

// SetMember changes an existing membership.
func (e *Editor) SetMember(a Association, s Setting) error {
	m := e.membership(a)
	qos := m.QOSList()
	err := s.apply(func() error {
		return e.setAssociation(e.Resolve(a), values{&m.Shares, &m.ParentShares, &m.Limits, &qos, &m.DefaultQOS}, s)
	})
	if m.QOS = nil; len(qos) > 0 {
		m.QOS = &qos
	}
	return err
}

// OfUser reports whether a setting belongs to a user, and not to one of their memberships.
func (s Setting) OfUser() bool {
	return s.Key == "DefaultAccount" || s.Key == "Admin" || s.Key == "Coordinators"
}

// SetUser applies a setting for which OfUser holds.
func (e *Editor) SetUser(name string, s Setting) error {
	u := e.findUser(name)
	if u == nil {
		u = &core.User{Name: e.UserName(name)} // they have only a role
	}
	return s.apply(func() error {
		switch s.Key {
		case "DefaultAccount":
			return setDefaultAccount(u, s.Value)
		case "Admin":
			return e.setRole(u.Name, strings.ToLower(s.Value))
		}
		for _, account := range s.items() {
			if _, err := e.SetCoordinator(account, u.Name, true); err != nil {
				return err
			}
		}
		return nil
	})
}

// SetAddedUser is SetUser for "add user", where a default account that the user lacks is only a warning, as in Slurm.
func (e *Editor) SetAddedUser(name string, s Setting) error {
	u := e.findUser(name)
	if s.Key != "DefaultAccount" || u == nil {
		return e.SetUser(name, s)
	}
	if setDefaultAccount(u, s.Value) != nil {
		e.notef("user %s is not associated with account %.80q, so the default account is %s", u.Name, s.Value, u.Accounts[0].Account)
	}
	return nil
}

func setDefaultAccount(u *core.User, account string) error {
	at := slices.IndexFunc(u.Accounts, func(m core.Membership) bool { return strings.EqualFold(m.Account, account) })
	if at < 0 {
		return fmt.Errorf(`user %s is not associated with that account: run "sacctmgr add user %s Account=NAME" first`, u.Name, u.Name)
	}
	u.Accounts = slices.Concat(u.Accounts[at:at+1], u.Accounts[:at], u.Accounts[at+1:])
	return nil
}

func (e *Editor) setRole(user, level string) error {
	is := func(word string) bool { return level != "" && strings.HasPrefix(word, level) }
	switch r := &e.spec.Rights; {
	case is("none"):
		r.Admins, r.Operators = without(r.Admins, user), without(r.Operators, user)
	case is("operator"):
		r.Admins, r.Operators, r.Viewers = without(r.Admins, user), with(r.Operators, user), without(r.Viewers, user)
	case !is("administrator") && !is("superuser"):
		return expected("None, Operator or Administrator")
	case user != Root: // root is an admin only on the machines that the site trusts
		r.Admins, r.Operators, r.Viewers = with(r.Admins, user), without(r.Operators, user), without(r.Viewers, user)
	}
	return nil
}

// DeleteMembers removes memberships, except root's own. It also removes and returns the users who have none left.
func (e *Editor) DeleteMembers(selects func(Association) bool) (gone []string, _ error) {
	for _, name := range e.users.names() {
		u := e.users.byName[name]
		former := u.Accounts[0].Account
		u.Accounts = slices.DeleteFunc(slices.Clone(u.Accounts), func(m core.Membership) bool {
			a := Association{m.Account, name, m.Partition}
			return a != Association{Account: Root, User: Root} && selects(a)
		})
		if len(u.Accounts) == 0 {
			gone = append(gone, name)
		} else if setDefaultAccount(u, former) != nil {
			e.notef("the default account of %s is now %s", name, u.Accounts[0].Account)
		}
	}
	return gone, e.DeleteUsers(gone...)
}

// DeleteUsers removes users with their roles. The names are exact.
func (e *Editor) DeleteUsers(names ...string) error {
	gone := map[string]bool{}
	for _, name := range names {
		gone[name] = true
		delete(e.users.byName, name)
	}
	e.needsAll = e.needsAll || len(e.users.byName) == 0
	remove := func(list *[]string) {
		*list = slices.DeleteFunc(slices.Clone(*list), func(name string) bool { return gone[name] })
	}
	remove(&e.spec.Rights.Admins)
	remove(&e.spec.Rights.Operators)
	for _, a := range e.accounts.byName {
		remove(&a.Coordinators)
	}
	return e.forget("user", gone, func(a *core.Access) *[]string { return &a.Users })
}
