package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// EASY schedules one cycle without options.
func EASY(c *cycle.Cycle) { Schedule(c, Options{}) }

// Schedule schedules one cycle. It takes the jobs in order and starts each on the best-fitting nodes. A job
// that does not fit gets a backfill reservation, which assumes that every running job reaches its time limit;
// the Mode determines which jobs may overtake it. A job that can never fit blocks no other job. Every job
// that stays pending gets a reason. Jobs that the policy has already started or deferred in this cycle are
// skipped.
func Schedule(c *cycle.Cycle, o Options) {
	order := withoutDeferred(c, o, orderOf(c, o))
	if c.Nodes.Len() == 0 {
		for _, job := range order {
			c.Skip(job, abi.BecauseResources)
		}
		return
	}
	defer orderLicenseVictims(c, o)
	s := newScheduler(c, o)
	s.recall()
	if o.FixedReservations {
		s.repeatPromises()
		order = slices.DeleteFunc(order, func(job uint32) bool { return c.Left(job) == 0 })
	}
	if o.Order != nil {
		s.followOrder(order)
		return
	}
	order = s.startExpress(order)
	for reorder := o.BackfillPriority != nil; len(order) > 0; {
		s.visit(order[0], c.Left(order[0]))
		if reorder && s.places.list != nil {
			reorder = false
			SortBy(order[1:], func(job uint32) int64 { return o.BackfillPriority(c, job) })
			byTier(c.Picture, order[1:])
		}
		if order = order[1:]; s.places.list != nil && o.PeerVictims == nil {
			order = s.passOver(order)
		}
	}
}

func orderOf(c *cycle.Cycle, o Options) []uint32 {
	if o.Priority == nil {
		c.ReportOrder()
		return Queue(c.Picture)
	}
	return queueBy(c, o.Priority)
}

// withoutDeferred applies Options.Defer, and removes the jobs that have no start left.
func withoutDeferred(c *cycle.Cycle, o Options, order []uint32) []uint32 {
	if o.Defer != nil {
		for _, job := range order {
			if c.Left(job) == 0 {
				continue
			}
			if reason := o.Defer(c, job); reason != "" {
				c.Defer(job, reason)
			}
		}
	}
	if len(c.Plan().Proposals) == 0 {
		return order
	}
	return slices.DeleteFunc(order, func(job uint32) bool { return c.Left(job) == 0 })
}

// scheduler is the state of one cycle.
type scheduler struct {
	c        *cycle.Cycle
	o        Options
	nodes    index
	chooses  bool      // among all nodes that have room: the index alone does not say which is used
	releases []release // of the running and the started jobs, until there are bookings
	awake    uint32    // see addAwakeSets

	places   places    // of ModeEASY
	booked   *bookings // of ModeConservative; nil until a job waits
	promised int       // reservations among them
	promises []promise // of the last plan, to jobs whose turn has not come; by time
	blocked  blockade  // of ModeStrict

	above     []bool           // by level: somebody may make way for its jobs; nil: nobody ever does
	reserved  []uint64         // a node set: those of which a place is kept
	awaited   []uint64         // those of them that are reserved for a later start, not freed by preemption
	vain      map[attempt]bool // that nobody can make way for
	preempted int

	kept []uint64 // by limit: what those take that a place is kept for; nil: nothing

	unmet      failures // requests that what is free cannot meet
	unmetSpare failures // nor what is free and not reserved
	impossible failures // nor the whole set with every job ended
	scattering scattering

	runTimes []uint32  // by job: the estimate, or else the time limit
	selector *selector // nil without Select and NodeScore
	limited  limitedScore
	peers    *peerSearch // nil until it is needed

	visited  map[uint32]int // by the row of a heterogeneous job's leader: how many components have had their turn
	searches int            // see mostSearches

	filtered uint32 // the last job that only Options.Filter kept from starting, plus 1

	last   cursor
	picked []uint32
	before []room // of the picked nodes
	ranked []pair
}

