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
		return Why(core.ReasonPartitionConfig, "partition_not_found", key.Partition, r.listed.partitions)
	}
	for _, v := range []Verdict{r.invalidAccount(key), r.invalidQOS(key)} {
		if v != (Verdict{}) {
			return v
		}
	}
	return r.keptOut(p, key)
}

// invalidAccount checks the tree of accounts. Without one, any name is accepted and has no effect.
func (r *Rules) invalidAccount(key Key) Verdict {
	if len(r.accounts) == 0 || r.spec.Slurm.OptionalAssociations {
		return Verdict{}
	}
	if user := r.User(key.User); len(r.spec.Users) > 0 && r.Membership(key) == nil {
		if user == nil {
			return Why(core.ReasonInvalidAccount, "user_has_no_account", key.User)
		}
		var names []string
		for i := range user.Accounts {
			names = append(names, user.Accounts[i].Account)
		}
		if slices.Contains(names, key.Account) {
			return Why(core.ReasonInvalidAccount, "account_not_in_partition", key.User, key.Account, key.Partition)
		}
		return Why(core.ReasonInvalidAccount, "user_not_in_account", key.User, key.Account, list(names))
	}
	if r.accounts[key.Account] == nil && (key.Account != "" || !r.spec.OptionalAccounts) {
		return Why(core.ReasonInvalidAccount, "account_not_found", key.Account, r.listed.accounts)
	}
	return Verdict{}
}

// invalidQOS checks the list of QOS. Without one, any name is accepted and has no effect.
func (r *Rules) invalidQOS(key Key) Verdict {
	if key.QOS == "" || len(r.qos) == 0 {
		return Verdict{}
	}
	if r.qos[key.QOS] == nil {
		return Why(core.ReasonInvalidQOS, "qos_not_found", key.QOS, r.listed.qos)
	}
	m := r.Membership(key)
	switch allowed := r.Inherit(key.Account, m).QOS; {
	case slices.Contains(allowed, key.QOS), r.spec.Slurm.OptionalAssociations:
		return Verdict{}
	case m != nil && m.QOS != nil:
		return Why(core.ReasonInvalidQOS, "qos_denied_to_user", key.User, key.QOS, list(allowed))
	default:
		return Why(core.ReasonInvalidQOS, "qos_denied_to_account", key.Account, key.QOS, list(allowed))
	}
}

// Groups returns [core.ClusterSpec.NamedGroups]. Do not change them.
func (r *Rules) Groups() []string { return r.groups }

// Refuses returns why a job's groups, or its lack of a reservation, keep it out of the partition.
func (p *Partition) Refuses(job *core.JobSpec) Verdict {
	switch {
	case p.RequiresReservation && job.On().Reservation == "":
		return Why(core.ReasonPartitionConfig, "partition_needs_reservation", p.Name)
	case job.UID == 0:
	case len(p.Allow.Groups) > 0 && !job.InGroup(p.Allow.Groups):
		return Why(core.ReasonPartitionConfig, "partition_lacks_group", p.Name, job.User, list(p.Allow.Groups))
	case len(p.Deny.Groups) > 0 && job.InGroup(p.Deny.Groups):
		return Why(core.ReasonPartitionConfig, "partition_denies_group", p.Name, job.User, list(p.Deny.Groups))
	}
	return Verdict{}
}

// keptOut checks a partition's lists of allowed and denied accounts, QOS and users.
func (r *Rules) keptOut(p *Partition, key Key) Verdict {
	_, allowedUser := p.allowedUsers[key.User]
	_, deniedUser := p.deniedUsers[key.User]
	for _, rule := range []struct {
		allow           []string
		allowed, denied bool
		name            string
		reason          core.Reason
		unlisted, named core.Code
	}{
		{
			p.Allow.Accounts, r.below(key.Account, p.Allow.Accounts), r.below(key.Account, p.Deny.Accounts), key.Account,
			core.ReasonAccountNotAllowed, "partition_lacks_account", "partition_denies_account",
		},
		{
			p.Allow.QOS, slices.Contains(p.Allow.QOS, key.QOS), slices.Contains(p.Deny.QOS, key.QOS), key.QOS,
			core.ReasonQOSNotAllowed, "partition_lacks_qos", "partition_denies_qos",
		},
		{p.Allow.Users, allowedUser, deniedUser, key.User, core.ReasonPartitionConfig, "partition_lacks_user", "partition_denies_user"},
	} {
		if len(rule.allow) > 0 && !rule.allowed {
			return Why(rule.reason, rule.unlisted, p.Name, rule.name, list(rule.allow))
		}
		if rule.denied {
			return Why(rule.reason, rule.named, p.Name, rule.name)
		}
	}
	return Verdict{}
}
