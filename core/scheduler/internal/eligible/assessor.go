package eligible

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// Assessor decides on which nodes and how often a request may start. Apply would refuse any other start.
type Assessor struct {
	Scope
	Nodes  inventory.Table
	Match  match.Matcher
	Limits Limits

	// Timed reports that the passage of time alone may let an assessed job start.
	Timed bool

	volatile  bool // set while assessing: the result depends on the time or on running jobs
	variants  variants
	holdings  cluster.Holdings // nil until this cycle needs them
	available map[availableKey]int64
	grounds   map[time.Duration]cluster.Ground // by time limit, of the assessed requests that name no reservation

	hasSuspended bool
	obstacles    map[cluster.Level][]obstacle // of this cycle, by node row
}

// begin starts a cycle. If the nodes were rebuilt, the caller must reset the caches.
func (a *Assessor) begin(scope Scope) (sameRules, rebuilt bool) {
	sameRules = a.Limits.Rules == scope.Source.Rules() && slices.Equal(a.Partitions, scope.Partitions) &&
		!scope.Now.Before(a.Now) && a.Splits == scope.Splits && a.hasSuspended == hasSuspendedJobs(scope.Source)
	a.Scope, a.hasSuspended, a.obstacles = scope, hasSuspendedJobs(scope.Source), nil
	a.Timed = false
	a.available = map[availableKey]int64{}
	a.Limits.update(scope.Source, scope.Now)
	a.Match.NextCycle()
	a.holdings = nil
	if !sameRules {
		a.variants.rules++
	}
	return sameRules, a.Nodes.Update(scope.Source, scope.Hidden, scope.preemptors(), scope.Sharing, !sameRules)
}

func (a *Assessor) resetCaches() {
	a.Match.Reset(&a.Nodes, a.Limits.Rules)
	a.Limits.classes = cluster.Classes{Unbounded: true}
	a.Limits.stored.forget()
	a.grounds = map[time.Duration]cluster.Ground{}
}

// groundsChanged reports whether other advance reservations are now in the way of an assessed request.
func (a *Assessor) groundsChanged() bool {
	var spec core.JobSpec
	for limit, assessed := range a.grounds {
		spec.TimeLimit = limit
		if ground, _ := a.Limits.Rules.Ground(&spec, a.Now); ground != assessed {
			return true
		}
	}
	return false
}

// assessRequest assesses one variant of a submitted request. A Count of 0 comes with a reason or a reached limit.
func (a *Assessor) assessRequest(submitted, variant *core.JobSpec) (Request, cluster.Verdict) {
	located, region, reason := a.locate(variant)
	if refused(reason) {
		return Request{}, reason
	}
	shape := a.allowedShape(located, region)
	if shape.Possible() {
		r, reason := a.applyLimits(submitted, located, shape)
		return a.besideSuspended(r), reason
	}
	if located != variant { // a memory share fits wherever its CPUs do, so the reason leaves it out
		shape = a.allowedShape(variant, region)
	}
	return Request{}, a.Match.WhyImpossible(variant, shape, a.Splits)
}

func refused(reason cluster.Verdict) bool { return reason != cluster.Verdict{} }

// region returns where the rules let a job run, or why it may not start at all.
func (a *Assessor) region(spec *core.JobSpec) (uint32, cluster.Verdict) {
	class := a.Limits.class(spec)
	if reason := class.Standing(spec, spec.Nodes); refused(reason) {
		return 0, reason
	}
	ground, reason := a.Limits.Rules.Ground(spec, a.Now)
	switch {
	case !a.Limits.Rules.Reserves():
	case spec.On().Reservation != "":
		a.volatile = true
	case ground.Partial(): // that ground also depends on the request
		a.grounds[spec.TimeLimit], _ = a.Limits.Rules.Ground(&core.JobSpec{TimeLimit: spec.TimeLimit}, a.Now)
	default:
		a.grounds[spec.TimeLimit] = ground
	}
	a.Timed = a.Timed || ground != (cluster.Ground{}) || reason.Reason == core.ReasonReservation
	return a.Match.Region(class.Partition, ground, spec), reason
}

// shape decides a job's node count: the fewest that can hold it, or with --spread-job as many as have room now.
func (a *Assessor) shape(spec *core.JobSpec, region uint32) match.Shape {
	a.volatile = a.volatile || a.Match.DependsOnLoad(spec, region)
	shape := a.Match.Narrowest(spec, region)
	if !spec.On().Spread || !shape.Possible() {
		return shape
	}
	for nodes := min(a.nodesWithRoom(spec, shape), a.Match.MaxNodes(spec)); nodes > shape.Nodes; nodes-- {
		if !refused(a.Limits.class(spec).Standing(spec, nodes)) {
			return a.Match.OnCount(spec, region, nodes)
		}
	}
	return shape
}

