package sacctmgr

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// database is the specification in the form of Slurm's accounting database.
type database struct {
	cluster      string
	spec         *core.ClusterSpec
	associations []*association // each account, then its users, then its sub-accounts
	users        []*user        // sorted by name
	coordinators map[*core.Account][]string
	budgets      map[string]core.Budget // by holder

	// Only for the entities cluster and tres:
	nodes      []*core.Node
	host, port string // of the leader
}

// association is an account, or a user's membership in one.
type association struct {
	account    *core.Account
	user       *user        // nil: the account's own
	parent     *association // nil: the root
	partition  string
	shares     uint32 // or slurmattr.ParentShares
	limits     core.Limits
	qos        []string
	defaultQOS string
}

type user struct {
	name, defaultAccount, adminLevel string
	coordinates                      []string // accounts
}

// hasUser reports whether a user has exactly this name.
func (d *database) hasUser(name string) bool {
	_, found := slices.BinarySearchFunc(d.users, name, func(u *user, name string) int { return strings.Compare(u.name, name) })
	return found
}

// newDatabase converts a specification. One with accounts but no users lets anyone use any account, so guests are
// listed as members of all. With inherit, associations show the limits and QOS that they get from their parents.
func newDatabase(spec *core.ClusterSpec, guests []string, inherit bool) *database {
	spec.Normalize()
	d := &database{cluster: spec.Slurm.Name(), spec: spec, coordinators: map[*core.Account][]string{}, budgets: acctedit.Budgets(spec)}
	t := tree{database: d, members: d.addUsers(guests), children: map[string][]*core.Account{}}
	if inherit {
		t.rules = cluster.New(spec)
	}
	for i := range spec.Accounts {
		a := &spec.Accounts[i]
		t.children[a.Parent] = append(t.children[a.Parent], a)
	}
	// An account of the specification may have the root's name. If it is the only one at the top, it is the root.
	if top := t.children[""]; len(top) == 1 && top[0].Name == acctedit.Root {
		t.add(top[0], nil, t.children[acctedit.Root])
	} else if at := slices.IndexFunc(top, func(a *core.Account) bool { return a.Name == acctedit.Root }); at >= 0 && !inherit {
		t.add(top[at], nil, slices.Concat(top[:at], top[at+1:], t.children[acctedit.Root])) // a dump can have only one
	} else {
		t.add(&core.Account{Name: acctedit.Root}, nil, top)
	}
	return d
}

type member struct {
	*user
	core.Membership
}

// addUsers collects everyone whom the specification names, and returns the members of each account.
func (d *database) addUsers(guests []string) map[*core.Account][]member {
	byName, accounts := map[string]*user{}, map[string]*core.Account{}
	find := func(name string) *user {
		if byName[name] == nil {
			byName[name] = &user{name: name, adminLevel: "None"}
		}
		return byName[name]
	}
	members := map[*core.Account][]member{}
	for i := range d.spec.Accounts {
		a := &d.spec.Accounts[i]
		accounts[a.Name] = a
		for _, name := range a.Coordinators {
			find(name)
		}
		if len(d.spec.Users) == 0 {
			for _, name := range guests {
				members[a] = append(members[a], member{user: find(name)})
			}
		}
	}
	for _, u := range d.spec.Users {
		for _, m := range u.Accounts {
			find(u.Name).defaultAccount = u.Accounts[0].Account
			members[accounts[m.Account]] = append(members[accounts[m.Account]], member{find(u.Name), m})
		}
	}
	for _, name := range d.spec.Rights.Operators {
		find(name).adminLevel = "Operator"
	}
	for _, name := range d.spec.Rights.Admins {
		find(name).adminLevel = "Administrator"
	}
	if root := byName[acctedit.Root]; root != nil && root.adminLevel == "None" {
		root.adminLevel = "Administrator"
	}
	d.users = slices.SortedFunc(maps.Values(byName), func(a, b *user) int { return cmp.Compare(a.name, b.name) })
	return members
}

// tree builds the associations.
type tree struct {
	*database
	rules    *cluster.Rules // nil: associations show only their own settings
	members  map[*core.Account][]member
	children map[string][]*core.Account // by the parent's name
}

func (t *tree) add(account *core.Account, parent *association, children []*core.Account) {
	own := t.link(&association{
		account: account, shares: shares(account.Shares, account.ParentShares), limits: account.Limits,
		qos: account.QOS, defaultQOS: account.DefaultQOS,
	}, parent, nil)
	t.addCoordinators(account, parent)
	for _, m := range t.members[account] {
		t.link(&association{
			account: account, user: m.user, partition: m.Partition, shares: shares(m.Shares, m.ParentShares), limits: m.Limits,
			qos: m.QOSList(), defaultQOS: m.DefaultQOS,
		}, own, &m.Membership)
	}
	for _, child := range children {
		t.add(child, own, t.children[child.Name])
	}
}

func (t *tree) addCoordinators(account *core.Account, parent *association) {
	names := account.Coordinators
	if parent != nil && t.rules != nil {
		names = slices.Concat(names, t.coordinators[parent.account])
	}
	t.coordinators[account] = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, name := range t.coordinators[account] {
		at, _ := slices.BinarySearchFunc(t.users, name, func(u *user, name string) int { return cmp.Compare(u.name, name) })
		t.users[at].coordinates = append(t.users[at].coordinates, account.Name)
	}
}

func shares(own uint32, ofParent bool) uint32 {
	if ofParent {
		return slurmattr.ParentShares
	}
	return max(own, 1)
}

func (t *tree) link(a, parent *association, m *core.Membership) *association {
	t.associations = append(t.associations, a)
	if a.parent = parent; parent == nil && len(a.qos) == 0 {
		for _, q := range t.spec.QOS {
			a.qos = append(a.qos, q.Name)
		}
	}
	if t.rules == nil {
		return a
	}
	in := t.rules.Inherit(a.account.Name, m)
	if a.qos, a.defaultQOS, a.limits.Max = in.QOS, in.DefaultQOS, in.Max; parent != nil {
		a.limits.PerUser = tighter(a.limits.PerUser, parent.limits.PerUser)
		a.limits.PerJob = tighter(a.limits.PerJob, parent.limits.PerJob)
	}
	return a
}

// below reports whether the association belongs to an account or to one of its sub-accounts.
func (a *association) below(account string) bool {
	return a != nil && (strings.EqualFold(a.account.Name, account) || a.parent.below(account))
}

// tighter returns the lower of each bound, because in Rowel both apply.
func tighter(a, b core.Bounds) core.Bounds {
	if a == (core.Bounds{}) {
		return b
	}
	both := core.Bounds{
		Jobs: lower(a.Jobs, b.Jobs), Submitted: lower(a.Submitted, b.Submitted), Accruing: lower(a.Accruing, b.Accruing),
		Wall: min(cmp.Or(a.Wall, b.Wall), cmp.Or(b.Wall, a.Wall)), Minutes: lowerEach(a.Minutes, b.Minutes), PerNode: lowerEach(a.PerNode, b.PerNode),
	}
	for _, item := range lowerEach(a.Resources(), b.Resources()).Items() {
		both.SetResource(item.Name, &item.Count)
	}
	return both
}

func lowerEach(a, b core.Amounts) core.Amounts {
	for _, item := range b.Items() {
		a = a.With(item.Name, lower(a.Get(item.Name), &item.Count))
	}
	return a
}

func lower[N uint32 | uint64](a, b *N) *N {
	if a == nil || b != nil && *b < *a {
		return b
	}
	return a
}
