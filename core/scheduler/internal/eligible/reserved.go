package eligible

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// A policy knows nothing of reserved parts of nodes. It is offered such a node only while one start of the job fits in
// the job's part, and package validate drops the starts beyond that. The first job that a full part keeps waiting claims it.

// Holdings returns what running jobs have of partly reserved nodes and of licenses. Do not change it.
func (a *Assessor) Holdings() cluster.Holdings {
	if a.holdings == nil {
		a.holdings = a.Limits.Rules.HoldingsOf(a.Source.Holders())
	}
	return a.holdings
}

// assessVariant is assessRequest in a magnetic reservation that has room now, or else outside.
func (a *Assessor) assessVariant(submitted, variant *core.JobSpec) (Request, cluster.Verdict) {
	r, reason := a.assessRequest(submitted, variant)
	if !a.Limits.Rules.Attracts(variant) {
		return r, reason
	}
	a.volatile, a.Timed = true, true
	for inside := range a.Limits.Rules.Attracted(variant, a.Now) {
		if there, _ := a.assessRequest(submitted, inside); there.Allowed > 0 {
			if a.availableAt(&there) == 0 {
				return there, cluster.Verdict{}
			}
			if r.Allowed == 0 {
				r, reason = there, cluster.Verdict{}
			}
		}
	}
	return r, reason
}

// dividedNodes returns the nodes of a shape of which a reservation holds a part.
func (a *Assessor) dividedNodes(s match.Shape) (divided inventory.Set, found bool) {
	ground := a.Match.Ground(s.Region)
	if !ground.Partial() {
		return nil, false
	}
	divided = a.Nodes.NewSet()
	for row := range a.Match.Sets.Nodes(s.Set).All() {
		if a.Limits.Rules.Divides(ground, a.Nodes.List[row].Name) {
			divided.Insert(row)
			found = true
		}
	}
	return divided, found
}

// splitBesideParts keeps unequal shares off partly reserved nodes, where a policy would take all that is free. The job
// takes them on the other nodes if those have room now, or if even shares are not possible.
func (a *Assessor) splitBesideParts(even, s match.Shape) match.Shape {
	if s.Split == nil { // it may be impossible, and then has no set
		return s
	}
	divided, found := a.dividedNodes(s)
	if !found {
		return s
	}
	a.volatile = true
	s.Set, s.Size = a.without(s.Set, divided), s.Size-divided.Len()
	if a.Match.SplitFitsAt(s, 0) || (!even.Possible() && a.Match.SplitFitsAt(s, inventory.Never)) {
		s.Uneven = true
		if s.Size < s.Nodes {
			s.Nodes, s.Need = s.Size, s.Split.Spec.Charged(s.Split.Spec.PerNode(s.Size), s.Split.Threads)
		}
		return s
	}
	return even
}

// partClaim is a job that waits for room in parts of nodes: in those of its reservation, or in the unreserved ones.
type partClaim struct {
	rank  Rank
	nodes inventory.Set
	at    int64 // when they have room, in Unix milliseconds
}

// withinParts removes from a shape the nodes on which the job's part is full. If too few remain, it returns a claim.
func (a *Assessor) withinParts(s match.Shape) (match.Shape, *partClaim) {
	divided, found := a.dividedNodes(s)
	if !found {
		return s, nil
	}
	a.volatile = true
	type room struct {
		row int
		at  int64
	}
	var later []room
	full := a.Nodes.NewSet()
	for row := range divided.All() {
		if at := a.partFreeAt(s, a.Nodes.List[row]); at > 0 {
			later = append(later, room{row, at})
			full.Insert(row)
		}
	}
	s.Set, s.Size = a.without(s.Set, full), s.Size-full.Len()
	if s.Possible() {
		return s, nil
	}
	slices.SortStableFunc(later, func(x, y room) int { return cmp.Compare(x.at, y.at) })
	claim := &partClaim{nodes: divided, at: math.MaxInt64}
	if missing := int(s.Nodes - s.Size); missing <= len(later) {
		claim.at = later[missing-1].at
		for _, r := range later[missing:] {
			divided.Remove(r.row)
		}
	}
	return s, claim
}

