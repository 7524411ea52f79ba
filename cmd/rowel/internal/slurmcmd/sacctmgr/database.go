package sacctmgr

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// rootAccount is the name of the account at the top of Slurm's tree.
const rootAccount = "root"

// database is the specification in the form of Slurm's accounting database.
type database struct {
	cluster      string
	spec         *core.ClusterSpec
	associations []*association // each account, then its users, then its sub-accounts
	users        []*user        // sorted by name

	// Only for the entities cluster and tres:
	nodes      []*core.Node
	host, port string // of the leader
}

// association is an account, or a user's membership in one.
type association struct {
	account    *core.Account
	user       *user        // nil: the account's own
	parent     *association // nil: the root
	shares     uint32
	limits     core.Limits
	qos        []string
	defaultQOS string
}

type user struct {
	name, defaultAccount, adminLevel string
	coordinates                      []string // accounts
}

// newDatabase converts a specification. One with accounts but no users lets anyone use any account, so guests are
// listed as members of all. With inherit, associations show the limits and QOS that they get from their parents.
func newDatabase(spec *core.ClusterSpec, guests []string, inherit bool) *database {
	spec.Normalize()
	d := &database{cluster: spec.Slurm.Name(), spec: spec}
	t := tree{database: d, inherit: inherit, members: d.addUsers(guests), children: map[string][]*core.Account{}}
	for i := range spec.Accounts {
		a := &spec.Accounts[i]
		t.children[a.Parent] = append(t.children[a.Parent], a)
	}
	// An account of the specification may have the root's name. If it is the only one at the top, it is the root.
	if top := t.children[""]; len(top) == 1 && top[0].Name == rootAccount {
		t.add(top[0], nil, t.children[rootAccount])
	} else {
		t.add(&core.Account{Name: rootAccount}, nil, top)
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
			find(name).coordinates = append(find(name).coordinates, a.Name)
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
	d.users = slices.SortedFunc(maps.Values(byName), func(a, b *user) int { return cmp.Compare(a.name, b.name) })
	return members
}

// tree builds the associations.
type tree struct {
	*database
	inherit  bool
	members  map[*core.Account][]member
	children map[string][]*core.Account // by the parent's name
}

func (t *tree) add(account *core.Account, parent *association, children []*core.Account) {
	own := t.link(&association{
		account: account, shares: account.Shares, limits: account.Limits, qos: account.QOS, defaultQOS: account.DefaultQOS,
	}, parent)
	for _, m := range t.members[account] {
		t.link(&association{account: account, user: m.user, shares: m.Shares, limits: m.Limits}, own)
	}
	for _, child := range children {
		t.add(child, own, t.children[child.Name])
	}
}

func (t *tree) link(a, parent *association) *association {
	t.associations = append(t.associations, a)
	a.parent, a.shares = parent, max(a.shares, 1)
	if parent == nil {
		if len(a.qos) == 0 {
			for _, q := range t.spec.QOS {
				a.qos = append(a.qos, q.Name)
			}
		}
		return a
	}
	if t.inherit {
		a.limits.PerUser = tighter(a.limits.PerUser, parent.limits.PerUser)
		a.limits.PerJob = tighter(a.limits.PerJob, parent.limits.PerJob)
		if a.defaultQOS = cmp.Or(a.defaultQOS, parent.defaultQOS); len(a.qos) == 0 {
			a.qos = parent.qos
		}
	}
	return a
}

// below reports whether the association belongs to an account or to one of its sub-accounts.
func (a *association) below(account string) bool {
	return a != nil && (strings.EqualFold(a.account.Name, account) || a.parent.below(account))
}

// tighter returns the lower of each bound, because in Rowel both apply.
func tighter(a, b core.Bounds) core.Bounds {
	gres := a.Gres.Items()
	for _, item := range b.Gres.Items() {
		at := slices.IndexFunc(gres, func(own core.GresItem) bool { return own.Name == item.Name && own.Type == item.Type })
		if at < 0 {
			gres = append(gres, item)
		} else {
			gres[at].Count = min(gres[at].Count, item.Count)
		}
	}
	var merged core.Gres
	for _, item := range gres {
		merged = merged.Plus(core.Gres(fmt.Sprintf("%s:%d", gresName(item), item.Count)))
	}
	return core.Bounds{
		Jobs: lower(a.Jobs, b.Jobs), Submitted: lower(a.Submitted, b.Submitted), Nodes: lower(a.Nodes, b.Nodes),
		CPUs: lower(a.CPUs, b.CPUs), MemoryMiB: lower(a.MemoryMiB, b.MemoryMiB), GPUs: lower(a.GPUs, b.GPUs),
		Gres: merged, Wall: min(cmp.Or(a.Wall, b.Wall), cmp.Or(b.Wall, a.Wall)),
	}
}

func lower[N uint32 | uint64](a, b *N) *N {
	if a == nil || b != nil && *b < *a {
		return b
	}
	return a
}
