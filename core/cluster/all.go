package cluster

import (
	"iter"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Limits returns every limit on a count that jobs share: of QOS, accounts, members and licenses. The per-user limits of
// a QOS or account are included for the users whose counts are in taken, which are those with jobs there.
func (r *Rules) Limits(taken iter.Seq[*Count]) []Limit {
	var all []Limit
	for i := range r.spec.QOS {
		q := &r.spec.QOS[i]
		all = append(all, limitsOf(&q.Limits.Group, Count{Scope: OfQOS, Name: q.Name}, qosGroup)...)
	}
	for i := range r.spec.Accounts {
		a := &r.spec.Accounts[i]
		all = append(all, limitsOf(&a.Limits.Group, Count{Scope: OfAccount, Name: a.Name}, accountGroup)...)
	}
	for i := range r.spec.Users {
		u := &r.spec.Users[i]
		for j := range u.Accounts {
			m := &u.Accounts[j]
			all = append(all, limitsOf(&m.Limits.Group, Count{Scope: OfMember, Name: m.Label(), User: u.Name}, accountGroup)...)
		}
	}
	all = append(all, r.licenses...)
	for c := range taken {
		if limit, ok := r.perUser(c); ok {
			all = append(all, limit)
		}
	}
	return all
}

// perUser returns the limit on what one user takes of a QOS or account, or one account of a QOS.
func (r *Rules) perUser(c *Count) (Limit, bool) {
	var limits []Limit
	of := Count{Scope: c.Scope, Name: c.Name, User: c.User}
	switch {
	case c.Scope == OfAccountInQOS && r.qos[c.qos()] != nil:
		limits = limitsOf(&r.qos[c.qos()].Limits.PerAccount, of, qosPerAccount)
	case c.User == "":
	case c.Scope == OfQOS && r.qos[c.Name] != nil:
		limits = limitsOf(&r.qos[c.Name].Limits.PerUser, of, qosPerUser)
	case c.Scope == OfAccount && r.accounts[c.Name] != nil:
		limits = limitsOf(&r.accounts[c.Name].Limits.PerUser, of, accountPerUser)
	case c.Scope == OfMember:
		account, partition, _ := strings.Cut(c.Name, ":")
		most := r.Inherit(account, r.Membership(Key{Partition: partition, Account: account, User: c.User})).Max
		limits = limitsOf(&core.Bounds{Jobs: most.Jobs, Submitted: most.Submitted, Accruing: most.Accruing}, of, accountPerUser)
	}
	for _, limit := range limits {
		if limit.Count == *c {
			return limit, true
		}
	}
	return Limit{}, false
}
