package eligible

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxClaims bounds the claims that one cycle enforces, so that a set of them fits in a word.
const maxClaims = 64

// keepPriority ranks the claim of a requeued job on its earlier nodes before every job of its tier.
const keepPriority = math.MaxUint32

// Claim is a backfill reservation that the cycle's policy cannot see: that of another policy, or of a job that is
// waiting for licenses. Jobs that rank behind the claimant and may still run at its start time are kept off its nodes.
type Claim struct {
	core.ExpectedStart
	Rank Rank
}

// Rank is a job's position in the queue.
type Rank struct {
	Tier, Priority uint32
	ID             core.JobID
}

// Rank returns the candidate's position in the queue.
func (c *Candidate) Rank() Rank { return Rank{Tier: c.Tier, Priority: c.Priority, ID: c.ID} }

// InQueueOrder compares candidates by their rank.
func InQueueOrder(a, b *Candidate) int {
	return cmp.Or(a.Rank().compare(b.Rank()), cmp.Compare(a.Alternative, b.Alternative))
}

// Precedes reports whether r is ahead of another rank.
func (r Rank) Precedes(other Rank) bool { return r.compare(other) < 0 }

func (r Rank) compare(other Rank) int {
	return cmp.Or(cmp.Compare(other.Tier, r.Tier), cmp.Compare(other.Priority, r.Priority), cmp.Compare(r.ID, other.ID))
}

// outlasts reports whether a job that starts now may still run at a time in Unix milliseconds.
func (s *Scope) outlasts(timeLimit uint32, at int64) bool {
	return timeLimit == abi.NoLimit || s.Now.UnixMilli()+int64(timeLimit)*1000 > at
}

func (c *Claim) at() int64 {
	if c.At.IsZero() {
		return math.MaxInt64
	}
	return c.At.UnixMilli()
}

// claims holds the claims of one cycle, and the node sets that they leave.
type claims struct {
	list []Claim
	sets map[[2]uint64]uint32 // by node set and claims, one bit each
}

func newClaims(lists ...[]Claim) claims {
	list := slices.Concat(lists...)
	if len(list) == 0 {
		return claims{}
	}
	slices.SortStableFunc(list, func(a, b Claim) int { return a.Rank.compare(b.Rank) })
	return claims{list: list[:min(len(list), maxClaims)], sets: map[[2]uint64]uint32{}}
}

// avoid removes from a candidate's set the nodes on which it could delay a claim.
func (cs *claims) avoid(a *Assessor, c *Candidate) {
	var binding, kept, own uint64
	for i := range cs.list {
		claim := &cs.list[i]
		if claim.Rank.Priority == keepPriority {
			kept |= 1 << i
		}
		if claim.Job == c.ID {
			own |= 1 << i
		} else if claim.Rank.compare(c.Rank()) < 0 && a.outlasts(c.TimeLimit, claim.at()) {
			binding |= 1 << i
		}
	}
	if binding == 0 {
		return
	}
	if own&kept != 0 { // jobs that shared a node all keep it, and must not keep it from each other
		claimed := cs.nodesOf(a, binding&^kept)
		claimed.AddExcept(cs.nodesOf(a, binding&kept), cs.nodesOf(a, own&kept))
		c.Restrict(a.without(c.Set, claimed))
		return
	}
	key := [2]uint64{uint64(c.Set), binding}
	set, known := cs.sets[key]
	if !known {
		set = a.without(c.Set, cs.nodesOf(a, binding))
		cs.sets[key] = set
	}
	c.Restrict(set)
}

func (cs *claims) nodesOf(a *Assessor, binding uint64) inventory.Set {
	claimed := a.Nodes.NewSet()
	for i := range (inventory.Set{binding}).All() {
		a.Nodes.InsertNames(claimed, cs.list[i].Nodes)
	}
	return claimed
}

// without returns the number of a node set less the claimed nodes.
func (a *Assessor) without(set uint32, claimed inventory.Set) uint32 {
	if !claimed.Overlaps(a.Match.Sets.Nodes(set)) {
		return set
	}
	left := a.Nodes.NewSet()
	left.AddExcept(a.Match.Sets.Nodes(set), claimed)
	return a.Match.Sets.AddRows(slices.Collect(left.All()))
}

// Outlasts reports whether a job that starts now may still run at the time of a claim.
func (q *Queue) Outlasts(c *Candidate, claim *Claim) bool { return q.outlasts(c.TimeLimit, claim.at()) }

// Enforce keeps candidates off the nodes of further claims, except those whose victims are exiting.
func (q *Queue) Enforce(more []Claim, jobs []*Candidate) {
	added := newClaims(more)
	q.claims = newClaims(q.claims.list, more)
	for _, c := range jobs {
		if !q.IsPreempting(c.ID) {
			added.avoid(&q.Assessor, c)
		}
	}
}

// LatestEnd returns the time of the first claim that a job on some nodes would delay by running longer than its candidate
// says, or the zero time.
func (q *Queue) LatestEnd(c *Candidate, nodes []string) time.Time {
	at := min(cmp.Or(c.EndsBy, inventory.Never), q.licenses.latestEnd(&q.Scope, c), q.parts.latestEnd(&q.Assessor, c, nodes))
	for _, claim := range q.claims.list {
		hasNode := slices.ContainsFunc(claim.Nodes, func(name string) bool { return slices.Contains(nodes, name) })
		if hasNode && claim.Job != c.ID && claim.Rank.Precedes(c.Rank()) {
			at = min(at, claim.at())
		}
	}
	if at == inventory.Never {
		return time.Time{}
	}
	return time.UnixMilli(at).UTC()
}

// keepNodes claims the nodes of a job's last attempt, for as long as its recovery says.
func (q *Queue) keepNodes(job *core.Job, rank Rank) {
	recovery := job.Paused().Recovery
	if nodes, err := core.ExpandHosts(recovery.Nodes); err == nil && recovery.Until.After(q.Now) {
		q.Kept = append(q.Kept, Claim{ExpectedStart: core.ExpectedStart{Job: job.ID, At: q.Now, Nodes: nodes}, Rank: rank})
		q.WakeAt(recovery.Until)
	}
}
