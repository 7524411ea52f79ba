package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// tally follows the offers of a node set while they change, and tells cheaply whether they may hold a request.
type tally struct {
	x           *splitter
	most        []abi.Share // by node
	nodes       uint32      // that offer anything
	tasks, gres histogram
}

// histogram counts the nodes by how much they offer.
type histogram struct {
	nodes []uint32
	sum   uint64
}

func (h *histogram) move(from, to uint32) {
	if missing := int(to) + 1 - len(h.nodes); missing > 0 {
		h.nodes = append(h.nodes, make([]uint32, missing)...)
	}
	h.nodes[from]-- // element 0 is never read
	h.nodes[to]++
	h.sum += uint64(to) - uint64(from)
}

// reaches reports whether at most so many nodes offer the total.
func (h *histogram) reaches(total, nodes uint32) bool {
	if h.sum < uint64(total) {
		return false
	}
	var sum uint64
	for amount := len(h.nodes) - 1; amount > 0 && nodes > 0 && sum < uint64(total); amount-- {
		taken := min(nodes, h.nodes[amount])
		sum, nodes = sum+uint64(taken)*uint64(amount), nodes-taken
	}
	return sum >= uint64(total)
}

func (x *splitter) newTally() *tally { return &tally{x: x, most: make([]abi.Share, x.s.c.Nodes.Len())} }

func (t *tally) set(n uint32, most abi.Share) {
	most.Tasks = min(most.Tasks, t.x.MaxTasks)
	before := t.most[n]
	t.most[n], t.nodes = most, t.nodes+min(most.Tasks, 1)-min(before.Tasks, 1)
	t.tasks.move(before.Tasks, most.Tasks)
	t.gres.move(before.Gres, most.Gres)
}

func (t *tally) suffices() bool {
	x := t.x
	return t.nodes >= x.MinNodes && t.tasks.reaches(x.Tasks, x.MaxNodes) && t.gres.reaches(x.Gres, x.MaxNodes)
}

// divide is splitter.divide for the current offers.
func (t *tally) divide(at int64, free func(n uint32) room) division {
	return t.x.divide(t.offers(free), at)
}

func (t *tally) offers(free func(n uint32) room) []offer {
	offers := make([]offer, 0, t.nodes)
	for n, most := range t.most {
		if most.Tasks > 0 {
			offers = append(offers, offer{uint32(n), most, free(uint32(n))})
		}
	}
	return offers
}

// divideLater is divide for a reservation without generic resources. If the job must scatter, it fills the nodes in their
// fixed order. Successive reservations then spare the same nodes, and the long jobs that pass them gather there.
func (x *splitter) divideLater(offers []offer, at int64) division {
	if chosen := x.evenly(offers, x.even.nodes, at); chosen != nil {
		return x.fill(chosen)
	}
	var chosen []offer
	missing := x.Tasks
	for _, o := range sortedOffers(offers, x.preference) {
		if o.most.Tasks = min(o.most.Tasks, missing); missing > 0 {
			chosen, missing = append(chosen, o), missing-o.most.Tasks
		}
	}
	if count := uint32(len(chosen)); count < x.MinNodes || count > x.MaxNodes {
		return x.divide(offers, at)
	}
	return x.fill(chosen)
}

// mostRefusals is how often a search fails to divide offers, as when Options.Select refuses them, before it tries
// only its last chance.
const mostRefusals = 32

// earliest finds the first time from which the nodes of a set hold the request for the duration.
func (x *splitter) earliest(b *bookings, set []uint64, duration int64) (at int64, d division) {
	c, t := x.s.c, x.newTally()
	var changes []pair // when a node's offer may change, and the node
	for n := range members(set) {
		for i, step := range b.nodes[n] {
			changes = append(changes, pair{uint64(step.at), uint64(n)})
			if reach := step.at - duration + 1; i > 0 && duration != forever && reach > c.Now {
				changes = append(changes, pair{uint64(reach), uint64(n)})
			}
		}
	}
	changes, _ = sortPairs(changes, make([]pair, len(changes)))
	var n uint32
	fits := func(r request) bool { return b.holds(n, r, at, duration) }
	refusals := 0
	for i, change := range changes {
		at, n = int64(change.first), uint32(change.second)
		t.set(n, x.capacity(b.free(n, at).cpus(), fits))
		last := i+1 == len(changes)
		if !last && (changes[i+1].first == change.first || refusals == mostRefusals) || !t.suffices() {
			continue
		}
		if d = t.divide(at, func(n uint32) room { return b.free(n, at) }); d.nodes != nil {
			if at == c.Now && c.Whole(x.Cost.Demand) && !x.idle(d.nodes) { // no job's end would help it
				return at, division{}
			}
			return at, d
		}
		refusals++
	}
	return 0, division{}
}

