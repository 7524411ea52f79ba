package gate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// The rules judge a job that would still run when a claimant ahead of it is to start as if that one were running. This
// is how backfill keeps room for a reserved job under a limit of the specification. Three kinds of job have a claim:
//
//   - A job with a backfill reservation.
//   - The first job for its nodes, if a temporary exclusion keeps the policy from reserving the best ones. The stage makes
//     the reservation instead, and keeps later jobs off its nodes, since a rule need not be symmetric.
//   - The first job that a rule defers for some reason, unless that is its owner's quota, under which later jobs may
//     overtake as they do under a limit of the specification. It keeps no nodes.

// maxClaims bounds the claims of a pass, and the searches for their times.
const maxClaims = 8

type claimKind uint8

const (
	byPolicy claimKind = iota
	forExclusion
	forDeferral
)

type claim struct {
	eligible.Claim
	kind       claimKind
	keepsNodes bool // it stays so until the job starts, or a later job could bring the exclusion back
}

// claimer finds the claims of one pass, in queue order.
type claimer struct {
	*selection
	jobs       []*eligible.Candidate
	components map[*eligible.Candidate][]*eligible.Candidate // of the heterogeneous ones
	temporary  temporaries
	last       []claim // of the pass before

	claims   []claim
	reserved map[place]*core.ExpectedStart // by the last pass
	led      inventory.Set                 // the nodes that some waiting job may use
	isLed    map[uint32]bool               // by node set: it has no others
	taken    inventory.Set                 // the nodes of the claims
	reasons  map[string]bool               // of the deferrals that were examined
	searches int
}

// claim returns the claims among some jobs, and restricts the jobs behind them.
func (x *selection) claim(ctx context.Context, jobs []*eligible.Candidate, temporary temporaries, last []claim) []claim {
	q := x.queue
	k := &claimer{
		selection: x, jobs: jobs, temporary: temporary, last: last, reserved: map[place]*core.ExpectedStart{},
		led: q.Nodes.NewSet(), isLed: map[uint32]bool{}, taken: q.Nodes.NewSet(), reasons: map[string]bool{},
	}
	for _, components := range x.heterogeneousJobs(jobs) {
		for _, c := range components {
			lazymap.Set(&k.components, c, x.mostRestrictedFirst(components))
		}
	}
	for i, start := range slices.Backward(q.Backfill.Starts) { // of an array only the first
		k.reserved[place{job: start.Job, partition: start.Partition}] = &q.Backfill.Starts[i]
	}
	unbound := 0 // the first job that the claims ahead of it do not restrict yet
	for i := 0; i < len(jobs) && len(k.claims) < maxClaims; i++ {
		if found := k.claimsOf(ctx, jobs[i]); len(found) > 0 {
			k.bind(ctx, jobs[unbound:i])
			k.add(found)
			unbound = i + 1
		}
	}
	k.bind(ctx, jobs[unbound:])
	k.keepNodes()
	return k.claims
}

// claimsOf returns the claim of a job, those of all components of a heterogeneous one, or none.
func (k *claimer) claimsOf(ctx context.Context, c *eligible.Candidate) []claim {
	isTemporary := k.temporary[c] != nil
	if isTemporary && k.hindered[c].isDeferred {
		return k.claimForDeferral(ctx, c)
	}
	hasClaim := slices.ContainsFunc(k.claims, func(known claim) bool { return known.Job == c.ID && known.Partition == c.OtherPartition() })
	if hasClaim || (!isTemporary && k.deferred.has(c)) {
		return nil
	}
	if k.leads(c) {
		if found := k.claimForExclusion(ctx, c); found != nil {
			return found
		}
	}
	reserved := k.reserved[place{job: c.ID, partition: c.OtherPartition()}]
	if reserved == nil || !k.queue.Honours(c, reserved) {
		return nil
	}
	k.bind(ctx, []*eligible.Candidate{c})
	if k.deferred.has(c) {
		return nil
	}
	hasKeptNodes := slices.ContainsFunc(k.last, func(known claim) bool { return known.Job == c.ID && known.keepsNodes })
	return []claim{{Claim: eligible.Claim{ExpectedStart: *reserved, Rank: c.Rank()}, kind: byPolicy, keepsNodes: isTemporary || hasKeptNodes}}
}

