// Package spelling gives each user one name in the cluster, although a directory accepts several, such as "ann.lee",
// "Ann.Lee" and "ann.lee@ad.example.org". The API uses it wherever a name enters, so that all else compares names as text.
//
// The cluster's name is the one that the name service gives the UID. If the user's associations, usage or jobs are
// stored under another spelling, that one is. Two names are one user only if the name
// service gives them one UID: their likeness merely suggests what to look up.
package spelling

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// listTime bounds the lookups for one list of names.
const listTime = 5 * time.Second

// Accounts is the part of a nameservice.Resolver that this package needs.
type Accounts interface {
	User(name string) (nameservice.User, error)
	UserByID(uid uint32) (nameservice.User, error)
}

// Names resolves names under one specification. It is safe for concurrent use. A nil *Names leaves every name as it is.
type Names struct {
	Rules   *cluster.Rules
	Aliases map[string]string // see core.ClusterSpec.UserAliases

	accounts Accounts
	isShared func(uid uint32) bool
	byStem   func() map[string][]string // the users with associations
}

// New returns the names of a specification. The names of a shared UID, such as nobody's, stay apart.
func New(rules *cluster.Rules, accounts Accounts, isShared func(uid uint32) bool) *Names {
	byStem := sync.OnceValue(func() map[string][]string {
		users := map[string][]string{}
		for _, user := range rules.Spec().Users {
			users[core.UserNameStem(user.Name)] = append(users[core.UserNameStem(user.Name)], user.Name)
		}
		return users
	})
	return &Names{Rules: rules, Aliases: rules.Spec().UserAliases, accounts: accounts, isShared: isShared, byStem: byStem}
}

// OfAccount returns the cluster's name for the account that the name service has for a UID.
func (n *Names) OfAccount(account nameservice.User) string {
	if n == nil || n.isShared(account.UID) || n.Rules.User(account.Name) != nil {
		return account.Name
	}
	for _, name := range n.byStem()[core.UserNameStem(account.Name)] {
		if n.isNameOf(name, account.UID) {
			return name
		}
	}
	if kept := n.Aliases[account.Name]; kept != "" && n.isNameOf(kept, account.UID) {
		return kept
	}
	return account.Name
}

func (n *Names) isNameOf(name string, uid uint32) bool {
	found, _ := n.accounts.User(name) // during an outage, the last known one
	return found.Name != "" && found.UID == uid
}

// lookUp returns the cluster's name, or "" and the reason if the name service has not known the name lately.
func (n *Names) lookUp(name string) (string, error) {
	if n.Rules.User(name) != nil {
		return name, nil
	}
	account, err := n.accounts.User(name)
	if account.Name == "" {
		return "", err
	}
	if n.isShared(account.UID) {
		return name, nil
	}
	holder, holderErr := n.accounts.UserByID(account.UID)
	if err != nil && holderErr == nil && core.UserNameStem(holder.Name) != core.UserNameStem(account.Name) {
		return "", err // the UID is another user's now
	}
	account.Name = cmp.Or(holder.Name, account.Name)
	if own := n.OfAccount(account); core.IsUserName(own) {
		return own, nil
	}
	return name, nil
}

// OfCaller returns the cluster's name for the name in a credential or a request.
func (n *Names) OfCaller(name string) string {
	if n == nil || n.Rules.RoleOf(name) != core.RoleUser { // a viewer must not gain by another spelling
		return name
	}
	if own, _ := n.lookUp(name); own != "" {
		return own
	}
	// An alias gives rights only in an outage: while its user is found, it has ceased to be a name of theirs.
	if user := n.Aliases[name]; user != "" {
		if _, err := n.accounts.User(user); err != nil {
			return user
		}
	}
	return name
}

// Changed returns the cluster's name for each of some names that is another spelling. The recorded aliases serve for the
// names that cannot be looked up, and for all that are left after listTime or after a lookup that hangs.
func (n *Names) Changed(ctx context.Context, names []string) map[string]string {
	if n == nil {
		return nil
	}
	ctx, stop := context.WithTimeout(ctx, listTime)
	defer stop()
	changed := map[string]string{}
	for _, name := range names {
		var own string
		var err error
		if ctx.Err() == nil || n.Rules.User(name) != nil {
			own, err = n.lookUp(name)
		}
		if errors.Is(err, nameservice.ErrNoAnswer) {
			stop()
		}
		own = cmp.Or(own, n.Aliases[name], name)
		if own != name {
			changed[name] = own
		}
	}
	return changed
}

// All returns some names together with the other spellings under which their users' jobs may be stored: by an earlier
// release, or by Slurm, whose database has lower case and often no domain.
func (n *Names) All(ctx context.Context, names []string) []string {
	if n == nil {
		return names
	}
	ctx, stop := context.WithTimeout(ctx, listTime)
	defer stop()
	all := slices.Clone(names)
	for _, name := range names {
		if ctx.Err() != nil {
			break
		}
		for _, other := range n.spellingsOf(name) {
			if !slices.Contains(all, other) {
				all = append(all, other)
			}
		}
	}
	return all
}

func (n *Names) spellingsOf(name string) []string {
	all := []string{n.OfCaller(name)}
	account, _ := n.accounts.User(name)
	if user := n.Aliases[name]; account.Name == "" && user != "" {
		return append(all, user)
	}
	if account.Name == "" || n.isShared(account.UID) {
		return all
	}
	holder, _ := n.accounts.UserByID(account.UID)
	own := cmp.Or(holder.Name, account.Name)
	for _, other := range slices.Concat([]string{own, strings.ToLower(own), core.UserNameStem(own)}, n.byStem()[core.UserNameStem(own)]) {
		if n.isNameOf(other, account.UID) {
			all = append(all, other)
		}
	}
	return all
}
