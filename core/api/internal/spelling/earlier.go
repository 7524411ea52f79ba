package spelling

import (
	"maps"

	"github.com/rowelhq/rowel/core"
)

// Keeping returns a copy of n, whose aliases Keep may change. It is for one goroutine.
func (n *Names) Keeping() *Names {
	own := *n
	own.Aliases = map[string]string{}
	maps.Copy(own.Aliases, n.Aliases)
	return &own
}

// Keep makes a name under which associations, usage or jobs are stored stay the cluster's, if the name service spells it
// differently. inUse has the names with usage or jobs. If both spellings have data, associations decide, and then the name service.
//
// If both have associations, it returns the other name, whose associations are the ones in effect.
func (n *Names) Keep(name string, inUse map[string]bool) (eclipsedBy string) {
	account, err := n.accounts.User(name)
	if err != nil || n.isShared(account.UID) || !core.IsUserName(name) {
		return ""
	}
	holder, err := n.accounts.UserByID(account.UID)
	if err != nil || holder.Name == name || !core.IsUserName(holder.Name) {
		return ""
	}
	present := n.OfAccount(holder)
	outranks := n.Rules.User(present) == nil && (n.Rules.User(name) != nil || !inUse[present])
	if present == name || outranks {
		n.Aliases[holder.Name] = name
		delete(n.Aliases, name)
		return ""
	}
	if n.Rules.User(name) == nil {
		return ""
	}
	return present
}

// CheckKnown refuses a name that cannot be looked up, if it may be that of a user with associations who cannot be looked up
// either. During an outage, it would become a second user, or select none of their jobs.
func (n *Names) CheckKnown(names []string) error {
	if n == nil {
		return nil
	}
	for _, name := range names {
		if n.Rules.User(name) != nil || n.Aliases[name] != "" {
			continue
		}
		for _, similar := range n.byStem()[core.UserNameStem(name)] {
			account, _ := n.accounts.User(name)
			if _, err := n.accounts.User(similar); err != nil && account.Name == "" {
				return core.Refuse(core.Conflict, "user_spelling_unknown", name, similar)
			}
		}
	}
	return nil
}