// nodesWithRoom counts the nodes of a shape that could take their share of a job now.
func (a *Assessor) nodesWithRoom(spec *core.JobSpec, s match.Shape) (nodes uint32) {
	for row := range a.Match.Sets.Nodes(s.Set).All() {
		if a.Nodes.AvailableAt(row, s.Need, match.NeedsIdleNodes(spec)) == 0 {
			nodes++
		}
	}
	return nodes
}

// applyLimits checks the limits that depend on where a job runs: on its node count, its nodes and its partition.
func (a *Assessor) applyLimits(submitted, variant *core.JobSpec, shape match.Shape) (r Request, reason cluster.Verdict) {
	class := a.Limits.class(variant)
	if shape.Nodes != variant.Nodes {
		reason = class.Standing(variant, shape.Nodes)
	}
	reason = cmp.Or(reason, class.ExceedsOn(variant, shape.Nodes))
	shape, claim := a.withinParts(shape)
	if claim != nil && !refused(reason) {
		r = Request{Shape: shape, Spec: variant, Tier: a.Match.Tier(shape.Region), awaits: claim}
		return r, cluster.Why(core.ReasonResources, "reserved_parts_full")
	}
	if !refused(reason) && a.OwnsBlocks(variant) {
		shape, claim = a.withinIdleBlocks(variant, shape)
		if claim != nil {
			r = Request{Shape: shape, Spec: variant, Tier: a.Match.Tier(shape.Region), awaits: claim}
			return r, cluster.Why(core.ReasonResources, "blocks_busy")
		}
	}
	var narrowed *cluster.Verdict
	if !refused(reason) && a.limitedByNodes(variant, shape.Region) {
		shape, narrowed, reason = a.nodesWithinLimits(class, variant, shape)
	}
	if refused(reason) {
		return Request{}, reason
	}
	r = a.newRequest(variant, shape)
	if variant.Partition != submitted.Partition {
		r.Allowed, reason = class.RoomFrom(a.Limits.class(submitted), r.Allowed, a.currentUsage)
	}
	if reason := cmp.Or(reason, a.besideReservedLicenses(&r)); refused(reason) {
		return Request{}, reason
	}
	r.Narrowed = cmp.Or(r.Narrowed, narrowed)
	return r, reason
}

// nodesWithinLimits removes from a shape the nodes on which the job would exceed a limit. It also returns that limit, if
// the job would have room without it.
func (a *Assessor) nodesWithinLimits(class *cluster.Class, spec *core.JobSpec, s match.Shape) (_ match.Shape, narrowed *cluster.Verdict, _ cluster.Verdict) {
	nodes := make([]*core.Node, 0, s.Size)
	for row := range a.Match.Sets.Nodes(s.Set).All() {
		nodes = append(nodes, a.Nodes.List[row])
	}
	kept, by, reason := class.Narrow(spec, s.Nodes, nodes, a.currentUsage)
	if !refused(reason) && len(kept) < len(nodes) {
		if a.nodesWithRoom(spec, s) >= s.Nodes {
			narrowed = &by
		}
		a.volatile = true
		rows := make([]int, len(kept))
		for i, node := range kept {
			rows[i] = int(a.Nodes.Rows[node.Name])
		}
		s.Set, s.Size = a.Match.Sets.AddRows(rows), uint32(len(rows))
	}
	return s, narrowed, reason
}

func (a *Assessor) currentUsage(count *cluster.Count) uint64 {
	a.volatile = true
	return a.Limits.used(count)
}

func (a *Assessor) newRequest(spec *core.JobSpec, shape match.Shape) Request {
	r := Request{
		Shape: shape, Spec: spec, Whole: match.NeedsIdleNodes(spec), Tier: a.Match.Tier(shape.Region),
		TimeLimit: Seconds(spec.LimitAt(a.Now)),
	}
	if r.Whole {
		r.Need.CPUs = max(shape.Need.CPUs, a.Match.Sets.MinCPUs(shape.Set))
	}
	if !spec.Exclusive {
		r.spareCPUs = r.Need.CPUs - shape.Need.CPUs
	}
	r.Takes = a.Limits.takesOf(&r, a.Match.ChargedThreads(spec.On().Layout, shape.Region))
	r.Allowed, r.reached = a.Limits.room(r.Takes)
	if a.atNodeLimit(&r) {
		r = a.onSharedNodes(r, nil)
	}
	if r.Split != nil {
		a.limitSplit(&r)
		r.Split = a.Match.Intern(r.Split)
	}
	if a.mayReclaim(&r) {
		return a.reclaiming(r)
	}
	return r
}
