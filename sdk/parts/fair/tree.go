package fair

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/sdk"
)

// tenant is a node of the fair-share tree: the root, an account, or a user within an account.
type tenant struct {
	parent  *tenant
	weight  float64
	used    amounts
	budgets []*budget // its own and those of the accounts above it, nearest first
	quota   *budget   // the first of them with a quota, or nil

	account uint32  // of a user
	other   *tenant // the same user in another account

	jobs     []uint32  // of a user: the positions in the queue that are still to be tried
	children []*tenant // those with such jobs, as a heap
	share    float64   // the heap's key
	next     uint32    // its second key: the position of the tenant's next job
}

// charge adds the resources of a job to a user and to everything above; -1 times removes them.
func (t *tenant) charge(job *amounts, times int64) {
	for _, b := range t.budgets {
		b.used.add(job, times)
	}
	if t.quota != nil {
		t.quota.charged.add(job, times)
	}
	for ; t != nil; t = t.parent {
		t.used.add(job, times)
	}
}

// tree is the usage of all tenants in one cycle. Names are numbers in the cycle's dictionary.
type tree struct {
	*config
	c        *sdk.Cycle
	root     tenant
	byName   map[uint32]*tenant // accounts
	members  []*tenant          // users, by name
	budgets  map[*entitlement]*budget
	capacity amounts
	gpu      int                // the row in Gres; -1: none
	whole    map[uint32]amounts // caches smallestNode
	shards   *shards            // nil: the GPUs are not divided
}

func newTree(c *sdk.Cycle, cfg *config) *tree {
	t := &tree{
		config: cfg, c: c, byName: map[uint32]*tenant{}, members: make([]*tenant, len(c.StringEnds)),
		budgets: map[*entitlement]*budget{}, whole: map[uint32]amounts{},
		gpu: slices.IndexFunc(c.Gres.Kind, func(name uint32) bool { return c.String(name) == cfg.gres }),
	}
	for n := range uint32(c.Nodes.Len()) {
		size := t.nodeSize(n)
		t.capacity.add(&size, 1)
	}
	for row, u := 1, &c.Usage; row < u.Len(); row++ {
		if c.String(u.User[row]) == "" {
			t.addAccount(u.Account[row], t.account(u.Account[u.Parent[row]]), u.Shares[row])
		} else {
			t.addUser(u.User[row], u.Account[row], u.Shares[row])
		}
	}
	t.countShards()
	t.chargeRunning()
	return t
}

// chargeRunning sums the running jobs by user, and then walks up the tree once for each user.
func (t *tree) chargeRunning() {
	running := &t.c.Running
	for row, ending := range running.Ending {
		if ending == 0 {
			t.addHeld(&t.user(running.User[row], running.Account[row]).used, uint32(row))
		}
	}
	for _, user := range t.members {
		for ; user != nil; user = user.other {
			used := user.used
			user.used = amounts{}
			user.charge(&used, 1)
		}
	}
}

func (t *tree) account(name uint32) *tenant {
	if known := t.byName[name]; known != nil {
		return known
	}
	if t.c.String(name) == "" {
		return &t.root
	}
	return t.addAccount(name, &t.root, 1)
}

func (t *tree) addAccount(name uint32, parent *tenant, shares uint32) *tenant {
	t.byName[name] = t.newTenant(parent, t.accounts[t.c.String(name)], shares)
	return t.byName[name]
}

func (t *tree) user(name, account uint32) *tenant {
	for known := t.members[name]; known != nil; known = known.other {
		if known.account == account {
			return known
		}
	}
	return t.addUser(name, account, 1)
}

func (t *tree) addUser(name, account, shares uint32) *tenant {
	own := t.users[t.c.String(name)]
	user := t.newTenant(t.account(account), own, shares)
	user.account, user.other, t.members[name] = account, t.members[name], user
	switch {
	case !t.byUser:
	case user.other != nil:
		user.parent = user.other.parent
	default: // one tenant below the root joins all the user's accounts
		user.parent = t.newTenant(&t.root, own, 1)
	}
	return user
}

func (t *tree) newTenant(parent *tenant, e *entitlement, shares uint32) *tenant {
	made := &tenant{parent: parent, weight: float64(max(shares, 1)), budgets: parent.budgets, quota: parent.quota}
	if e == nil {
		return made
	}
	if t.budgets[e] == nil {
		t.budgets[e] = &budget{entitlement: e}
	}
	made.weight, made.budgets = cmp.Or(e.weight, made.weight), append([]*budget{t.budgets[e]}, parent.budgets...)
	if e.hasQuota {
		made.quota = t.budgets[e]
	}
	return made
}

func (t *tree) ownerOf(job uint32) *tenant { return t.user(t.c.Jobs.User[job], t.c.Jobs.Account[job]) }