// leads reports whether a job is the first that waits for any of its nodes, and notes that it waits.
func (k *claimer) leads(c *eligible.Candidate) bool {
	unhindered := c
	if k.temporary[c] != nil {
		unhindered = k.temporary[c]
	}
	if len(k.temporary) == 0 || k.isLed[unhindered.Set] || k.queue.IsPreempting(c.ID) || k.startOf(k.componentsOf(c)) == 0 {
		return false
	}
	isFirst := !k.led.Contains(k.nodesOf(unhindered))
	k.isLed[unhindered.Set] = !isFirst
	if k.queue.AvailableAt(unhindered) != inventory.Never { // otherwise, as in backfill, the next job leads too
		k.led.Add(k.nodesOf(unhindered))
	}
	return isFirst
}

// claimForExclusion reserves nodes for a job, and withdraws it from the policy, unless that can do as well.
func (k *claimer) claimForExclusion(ctx context.Context, c *eligible.Candidate) (found []claim) {
	components := k.componentsOf(c)
	excluded := slices.IndexFunc(components, func(c *eligible.Candidate) bool { return k.hasTemporaryExclusion(c, k.temporary) })
	if excluded < 0 || k.searches >= maxClaims {
		return nil
	}
	k.searches++
	var at int64
	taken := slices.Clone(k.taken)
	for _, component := range components {
		first := k.findOpening(ctx, component, taken)
		if first.job == nil {
			return nil
		}
		at = max(at, first.at)
		found = append(found, k.newClaim(first.job, forExclusion))
		k.queue.Nodes.InsertNames(taken, found[len(found)-1].Nodes)
	}
	if at >= k.startOf(components) && !slices.ContainsFunc(components, k.deferred.has) {
		return nil
	}
	for i, component := range components {
		found[i].At = k.timeOf(at)
		k.postpone(component, k.hindered[components[excluded]].exclusion, time.Time{})
	}
	return found
}

// claimForDeferral lets a deferred job count as running, unless it has exceeded its owner's quota.
func (k *claimer) claimForDeferral(ctx context.Context, c *eligible.Candidate) []claim {
	reason := k.deferred[c].Reason
	if k.reasons[reason] || len(k.reasons) >= maxClaims {
		return nil
	}
	k.reasons[reason] = true
	if k.exceedsQuota(ctx, c) {
		return nil
	}
	first := k.findOpening(ctx, c, k.queue.Nodes.NewSet())
	if first.job == nil {
		return nil
	}
	found := k.newClaim(first.job, forDeferral)
	found.At = k.timeOf(first.at)
	return []claim{found}
}

// exceedsQuota reports whether the jobs of its user and its account suffice to defer a job, and would not defer the same
// job of another owner.
func (k *claimer) exceedsQuota(ctx context.Context, c *eligible.Candidate) bool {
	passes := func(o *outlook) bool { return len(k.passing(ctx, o, []*eligible.Candidate{c})) > 0 }
	byOwner := newOutlook(k.queue, func(job *core.Job) bool {
		sharesAccount := c.Spec.Account != "" && job.Spec.Account == c.Spec.Account
		return job.Spec.User != c.Spec.User && !sharesAccount
	})
	if passes(byOwner) {
		return false
	}
	// A rule may also refuse every owner whom it does not know.
	return passes(byOwner.forStrangers()) || !passes(k.outlookAt(inventory.Never).forStrangers())
}

func (k *claimer) findOpening(ctx context.Context, c *eligible.Candidate, taken inventory.Set) opening {
	return k.findOpenings(ctx, []*eligible.Candidate{c}, taken)[c]
}

// componentsOf returns the candidates that start together with one, or nil if some of them are not eligible.
func (k *claimer) componentsOf(c *eligible.Candidate) []*eligible.Candidate {
	if c.Job.HetLeader() == 0 {
		return []*eligible.Candidate{c}
	}
	return k.components[c]
}

// newClaim returns one without a time, on the nodes of a job's set that have room first.
func (k *claimer) newClaim(c *eligible.Candidate, kind claimKind) claim {
	start := core.ExpectedStart{Job: c.ID, Partition: c.OtherPartition(), Nodes: k.queue.EarliestNodes(c)}
	return claim{Claim: eligible.Claim{ExpectedStart: start, Rank: c.Rank()}, kind: kind, keepsNodes: kind == forExclusion}
}