// partFreeAt returns when a shape fits in its part of a node, as inventory.Table.AvailableAt does for the whole node.
func (a *Assessor) partFreeAt(s match.Shape, node *core.Node) (at int64) {
	end := func(h cluster.Holding) int64 {
		if h.End.IsZero() {
			return inventory.Never
		}
		return h.End.UnixMilli()
	}
	held := slices.Clone(a.Holdings()[node.Name])
	slices.SortStableFunc(held, func(x, y cluster.Holding) int { return cmp.Compare(end(x), end(y)) })
	for !a.Limits.Rules.Leaves(a.Match.Ground(s.Region), node, s.Need, held, a.Now) {
		if len(held) == 0 {
			return inventory.Never
		}
		at, held = end(held[0]), held[1:]
	}
	return at
}

// besideReservedLicenses refuses a request whose licenses are reserved for others.
func (a *Assessor) besideReservedLicenses(r *Request) cluster.Verdict {
	ground := a.Match.Ground(r.Region)
	if !ground.Partial() || r.Spec.On().Licenses == "" {
		return cluster.Verdict{}
	}
	a.volatile = true // also at a limit: a cached request would become eligible without this check
	if r.Allowed == 0 {
		return cluster.Verdict{}
	}
	return a.Limits.Rules.LeavesLicenses(ground, r.Spec, a.Holdings(), a.Now)
}

// componentsBesideReservedLicenses is besideReservedLicenses for the sum of a job's components.
func (q *Queue) componentsBesideReservedLicenses(job *core.Job, candidates map[core.JobID]*Candidate) cluster.Verdict {
	rules := q.Limits.Rules
	if !rules.ReservesParts() {
		return cluster.Verdict{}
	}
	held := q.Holdings().Clone()
	for id := range job.Components() {
		c := candidates[id]
		if reason := rules.LeavesLicenses(q.Match.Ground(c.Region), c.Spec, held, q.Now); refused(reason) {
			return reason
		}
		rules.Hold(held, &core.Job{Spec: c.Spec, StartedAt: q.Now})
	}
	return cluster.Verdict{}
}

// partClaims holds the first claim in each reservation, and under "" the first outside them.
type partClaims struct {
	first  map[string]partClaim
	takers []uint32 // the eligible records that parts bear on
	sets   map[claimedSet]uint32
}

type claimedSet struct {
	reservation string
	set         uint32
}

func (q *Queue) claimParts(r *Request, rank Rank) {
	name := r.Spec.On().Reservation
	if first, known := q.parts.first[name]; !known || rank.compare(first.rank) < 0 {
		if q.parts.first == nil {
			q.parts.first = map[string]partClaim{}
			q.parts.sets = map[claimedSet]uint32{}
		}
		q.parts.first[name] = partClaim{rank: rank, nodes: r.awaits.nodes, at: r.awaits.at}
	}
}

// removeDelaying removes the entries that a claim leaves too few nodes, so that no policy waits for them.
func (cs *partClaims) removeDelaying(q *Queue) {
	for _, record := range cs.takers {
		r, e := &q.records.list[record], q.Entries[record]
		if e.Kind == 0 || len(r.cohort.others) > 0 {
			continue
		}
		c := Candidate{Request: &r.cohort.request, ID: r.id, Priority: e.Priority}
		cs.avoid(&q.Assessor, &c)
		if q.Match.Sets.Nodes(c.Set).Len() < c.Nodes {
			q.Remove(record)
		}
	}
}

// avoid removes from a candidate's set the nodes on which it could delay the claim on its own part.
func (cs *partClaims) avoid(a *Assessor, c *Candidate) {
	key := claimedSet{reservation: c.Spec.On().Reservation, set: c.Set}
	if claim, known := cs.first[key.reservation]; !known || claim.rank.compare(c.Rank()) >= 0 || !a.outlasts(c.TimeLimit, claim.at) {
		return
	}
	if _, known := cs.sets[key]; !known {
		cs.sets[key] = a.without(c.Set, cs.first[key.reservation].nodes)
	}
	c.Restrict(cs.sets[key])
}

