package backfill

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// release is something that becomes free when a job ends.
type release struct {
	end  int64 // Unix milliseconds, or abi.Never
	held room
	node uint32
	more uint32 // a row of the picture's demands
}

// releasesOf returns what runs when the cycle begins. What is overdue ends now.
func releasesOf(c *cycle.Cycle) []release {
	running, now := &c.Running, c.Now
	nodes, cpus, memory, ends, more := running.Node, running.CPUs, running.Memory, running.End, running.Demand
	releases := make([]release, len(nodes), len(nodes)+c.Nodes.Len())
	for i := range releases {
		releases[i] = release{end: max(ends[i], now), node: nodes[i], held: roomOf(cpus[i], memory[i]), more: more[i]}
	}
	return releases
}

// endOf is when a job of that limit, in seconds, ends that starts now.
func endOf(now int64, limit uint32) int64 {
	if limit == abi.NoLimit {
		return abi.Never
	}
	return now + int64(limit)*1000
}

// timeline is a node set on the way to the time at which a request can be met.
type timeline struct {
	request
	set  []uint64
	free []room // by node, at the time that it has come to
	fits uint32 // nodes of the set that have room for the request
}

func newTimeline(r request, set []uint64, free cycle.Free) *timeline {
	t := &timeline{request: r, set: set, free: make([]room, len(free.CPUs))}
	for n, cpus := range free.CPUs {
		t.free[n] = roomOf(cpus, free.Memory[n])
		if has(set, uint32(n)) && t.free[n].holds(r.need) {
			t.fits++
		}
	}
	return t
}

// future is free resources that releases can be added to and taken back from.
type future interface {
	release(ended []release)
	restore(ended []release)
	suffices() bool
}

func (t *timeline) suffices() bool { return t.fits >= t.nodes }

// advance goes to the first time at which the resources suffice, if every job runs to its limit. It reports false if
// there is none. It seeks that time as quickselect does, so that most releases are only looked at, and leaves them in
// another order.
func advance(t future, releases []release) (at int64, found bool) {
	for len(releases) > 0 {
		at = soon(releases)
		sooner := before(at, releases)
		t.release(releases[:sooner])
		if t.suffices() {
			t.restore(releases[:sooner])
			releases = releases[:sooner]
			continue
		}
		releases = releases[sooner:]
		then := before(at+1, releases)
		t.release(releases[:then])
		if t.suffices() {
			return at, true
		}
		releases = releases[then:]
	}
	return 0, false
}

// soon guesses at a time that is rather early: it is when most jobs find a place.
func soon(releases []release) int64 {
	step := max(len(releases)/4, 1)
	at := releases[0].end
	for i := step; i < len(releases); i += step {
		at = min(at, releases[i].end)
	}
	return at
}

// before puts what ends before that time first, and returns how many that are.
func before(at int64, releases []release) (count int) {
	for i := range releases {
		if releases[i].end < at {
			releases[i], releases[count] = releases[count], releases[i]
			count++
		}
	}
	return count
}

func (t *timeline) release(ended []release) {
	free, need, set, fits := t.free, t.need, t.set, t.fits
	for i := range ended {
		n := ended[i].node
		before := free[n]
		free[n] = before + ended[i].held
		if !before.holds(need) && free[n].holds(need) && has(set, n) {
			fits++
		}
	}
	t.fits = fits
}

// restore undoes release.
func (t *timeline) restore(ended []release) {
	free, need, set, fits := t.free, t.need, t.set, t.fits
	for i := range ended {
		n := ended[i].node
		before := free[n]
		free[n] = before - ended[i].held
		if before.holds(need) && !free[n].holds(need) && has(set, n) {
			fits--
		}
	}
	t.fits = fits
}
