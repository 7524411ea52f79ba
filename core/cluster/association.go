package cluster

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
)

// This file resolves what a membership inherits from its accounts.

// User returns a user of the specification, or nil.
func (r *Rules) User(name string) *core.User {
	users := r.spec.Users
	if at, found := sort.Find(len(users), func(i int) int { return cmp.Compare(name, users[i].Name) }); found {
		return &users[at]
	}
	return nil
}

// Account returns an account of the specification, or nil.
func (r *Rules) Account(name string) *core.Account {
	if a := r.accounts[name]; a != nil {
		return a.Account
	}
	return nil
}

// WithUsers returns the same rules for other users, who are sorted by name.
func (r *Rules) WithUsers(users []core.User) *Rules {
	next := *r
	next.spec = new(*r.spec)
	next.spec.Users = users
	spec := next.spec
	next.fairLayout = sync.OnceValue(func() *fairLayout { return newFairLayout(spec) })
	next.findTimedLimits()
	next.findBudgets()
	return &next
}

// AccountsFor returns the named accounts, those of some users, and all above them, sorted by name.
func (r *Rules) AccountsFor(users []core.User, names ...string) []core.Account {
	names = slices.Clone(names)
	for _, u := range users {
		for i := range u.Accounts {
			names = append(names, u.Accounts[i].Account)
		}
	}
	var keys []core.BlockKey
	for _, name := range names {
		for a := r.accounts[name]; a != nil; a = a.parent {
			keys = append(keys, core.BlockKey{Kind: core.BlockAccount, Name: a.Name})
		}
	}
	return r.spec.Blocks(keys...).Accounts
}

// Membership returns the membership that covers jobs with a key, or nil.
func (r *Rules) Membership(key Key) (general *core.Membership) {
	u := r.User(key.User)
	for i := 0; u != nil && i < len(u.Accounts); i++ {
		if m := &u.Accounts[i]; m.Account == key.Account && m.Partition == key.Partition {
			return m
		} else if m.Account == key.Account && m.Partition == "" {
			general = m
		}
	}
	return general
}

// Inherited is the settings in effect for a membership or an account.
type Inherited struct {
	QOS        []string // those that it may use; shared
	DefaultQOS string
	Max        core.Bounds
}

// Inherit returns the settings of a membership in an account or, for nil, those of the account.
func (r *Rules) Inherit(account string, m *core.Membership) Inherited {
	in := Inherited{QOS: r.allQOS}
	if a := r.accounts[account]; a != nil {
		in = r.override(r.Inherit(a.Parent, nil), a.QOS, a.DefaultQOS, &a.Limits.Max)
	}
	if m != nil {
		in = r.override(in, m.QOSList(), m.DefaultQOS, &m.Limits.Max)
	}
	return in
}

func (r *Rules) override(in Inherited, qos []string, defaultQOS string, own *core.Bounds) Inherited {
	for _, item := range qos {
		if r.qos[item] != nil { // so no item has a sign
			in.QOS = qos
			break
		}
		if in.QOS = slices.DeleteFunc(slices.Clone(in.QOS), func(name string) bool { return name == item[1:] }); item[0] == '+' {
			in.QOS = append(in.QOS, item[1:])
		}
	}
	above, most := in.Max, *own
	most.Jobs, most.Submitted = cmp.Or(own.Jobs, above.Jobs), cmp.Or(own.Submitted, above.Submitted)
	most.Accruing, most.Wall = cmp.Or(own.Accruing, above.Accruing), cmp.Or(own.Wall, above.Wall)
	most.Minutes, most.PerNode = own.Minutes.Or(above.Minutes), own.PerNode.Or(above.PerNode)
	most.Nodes, most.CPUs, most.GPUs = cmp.Or(own.Nodes, above.Nodes), cmp.Or(own.CPUs, above.CPUs), cmp.Or(own.GPUs, above.GPUs)
	most.MemoryMiB = cmp.Or(own.MemoryMiB, above.MemoryMiB)
	for _, item := range above.Gres.Items() {
		if !slices.ContainsFunc(own.Gres.Items(), func(other core.GresItem) bool { return gresName(other) == gresName(item) }) {
			most.Gres = most.Gres.Plus(core.Gres(gresName(item) + ":" + strconv.Itoa(int(item.Count))))
		}
	}
	if own.TRES != "" || above.TRES != "" { // the two may use different keys for one resource
		for _, amount := range own.Resources().Or(above.Resources()).Items() {
			most.SetResource(amount.Name, &amount.Count)
		}
	}
	return Inherited{in.QOS, cmp.Or(defaultQOS, in.DefaultQOS), most}
}

// Exceeds reports whether the settings allow anything that others do not.
func (in Inherited) Exceeds(others Inherited) bool {
	own := limitsOf(&in.Max, Count{}, accountPerJob)
	return slices.ContainsFunc(in.QOS, func(name string) bool { return !slices.Contains(others.QOS, name) }) ||
		slices.ContainsFunc(limitsOf(&others.Max, Count{}, accountPerJob), func(limit Limit) bool {
			return !slices.ContainsFunc(own, func(l Limit) bool { return l.Count == limit.Count && l.Most <= limit.Most })
		})
}

// defaultQOS returns the QOS of jobs with a key that names none.
func (r *Rules) defaultQOS(key Key) string {
	switch in := r.Inherit(key.Account, r.Membership(key)); {
	case r.spec.FallbackQOS == "" || slices.Contains(in.QOS, in.DefaultQOS):
		return in.DefaultQOS
	case len(in.QOS) == 1:
		return in.QOS[0]
	}
	return r.spec.FallbackQOS
}

// FoldNames turns an account's or a QOS's name into lower case if only that exists. Either may be nil.
func (r *Rules) FoldNames(account, qos *string) {
	if account != nil && r.accounts[*account] == nil && r.accounts[strings.ToLower(*account)] != nil {
		*account = strings.ToLower(*account)
	}
	if qos != nil && r.qos[*qos] == nil && r.qos[strings.ToLower(*qos)] != nil {
		*qos = strings.ToLower(*qos)
	}
}

// addMax brings a class under the maximums of its membership, after all other limits.
func (c *Class) addMax(most core.Bounds, member Count) {
	counts := core.Bounds{Jobs: most.Jobs, Submitted: most.Submitted, Accruing: most.Accruing}
	most.Jobs, most.Submitted, most.Accruing = nil, nil, nil
	replacedIn := func(limits []Limit, own Limit) bool {
		return slices.ContainsFunc(limits, func(l Limit) bool {
			return l.qos() != "" && l.Measure == own.Measure && l.Gres == own.Gres && (l.perJob || l.User != "" || l.Scope == OfAccountInQOS)
		})
	}
	for _, limit := range limitsOf(&most, member, accountPerJob) {
		if !replacedIn(c.perJob, limit) {
			c.perJob = append(c.perJob, limit)
		}
	}
	for _, limit := range limitsOf(&counts, member, accountPerUser) {
		list := c.listOf(limit.Measure)
		if replacedIn(*list, limit) {
			limit.Most = waived
		}
		// The membership's group limit has the same count, which a job must take only once.
		if at := slices.IndexFunc(*list, func(l Limit) bool { return l.Count == limit.Count }); at < 0 {
			*list = append(*list, limit)
		} else if limit.Most < (*list)[at].Most {
			(*list)[at] = limit
		}
	}
}
