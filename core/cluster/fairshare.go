package cluster

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Fair share is Slurm's Fair Tree. Siblings are ordered by how far their usage is below their shares. The best account
// comes first with all its users, the best user first, and then the next account. A user's factor is the position in
// this order, so one user's usage cannot put an account behind a worse one. Users with equal levels share a position,
// and accounts with equal levels are merged.
//
// Usage is exact. The values derived from it here only order jobs and are not replicated, so they may use floating
// point.

// FairShare is how an account, or a user in one, stands.
type FairShare struct {
	Payer           // User empty: the account as a whole; both: the root
	Depth    uint32 // below the root
	Shares   uint32
	Part     float64 // of what its parent has
	Cost     uint64  // thousandths of billed seconds
	PartUsed float64 // of the cost of all below its parent
	Factor   float64 // of a user: from 0 to 1

	Imported, Waived uint64 // of the payer's own Bill; only a client's Shares sets them
}

// fairTree ranks all associations that have shares.
type fairTree struct {
	layout  *fairLayout
	root    *sharer
	sharers []sharer          // as in layout
	others  map[Payer]*sharer // users with usage and no membership
	users   uint32            // how many there are
	left    uint32            // ranks to give
}

// fairLayout is the part of the tree that depends only on the specification. The scheduler ranks in every cycle.
type fairLayout struct {
	members  []fairMember  // the root comes first
	position map[Payer]int // in members
	byPayer  []int         // the positions in the order of a view's bills
	users    uint32
}

type fairMember struct {
	payer    Payer
	shares   uint32
	parent   int
	children int
}

// sharer is an account or a user in one.
type sharer struct {
	payer  Payer
	shares uint32 // 0: its parent's
	cost   uint64
	above  *sharer
	below  []*sharer // of an account

	part, used float64 // of its parent's shares, and of what all below that have used
	level      float64 // the one through the other

	rank uint32 // of an account: the best rank that a user in it could have
}

func (s *sharer) isUser() bool { return s.payer.User != "" }

func (s *sharer) isTransparent() bool { return s.shares == 0 && !s.isUser() }

func sharesOf(shares uint32, ofParent bool) uint32 {
	if ofParent {
		return 0
	}
	return max(shares, 1)
}

// competitors returns an account's children. Those of a sub-account with its parent's shares stand in for it.
// The result may be below itself.
func (s *sharer) competitors() (all []*sharer) {
	if !slices.ContainsFunc(s.below, (*sharer).isTransparent) {
		return s.below
	}
	for _, child := range s.below {
		if child.isTransparent() {
			all = append(all, child.competitors()...)
		} else {
			all = append(all, child)
		}
	}
	return all
}

func newFairLayout(spec *core.ClusterSpec) *fairLayout {
	l := &fairLayout{members: []fairMember{{shares: 1}}, position: map[Payer]int{{}: 0}}
	for i := range spec.Accounts {
		a := &spec.Accounts[i]
		l.member(Payer{Account: a.Name}).shares = sharesOf(a.Shares, a.ParentShares)
	}
	for i := range spec.Accounts {
		l.member(Payer{Account: spec.Accounts[i].Name}).parent = l.position[Payer{Account: spec.Accounts[i].Parent}]
	}
	for i := range spec.Users {
		for j := range spec.Users[i].Accounts {
			m := &spec.Users[i].Accounts[j]
			payer := Payer{Account: m.Account, User: spec.Users[i].Name}
			if _, known := l.position[payer]; m.Partition == "" || !known {
				user := l.member(payer)
				user.shares, user.parent = sharesOf(m.Shares, m.ParentShares), l.position[Payer{Account: m.Account}]
			}
		}
	}
	for _, m := range l.members[1:] {
		l.members[m.parent].children++
	}
	l.byPayer = slices.SortedFunc(maps.Values(l.position), func(a, b int) int { return l.members[a].payer.Compare(l.members[b].payer) })
	l.users = uint32(len(l.members) - 1 - len(spec.Accounts))
	return l
}

// member returns a payer's entry, and adds it if it is new. It is valid until the next call.
func (l *fairLayout) member(payer Payer) *fairMember {
	position, known := l.position[payer]
	if !known {
		position = len(l.members)
		l.position[payer], l.members = position, append(l.members, fairMember{payer: payer})
	}
	return &l.members[position]
}

// newTree returns the tree without costs and ranks.
func (l *fairLayout) newTree() *fairTree {
	t := &fairTree{layout: l, sharers: make([]sharer, len(l.members)), others: map[Payer]*sharer{}, users: l.users}
	children := make([]*sharer, len(l.members))
	for i := range l.members {
		m, s := &l.members[i], &t.sharers[i]
		s.payer, s.shares = m.payer, m.shares
		s.below, children = children[:0:m.children], children[m.children:]
	}
	for i := 1; i < len(l.members); i++ {
		t.sharers[l.members[i].parent].adopt(&t.sharers[i])
	}
	t.root = &t.sharers[0]
	t.root.part, t.root.used = 1, 1
	return t
}

