package api

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// editRole returns the least role that may change any block of a kind.
func editRole(kind string) core.Role {
	switch kind {
	case core.BlockAccount, core.BlockOptionalAccounts, core.BlockUser, core.BlockReservation:
		return core.RoleOperator
	}
	return core.RoleAdmin
}

// mayEdit returns a Denied error unless the caller's role, or the accounts that they coordinate, allow an edit.
func mayEdit(id identity, view *state.View, command core.EditSpec) error {
	denied := func(key core.BlockKey, also string) error {
		return core.Refuse(core.Denied, "edit_denied", id.User, key, editRole(key.Kind), id.Role, also)
	}
	c := coordination{user: id.User, before: view.Rules()}
	coordinates := id.Role < core.RoleOperator && c.before.Coordinator(id.User)
	for _, key := range command.Keys {
		delegated := key.Kind == core.BlockUser && (coordinates || key.Name == id.User) || key.Kind == core.BlockAccount && coordinates
		if id.Role < editRole(key.Kind) && !delegated {
			return denied(key, "")
		}
	}
	if id.Role >= core.RoleOperator {
		return nil
	}
	next := c.before.Spec().Edited(&command.SpecEdit)
	if (len(next.Users) == 0) != (len(c.before.Spec().Users) == 0) {
		return denied(command.Keys[0], "; the first user and the last decide whether anyone can submit")
	}
	part := core.ClusterSpec{Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true}}}
	part.QOS, part.Accounts, part.Users = next.QOS, next.Accounts, command.Blocks.Users
	if err := part.Validate(); err != nil {
		return err
	}
	c.after = cluster.New(&part)
	for _, key := range command.Keys {
		if key.Kind == core.BlockAccount && !c.allowsAccount(key.Name) || key.Kind == core.BlockUser && !c.allowsUser(key.Name) {
			return denied(key, "; a coordinator manages the users and sub-accounts of an account, within its QOS and maximums")
		}
	}
	return nil
}

// coordination authorizes a coordinator's edit of the specification.
type coordination struct {
	user          string
	before, after *cluster.Rules // after has only the changed users
}

// covers reports whether the user already coordinates an account or, for a new one, an account above it.
func (c coordination) covers(account string) bool {
	for account != "" && c.before.Account(account) == nil {
		account = c.after.Account(account).Parent
	}
	return c.before.Coordinates(c.user, account)
}

func (c coordination) allowsAccount(name string) bool {
	old, next := c.before.Account(name), c.after.Account(name)
	if old != nil && next != nil && c.covers(name) {
		same := *next
		if same.Coordinators = old.Coordinators; reflect.DeepEqual(&same, old) {
			return true
		}
	}
	return (old == nil || c.covers(old.Parent)) &&
		(next == nil || c.covers(next.Parent) && !c.after.Inherit(name, nil).Exceeds(c.after.Inherit(next.Parent, nil)))
}

func (c coordination) allowsUser(name string) bool {
	old, next := cmp.Or(c.before.User(name), &core.User{}).Accounts, cmp.Or(c.after.User(name), &core.User{}).Accounts
	in := func(list []core.Membership, m core.Membership) bool {
		return slices.ContainsFunc(list, func(other core.Membership) bool { return other.Account == m.Account && reflect.DeepEqual(m, other) })
	}
	for _, m := range old {
		if !in(next, m) && !c.covers(m.Account) {
			return false
		}
	}
	for _, m := range next {
		if !in(old, m) && (!c.covers(m.Account) || c.after.Inherit(m.Account, &m).Exceeds(c.after.Inherit(m.Account, nil))) {
			return false
		}
	}
	sameDefault := len(old) == 0 || len(next) == 0 || old[0].Account == next[0].Account
	return sameDefault || name == c.user || c.covers(old[0].Account)
}