func newScheduler(c *cycle.Cycle, o Options) *scheduler {
	if o.Reservations == 0 {
		o.Reservations = DefaultReservations
	}
	limited := limitedScore{o.Score, o.ScoreLimit}
	if score := o.NodeScore; score != nil && (o.Score == nil || o.ScoreLimit > 0) {
		o.Score = func(c *cycle.Cycle, _, node uint32) int64 { return score(c, node) }
	} else {
		o.NodeScore = nil
	}
	if o.Select != nil && c.Splits.Len() > 0 { // splitter.best changes the column, which is the input's
		c.Jobs.Nodes = slices.Clone(c.Jobs.Nodes)
	}
	awake := addAwakeSets(c)
	sets := len(c.Sets) / c.SetWords()
	return &scheduler{
		c: c, o: o, nodes: newIndex(c, o.Placement), chooses: o.Filter != nil || o.ranks(),
		releases: releasesOf(c), blocked: newBlockade(sets), awake: awake, limited: limited,
		unmet: newFailures(sets), unmetSpare: newFailures(sets), impossible: newFailures(sets),
		scattering: newScattering(c.Free.CPUs, sets),
		picked:     make([]uint32, 0, 64), above: levelsAbove(c), runTimes: runTimesOf(c, o), selector: newSelector(c, o),
	}
}

func runTimesOf(c *cycle.Cycle, o Options) []uint32 {
	if o.Estimate == nil {
		return c.Jobs.Limit
	}
	seconds := make([]uint32, c.Jobs.Len())
	for job, limit := range c.Jobs.Limit {
		seconds[job] = min(limit, o.Estimate(c, uint32(job)))
	}
	return seconds
}

// visit gives a job its turn.
func (s *scheduler) visit(job, left uint32) {
	if jobs := s.c.ComponentsOf(job); jobs != nil {
		s.visitComponent(jobs)
		return
	}
	if len(s.promises) > 0 {
		s.uphold(job)
	}
	s.consider(job, left)
}

// consider tries to start a job left times, and gives it a pending reason if that fails.
func (s *scheduler) consider(job, left uint32) {
	if s.c.Left(job) == 0 { // it has started in another partition
		return
	}
	left = min(left, s.c.Left(job))
	r := requestOf(s.c, job)
	if r.nodes == 0 { // no such job is let in; it would look like a request that everything covers
		s.c.Skip(job, abi.BecauseResources)
		return
	}
	if s.o.Mode == ModeStrict && s.blocked.holds(r.set) {
		s.standBehind(job, r)
		return
	}
	passed := s.places.passedBy(s.c.Now, s.runTimes[job])
	beside := passed > 0 || s.booked != nil
	for left > 0 && s.permits(job, beside) && s.start(job, r, passed) {
		left--
	}
	switch {
	case left == 0 || s.c.Left(job) == 0: // started, or deferred by one of the options
	case !s.permits(job, false):
		s.c.Skip(job, abi.BecauseLimit)
	case !s.permits(job, beside):
		s.c.Skip(job, abi.BecausePriority)
	default:
		for left > 0 && (s.preempt(job, r) || s.o.PeerVictims != nil && s.preemptPeers(job, r)) {
			left--
		}
		if left > 0 {
			s.wait(job, r)
			for ; s.o.FixedReservations && left > 1; left-- {
				s.wait(job, r)
			}
			s.explain(job)
		}
	}
}

// explain gives a pending job the reason for which Select or Filter refused the nodes that have room.
func (s *scheduler) explain(job uint32) {
	if s.filtered == job+1 && !s.c.Deferred(job) {
		s.c.Defer(job, "the policy does not let it use the nodes that have room")
	}
	s.selector.explain(job)
}

