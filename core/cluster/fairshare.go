package cluster

import (
	"cmp"
	"iter"
	"math"
	"slices"
)

// Fair share is Slurm's Fair Tree. Siblings are compared by how far what they have used is
// below their shares; the best account comes first with all who are in it, best user first, then
// the next. A user's factor is the place in this order, so that no account can lose to another by
// what one of its users did. Who stands equally well has one place, and accounts that do count as
// one.
//
// The bills are exact. What is made of them here only orders jobs and is nowhere replicated, so it
// may use floating point.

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

// fairTree is everybody who has shares, ranked.
type fairTree struct {
	root     *sharer
	accounts map[string]*sharer
	users    map[Payer]*sharer
	left     uint32 // ranks to give
}

// sharer is an account or a user in one.
type sharer struct {
	payer  Payer
	shares uint32 // 0: its parent's
	cost   uint64
	below  []*sharer // of an account

	part, used float64 // of its parent's shares, and of what all below that have used
	level      float64 // the one through the other

	rank uint32 // of an account: of the best who could be in it
}

func (s *sharer) isUser() bool { return s.payer.User != "" }

func sharesOf(shares uint32, ofParent bool) uint32 {
	if ofParent {
		return 0
	}
	return max(shares, 1)
}

// competitors returns an account's children. Those of a sub-account with its parent's shares stand in for it.
func (s *sharer) competitors() (all []*sharer) {
	for _, child := range s.below {
		if child.shares == 0 && !child.isUser() {
			all = append(all, child.competitors()...)
		} else {
			all = append(all, child)
		}
	}
	return all
}

// newFairTree ranks all members of accounts, and whoever else has a bill.
func (r *Rules) newFairTree(bills iter.Seq2[Payer, uint64]) *fairTree {
	t := &fairTree{root: &sharer{shares: 1, part: 1, used: 1}, accounts: make(map[string]*sharer, len(r.accounts)), users: map[Payer]*sharer{}}
	t.accounts[""] = t.root
	for i := range r.spec.Accounts {
		a := &r.spec.Accounts[i]
		t.accounts[a.Name] = &sharer{payer: Payer{Account: a.Name}, shares: sharesOf(a.Shares, a.ParentShares)}
	}
	for i := range r.spec.Accounts {
		parent := t.accounts[r.spec.Accounts[i].Parent]
		parent.below = append(parent.below, t.accounts[r.spec.Accounts[i].Name])
	}
	for i := range r.spec.Users {
		u := &r.spec.Users[i]
		for j := range u.Accounts {
			if m := &u.Accounts[j]; m.Partition == "" || t.users[Payer{m.Account, u.Name}] == nil {
				t.user(Payer{m.Account, u.Name}).shares = sharesOf(m.Shares, m.ParentShares)
			}
		}
	}
	for payer, cost := range bills {
		if t.accounts[payer.Account] == nil {
			continue // gone from the specification
		}
		if payer.User != "" { // otherwise it is imported usage of the account itself
			t.user(payer).cost = cost
		}
		for name := payer.Account; name != ""; name = r.accounts[name].Parent {
			t.accounts[name].cost = plus(t.accounts[name].cost, cost)
		}
		t.root.cost = plus(t.root.cost, cost)
	}
	t.left = uint32(len(t.users))
	t.root.rank = t.left
	weighLevel(t.root)
	t.order(t.root.competitors(), 0)
	return t
}

func (t *fairTree) user(payer Payer) *sharer {
	u := t.users[payer]
	if u == nil {
		u = &sharer{payer: payer, shares: 1}
		t.users[payer] = u
		t.accounts[payer.Account].below = append(t.accounts[payer.Account].below, u)
	}
	return u
}

// weighLevel finds the level of all who are below an account.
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
			below = append(below, s.competitors()...)
		}
		t.order(below, rank)
		siblings, tied = siblings[n:], 0
	}
}

// rankOf returns a payer's place from the end, also of one who never paid for anything, and
// how many places there are.
func (t *fairTree) rankOf(payer Payer) (rank, of uint32) {
	of = max(uint32(len(t.users)), 1)
	if u := t.users[payer]; u != nil {
		return u.rank, of
	}
	if a := t.accounts[payer.Account]; a != nil {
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
			f.Factor = float64(s.rank) / float64(len(t.users))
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