func (x *splitter) idle(nodes []uint32) bool {
	for _, n := range nodes {
		if !x.s.c.Suits(n, x.Cost.Demand) {
			return false
		}
	}
	return true
}

// forecast is scheduler.forecast with unequal shares.
func (x *splitter) forecast(set []uint64) reservation {
	if x.Cost.Demand == 0 && x.Cost.UnitDemand == 0 && x.s.o.Select == nil {
		return x.forecastPlain(set)
	}
	b := x.s.newBookings()
	at, d := x.earliest(b, set, forever)
	if d.nodes == nil {
		return reservation{made: at != 0}
	}
	v := x.reservationAt(at, d)
	v.stock = b.stock
	for i, n := range d.nodes {
		v.spare[n] = b.free(n, at) - b.need(n, d.parts[i])
		b.stock.take(n, d.parts[i].more, at, forever)
	}
	return v
}

// reservationAt returns a reservation whose nodes still have everything to spare.
func (x *splitter) reservationAt(at int64, d division) reservation {
	spare := slices.Repeat([]room{unbounded}, x.s.c.Nodes.Len())
	return reservation{made: true, shadow: at, nodes: d.nodes, shares: d.shares, spare: spare}
}

// forecastPlain is a faster forecast for a job that needs only CPUs and memory.
func (x *splitter) forecastPlain(set []uint64) reservation {
	c := x.s.c
	t := &splitTimeline{x.newTally(), set, make([]room, c.Nodes.Len())}
	for n, cpus := range c.Free.CPUs {
		if t.free[n] = roomOf(cpus, c.Free.Memory[n]); cpus > 0 {
			t.measure(uint32(n))
		}
	}
	at, later := c.Now, x.s.releases
	sum := &cpuTimeline{x.s.scattering.freeCPUs, uint64(x.Tasks) * uint64(x.Cost.TaskCPUs)}
	if !sum.suffices() { // skip to the first time at which all nodes together have the CPUs
		at, _ = advance(sum, later)
		ended := before(at+1, later)
		t.release(later[:ended])
		later = later[ended:]
	}
	if found := t.suffices(); !found {
		if at, found = advance(t, later); !found {
			return reservation{}
		}
	}
	d := x.divideLater(t.offers(func(n uint32) room { return t.free[n] }), at)
	v := x.reservationAt(at, d)
	for i, n := range d.nodes {
		v.spare[n] = t.free[n] - d.parts[i].need
	}
	return v
}

// cpuTimeline counts only the free CPUs of all nodes together.
type cpuTimeline struct{ free, need uint64 }

func (t *cpuTimeline) suffices() bool          { return t.free >= t.need }
func (t *cpuTimeline) release(ended []release) { t.free += cpusOf(ended) }
func (t *cpuTimeline) restore(ended []release) { t.free -= cpusOf(ended) }

func cpusOf(releases []release) (sum uint64) {
	for i := range releases {
		sum += uint64(releases[i].held.cpus())
	}
	return sum
}

// splitTimeline is timeline for unequal shares.
type splitTimeline struct {
	*tally
	allowed []uint64
	free    []room
}

func (t *splitTimeline) measure(n uint32) {
	if free := t.free[n]; has(t.allowed, n) {
		t.set(n, t.x.capacity(free.cpus(), func(r request) bool { return free.holds(r.need) }))
	}
}

func (t *splitTimeline) release(ended []release) {
	for i := range ended {
		t.free[ended[i].node] += ended[i].held
		t.measure(ended[i].node)
	}
}

func (t *splitTimeline) restore(ended []release) {
	for i := range ended {
		t.free[ended[i].node] -= ended[i].held
		t.measure(ended[i].node)
	}
}

// earliestOn finds the first time, not before from, at which every node of a division holds its part.
func (b *bookings) earliestOn(d *division, from, duration int64) (at int64, found bool) {
	for at = from; ; {
		next := at
		for i, n := range d.nodes {
			for k := 0; !b.holds(n, d.parts[i], next, duration); k++ {
				if k == len(b.nodes[n]) {
					return 0, false
				}
				next = max(next, b.nodes[n][k].at)
			}
		}
		if next == at {
			return at, true
		}
		at = next
	}
}