// passOver skips the next jobs as long as they are known not to fit, and returns the others. On a full cluster that
// is nearly all of them.
func (s *scheduler) passOver(order []uint32) []uint32 {
	if len(order) == 0 {
		return order
	}
	if r := requestOf(s.c, order[0]); !s.unmet.cover(r, 0) && !s.unmetSpare.cover(r, abi.NoLimit) {
		return order // as below, without taking out the columns
	}
	sets, nodes, cpus, memory := s.c.Jobs.Set, s.c.Jobs.Nodes, s.c.Jobs.CPUs, s.c.Jobs.Memory
	limits, more, splits, settled := s.runTimes, s.c.Jobs.Demand, s.c.Jobs.Split, s.places.settled
	known, above, now, components := 0, s.above, s.c.Now, s.c.Components.Len() > 0
	if s.scattering.freeCPUs == 0 {
		splits = nil
	}
	for _, job := range order {
		r := request{sets[job], nodes[job], roomOf(cpus[job], memory[job]), more[job]}
		if above != nil && above[s.c.Jobs.Level[job]] || r.nodes == 0 || !settled[r.set] && s.mayReserve(job) {
			break
		}
		if components && s.c.ComponentsOf(job) != nil {
			break
		}
		if !s.unmet.cover(r, 0) && !s.unmetSpare.cover(r, uint32(s.places.passedBy(now, limits[job]))) {
			break
		}
		if len(splits) > 0 && splits[job] != 0 && s.hasCPUsFor(splits[job]-1) &&
			s.mayScatter(job, r.set, s.places.passedBy(now, limits[job])) {
			break
		}
		known++
	}
	s.c.SkipAll(order[:known], abi.BecausePriority)
	return order[known:]
}

// start proposes the job if it has room beside the reservations that it outlasts, and books what it takes.
func (s *scheduler) start(job uint32, r request, passed int) bool {
	return s.allocate(job, r, s.placeAwakeFirst(job, r, passed), passed)
}

// allocate proposes the job on the given nodes, and books what it takes.
func (s *scheduler) allocate(job uint32, r request, d division, passed int) bool {
	s.before = s.before[:0]
	for _, n := range d.nodes {
		s.before = append(s.before, roomOf(s.c.Free.CPUs[n], s.c.Free.Memory[n]))
	}
	if len(d.nodes) == 0 || !s.c.StartOnGPUs(job, d.nodes, d.shares, s.chooseGPUs(job, r, d)) {
		return false
	}
	s.filtered = 0
	limit := s.c.Jobs.Limit[job]
	end := endOf(s.c.Now, limit)
	for i, n := range d.nodes {
		part, free := d.part(i, r), roomOf(s.c.Free.CPUs[n], s.c.Free.Memory[n])
		s.shrink(n, s.before[i], free)
		for k := range passed {
			s.places.list[k].take(n, part)
		}
		if s.booked != nil {
			s.booked.take(n, part, s.c.Now, lasting(limit))
		} else {
			s.releases = append(s.releases, release{end: end, node: n, held: s.before[i] - free, more: part.more})
		}
	}
	return true
}

// forgetReserved drops the failures that depend on reservations, after those have changed.
func (s *scheduler) forgetReserved() {
	s.unmetSpare.forget()
	clear(s.scattering.ceilings)
}

// shrink notes that a node has less free.
func (s *scheduler) shrink(n uint32, before, free room) {
	s.scattering.freeCPUs -= uint64(before.cpus() - free.cpus())
	if s.o.NodeScore == nil { // else s.nodes is not searched
		if moved := s.nodes.shrink(n, before, free); moved.less(s.last.at) {
			s.last.at = moved
		}
	}
	if s.selector != nil {
		s.selector.shrink(n)
	}
}

// wait gives the job its reason and, as far as the mode goes, its reservation.
func (s *scheduler) wait(job uint32, r request) {
	switch s.o.Mode {
	case ModeConservative:
		s.book(job, r)
	case ModeStrict:
		s.block(job, r)
	default:
		s.reserve(job, r)
	}
}

// expect tells when and where a waiting job is expected to start. Nodes without a time tell other policies what it
// waits for.
func (s *scheduler) expect(job uint32, at int64, nodes []uint32, shares []abi.Share) {
	if len(nodes) == 0 {
		s.c.Skip(job, abi.BecauseResources)
		return
	}
	s.c.ReserveShares(job, min(at, abi.Never), nodes, shares)
}