// latestEnd is Queue.LatestEnd for parts and blocks, in Unix milliseconds.
func (cs *partClaims) latestEnd(a *Assessor, c *Candidate, nodes []string) int64 {
	claim, known := cs.first[c.Spec.On().Reservation]
	isClaimed := func(name string) bool { return claim.nodes.Has(int(a.Nodes.Rows[name])) }
	if known && claim.rank.Precedes(c.Rank()) && slices.ContainsFunc(nodes, isClaimed) {
		return claim.at
	}
	return inventory.Never
}

// Bounds on the work of forecasts.
const (
	maxForecastTimes    = 64 // at which one request is tried
	maxForecastRequests = 200
	maxForecastJobs     = 10_000
)

// AfterReservations returns when each of the first jobs that reservations keep waiting could start, if it were alone.
func AfterReservations(scope Scope) (starts []core.ExpectedStart) {
	if !scope.Source.Rules().Reserves() {
		return nil
	}
	var a Assessor
	var alike cohorts
	a.begin(scope)
	a.resetCaches()
	known, jobs := map[*cohort]core.ExpectedStart{}, 0
	for job := range scope.Source.Pending() {
		if !waitsForReservation(job.Reason, job.Coded) || job.Startable() == 0 {
			continue
		}
		c := alike.of(job.Spec)
		start, seen := known[c]
		if !seen && len(known) < maxForecastRequests {
			start = a.afterReservations(job)
			known[c] = start
		}
		start.Job = job.ID
		if !start.At.IsZero() {
			starts = append(starts, start)
		}
		jobs++
		if jobs == maxForecastJobs {
			break
		}
	}
	return starts
}

func waitsForReservation(reason core.Reason, message core.Message) bool {
	if reason == core.ReasonLicenses {
		return message.Code() == "licenses_reserved"
	}
	return reason == core.ReasonNodesNotAvailable || reason == core.ReasonReservation
}

// afterReservations tries a job at the starts and ends of reservations, and when other jobs return its licenses.
func (a *Assessor) afterReservations(job *core.Job) core.ExpectedStart {
	defer func(now time.Time, held cluster.Holdings) { a.Now, a.holdings = now, held }(a.Now, a.Holdings())
	next := a.advanceTo(a.Now, job)
	for tries := 0; tries < maxForecastTimes && !next.IsZero(); tries++ {
		next = a.advanceTo(next, job)
		requests, _ := a.assess(job.Spec, a.variantsOf(job.Spec))
		if r := a.earliest(requests); r.Allowed > 0 {
			start := a.forecast(job.ID, &r)
			start.Partition = (&Candidate{Request: &r, Job: job}).OtherPartition()
			if !start.At.After(a.Now) {
				return start
			}
			next = start.At // running jobs delay it, perhaps into another reservation
		}
	}
	return core.ExpectedStart{}
}

// advanceTo sets the time of a forecast, and returns the next one to try. For a job with licenses, holdings end by then.
func (a *Assessor) advanceTo(now time.Time, job *core.Job) (next time.Time) {
	a.Now, next = now, a.Limits.Rules.NextReservationChange(now)
	licenses := job.Spec.On().Licenses.Items()
	if len(licenses) == 0 {
		return next
	}
	left := cluster.Holdings{}
	for node, holdings := range a.Holdings() {
		for _, h := range holdings {
			if !h.End.IsZero() && !h.End.After(now) {
				continue
			}
			left[node] = append(left[node], h)
			wanted := slices.ContainsFunc(licenses, func(l core.GresItem) bool { return h.Gres.Count(l.Name) > 0 })
			if wanted && !h.End.IsZero() && (next.IsZero() || h.End.Before(next)) {
				next = h.End
			}
		}
	}
	a.holdings = left
	return next
}
