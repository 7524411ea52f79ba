package cluster

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// forbids returns why jobs with a key may not be here: their account, QOS or user is not
// known or not let into the partition.
func (r *Rules) forbids(key Key) Verdict {
	p := r.partitions[key.Partition]
	if p == nil {
		return Because(core.ReasonPartitionConfig, "partition %.80q does not exist; this cluster has: %s", key.Partition, r.listed.partitions)
	}
	for _, v := range []Verdict{r.invalidAccount(key), r.invalidQOS(key)} {
		if v != (Verdict{}) {
			return v
		}
	}
	return r.keptOut(p, key)
}

// invalidAccount judges by the tree of accounts. Without one, any name goes and means
// nothing.
func (r *Rules) invalidAccount(key Key) Verdict {
	if len(r.accounts) == 0 {
		return Verdict{}
	}
	if user := r.User(key.User); len(r.spec.Users) > 0 && r.Membership(key) == nil {
		if user == nil {
			return Because(core.ReasonInvalidAccount, "user %.80s has no account in this cluster: ask an operator for one", key.User)
		}
		var names []string
		for i := range user.Accounts {
			names = append(names, user.Accounts[i].Account)
		}
		if slices.Contains(names, key.Account) {
			return Because(core.ReasonInvalidAccount, "user %s cannot use account %s in partition %s", key.User, key.Account, key.Partition)
		}
		return Because(core.ReasonInvalidAccount, "user %s is not a member of account %.80q; the user's accounts: %s", key.User, key.Account, list(names))
	}
	if r.accounts[key.Account] == nil && (key.Account != "" || !r.spec.OptionalAccounts) {
		return Because(core.ReasonInvalidAccount, "account %.80q does not exist; use --account with one of: %s", key.Account, r.listed.accounts)
	}
	return Verdict{}
}

// invalidQOS judges by the list of QOS. Without one, any name goes and means nothing.
func (r *Rules) invalidQOS(key Key) Verdict {
	if key.QOS == "" || len(r.qos) == 0 {
		return Verdict{}
	}
	if r.qos[key.QOS] == nil {
		return Because(core.ReasonInvalidQOS, "QOS %.80q does not exist; this cluster has: %s", key.QOS, r.listed.qos)
	}
	m := r.Membership(key)
	switch allowed := r.Inherit(key.Account, m).QOS; {
	case slices.Contains(allowed, key.QOS):
		return Verdict{}
	case m != nil && m.QOS != nil:
		return Because(core.ReasonInvalidQOS, "user %s is not allowed to use QOS %s; allowed: %s", key.User, key.QOS, list(allowed))
	default:
		return Because(core.ReasonInvalidQOS, "account %s is not allowed to use QOS %s; allowed: %s", key.Account, key.QOS, list(allowed))
	}
}

// keptOut judges by whom a partition allows and denies.
func (r *Rules) keptOut(p *Partition, key Key) Verdict {
	_, allowedUser := p.allowedUsers[key.User]
	_, deniedUser := p.deniedUsers[key.User]
	for _, rule := range []struct {
		allow           []string
		allowed, denied bool
		who             string
		reason          core.Reason
	}{
		{p.Allow.Accounts, r.below(key.Account, p.Allow.Accounts), r.below(key.Account, p.Deny.Accounts), "account " + key.Account, core.ReasonAccountNotAllowed},
		{p.Allow.QOS, slices.Contains(p.Allow.QOS, key.QOS), slices.Contains(p.Deny.QOS, key.QOS), "QOS " + key.QOS, core.ReasonQOSNotAllowed},
		{p.Allow.Users, allowedUser, deniedUser, "user " + key.User, core.ReasonPartitionConfig},
	} {
		if len(rule.allow) > 0 && !rule.allowed {
			return Because(rule.reason, "partition %s does not allow %s; allowed: %s", p.Name, rule.who, list(rule.allow))
		}
		if rule.denied {
			return Because(rule.reason, "partition %s does not allow %s", p.Name, rule.who)
		}
	}
	return Verdict{}
}