func (s *sharer) adopt(child *sharer) { s.below, child.above = append(s.below, child), s }

// newFairTree ranks all members of accounts, and every other user with usage.
func (r *Rules) newFairTree(bills iter.Seq2[Payer, uint64]) *fairTree {
	t := r.fairLayout().newTree()
	ahead := t.layout.byPayer
	for payer, cost := range bills { // one without a user is imported usage of the account itself
		s := t.findAhead(payer, &ahead)
		if s == nil {
			s = t.addUser(payer)
		}
		for ; s != nil; s = s.above {
			s.cost = plus(s.cost, cost)
		}
	}
	t.left = t.users
	t.root.rank = t.left
	weighLevel(t.root)
	t.order(t.root.competitors(), 0)
	return t
}

// lookAhead is how many members without usage findAhead passes before it searches.
const lookAhead = 4

// findAhead is find for payers that mostly come in order. ahead has the positions that may come next.
func (t *fairTree) findAhead(payer Payer, ahead *[]int) *sharer {
	for i, position := range (*ahead)[:min(len(*ahead), lookAhead)] {
		if t.sharers[position].payer == payer {
			*ahead = (*ahead)[i+1:]
			return &t.sharers[position]
		}
	}
	s := t.find(payer)
	for len(*ahead) > 0 && t.sharers[(*ahead)[0]].payer.Compare(payer) <= 0 {
		*ahead = (*ahead)[1:]
	}
	return s
}

func (t *fairTree) find(payer Payer) *sharer {
	if position, known := t.layout.position[payer]; known {
		return &t.sharers[position]
	}
	return t.others[payer]
}

// addUser adds a payer without a membership. It returns nil if the account is gone from the specification.
func (t *fairTree) addUser(payer Payer) *sharer {
	account := t.find(Payer{Account: payer.Account})
	if account == nil {
		return nil
	}
	user := &sharer{payer: payer, shares: 1}
	account.adopt(user)
	t.others[payer] = user
	t.users++
	return user
}

// weighLevel computes the level of all descendants of an account.
func weighLevel(account *sharer) {
	var all float64
	competitors := account.competitors()
	for _, s := range competitors {
		all += float64(s.shares)
	}
	for _, s := range competitors {
		s.part, s.level = float64(s.shares)/max(all, 1), math.Inf(1)
		if s.cost > 0 {
			s.used = float64(s.cost) / float64(account.cost)
		}
		if s.cost > 0 && s.shares > 0 {
			s.level = s.part / s.used
		}
		weighLevel(s)
	}
}

// order gives ranks to siblings and all below them. The first share the rank tied, if it is
// not 0.
func (t *fairTree) order(siblings []*sharer, tied uint32) {
	slices.SortStableFunc(siblings, func(a, b *sharer) int { return cmp.Compare(b.level, a.level) })
	for len(siblings) > 0 {
		rank := cmp.Or(tied, t.left)
		var below []*sharer
		n := 0
		for ; n < len(siblings) && siblings[n].level == siblings[0].level; n++ {
			s := siblings[n]
			s.rank = rank
			if s.isUser() {
				t.left--
			}
			if below == nil {
				below = slices.Clip(s.competitors())
			} else {
				below = append(below, s.competitors()...)
			}
		}
		t.order(below, rank)
		siblings, tied = siblings[n:], 0
	}
}

// rankOf returns a payer's position from the end, also without any usage, and the number of positions.
func (t *fairTree) rankOf(payer Payer) (rank, of uint32) {
	of = max(t.users, 1)
	if u := t.find(payer); u != nil && u.isUser() {
		return u.rank, of
	}
	if a := t.find(Payer{Account: payer.Account}); a != nil {
		return max(a.rank, 1), of
	}
	return of, of
}

// FairShares returns how all accounts and users stand, each account before what is in it, by
// name. Bills are the costs as of now.
func (r *Rules) FairShares(bills iter.Seq2[Payer, uint64]) []FairShare {
	t := r.newFairTree(bills)
	var all []FairShare
	var walk func(s *sharer, depth uint32)
	walk = func(s *sharer, depth uint32) {
		f := FairShare{Payer: s.payer, Depth: depth, Shares: s.shares, Part: s.part, Cost: s.cost, PartUsed: s.used}
		if s.isUser() {
			f.Factor = float64(s.rank) / float64(t.users)
		}
		all = append(all, f)
		slices.SortFunc(s.below, usersFirst)
		for _, b := range s.below {
			walk(b, depth+1)
		}
	}
	walk(t.root, 0)
	return all
}

func usersFirst(a, b *sharer) int {
	switch {
	case a.isUser() && !b.isUser():
		return -1
	case b.isUser() && !a.isUser():
		return 1
	}
	return a.payer.Compare(b.payer)
}