// timeOf returns the ExpectedStart.At of an opening.
func (k *claimer) timeOf(at int64) time.Time {
	if at == inventory.Never {
		return time.Time{}
	}
	return time.UnixMilli(max(at, k.queue.Now.UnixMilli())).UTC()
}

func (k *claimer) add(found []claim) {
	k.claims = append(k.claims, found...)
	for _, c := range found {
		if c.kind != forDeferral && !c.At.IsZero() {
			k.queue.Nodes.InsertNames(k.taken, c.Nodes)
		}
	}
}

// bind restricts those of some jobs that the claims so far concern.
func (k *claimer) bind(ctx context.Context, jobs []*eligible.Candidate) {
	if len(k.claims) == 0 {
		return
	}
	var bound []*eligible.Candidate
	shortened := map[*eligible.Candidate]*eligible.Candidate{} // by the copy with its full time limit, which is judged
	for _, c := range jobs {
		switch {
		case k.deferred.has(c):
		case isBound(k.queue, c, k.claims):
			bound = append(bound, c)
		case c.Job.Spec.On().MinTime > 0:
			if full := withTimeLimit(k.queue, c, 0); isBound(k.queue, full, k.claims) {
				bound = append(bound, full)
				shortened[full] = c
			}
		}
	}
	supposed := k.suppose(withClaims(k.queue, k.claims))
	supposed.Gates = slices.DeleteFunc(supposed.Gates, func(g Gate) bool { return !g.dependsOnRunningJobs() })
	supposed.applyRules(ctx, bound)
	for full, c := range shortened {
		if supposed.deferred.has(full) {
			c.EndsBy = k.firstClaimTime()
			delete(supposed.deferred, full)
		}
	}
	for c, d := range supposed.deferred {
		d.IsBehindClaim = true
		k.deferred[c] = d
	}
	k.restricts = k.restricts || supposed.restricts
}

// firstClaimTime returns the earliest time of the claims so far, in Unix milliseconds.
func (k *claimer) firstClaimTime() int64 {
	at := int64(inventory.Never)
	for _, c := range k.claims {
		if !c.At.IsZero() {
			at = min(at, c.At.UnixMilli())
		}
	}
	return at
}

// withTimeLimit returns a copy of a candidate with the time limit of a start. That is 0 for the job's full one.
func withTimeLimit(q *eligible.Queue, c *eligible.Candidate, limit time.Duration) *eligible.Candidate {
	longer, request := *c, *c.Request
	request.TimeLimit = eligible.Seconds(cmp.Or(limit, q.InPartition(c.Job.Spec, c.Spec.Partition).LimitAt(q.Now)))
	longer.Request = &request
	return &longer
}

// isBound reports whether a job that starts now may still run at the time of one of some claims. A job's own claims do not
// bind it, and none binds a job whose victims are already exiting.
func isBound(q *eligible.Queue, c *eligible.Candidate, claims []claim) bool {
	isOwn := func(k claim) bool {
		return k.Job == c.ID || (c.Job.HetLeader() != 0 && c.Job.HetLeader() == q.Source.Job(k.Job).HetLeader())
	}
	isOutlasted := func(k claim) bool { return q.Outlasts(c, &k.Claim) }
	return slices.ContainsFunc(claims, isOutlasted) && !slices.ContainsFunc(claims, isOwn) && !q.IsPreempting(c.ID)
}

// withClaims returns the present cluster with the claimants. A job that has claims in several partitions counts once.
func withClaims(q *eligible.Queue, claims []claim) *outlook {
	var starts []core.Start
	for _, c := range claims {
		if !slices.ContainsFunc(starts, func(s core.Start) bool { return s.Job == c.Job }) {
			starts = append(starts, startOfExpected(c.ExpectedStart))
		}
	}
	return newOutlook(q, func(*core.Job) bool { return false }).with(starts...)
}

// keepNodes keeps the later jobs off the nodes of the claims that say so.
func (k *claimer) keepNodes() {
	var kept []eligible.Claim
	for _, c := range k.claims {
		if c.keepsNodes {
			kept = append(kept, c.Claim)
		}
		if c.kind == forExclusion {
			k.queue.Carried = append(k.queue.Carried, c.Claim)
		}
	}
	if len(kept) > 0 {
		k.restricts = true
		k.queue.Enforce(kept, slices.DeleteFunc(slices.Clone(k.jobs), k.deferred.has))
	}
}
