package backfill_test

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func conservative(most int) sdk.Schedule {
	return scheduleWith(backfill.Options{Mode: backfill.ModeConservative, Reservations: most})
}

func TestConservativePromisesAPlaceToEveryJobThatWaits(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).
		Run(job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).
		Run(job{ID: 2, CPUs: 8, Limit: 3 * time.Hour}, 1).
		Queue(
			job{ID: 3, Priority: 9, CPUs: 8, Limit: time.Hour},
			job{ID: 4, Priority: 8, CPUs: 8, Limit: time.Hour},
			job{ID: 5, Priority: 7, Nodes: 2, CPUs: 8, Limit: time.Hour},
		)
	sdktest.Schedule(t, c, conservative(0)).
		Reserves(3, time.Hour, 0).Reserves(4, 2*time.Hour, 0).Reserves(5, 3*time.Hour, 0, 1)
}

func TestConservativeDelaysNoneOfThoseAhead(t *testing.T) {
	// EASY would start job 5: it leaves the first that waits alone, and delays the second.
	c := sdktest.New().Nodes(2, 8, 0).
		Run(job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).
		Run(job{ID: 2, CPUs: 4, Limit: time.Hour}, 1).
		Queue(
			job{ID: 3, Priority: 9, CPUs: 5, Limit: time.Hour},
			job{ID: 4, Priority: 8, CPUs: 8, Limit: time.Hour, On: []int{1}},
			job{ID: 5, Priority: 7, CPUs: 4, Limit: 2 * time.Hour, On: []int{1}},
			job{ID: 6, Priority: 6, CPUs: 4, Limit: time.Hour, On: []int{1}},
		)
	sdktest.Schedule(t, c, conservative(0)).Reserves(4, time.Hour, 1).Reserves(5, 2*time.Hour, 1).Starts(6, 1)
	sdktest.Schedule(t, c, backfill.EASY).Starts(5, 1)
}

func TestConservativePromisesNoMoreThanItMay(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 0).
		Run(job{ID: 1, CPUs: 4, Limit: time.Hour}, 0).
		Queue(
			job{ID: 2, Priority: 9, CPUs: 8, Limit: time.Hour},
			job{ID: 3, Priority: 8, CPUs: 8, Limit: time.Hour},
			job{ID: 4, Priority: 7, CPUs: 4, Limit: time.Hour},
			job{ID: 5, Priority: 6, CPUs: 8, Limit: time.Hour},
		)
	sdktest.Schedule(t, c, conservative(1)).
		Reserves(2, time.Hour, 0).Waits(3, abi.BecausePriority).Starts(4, 0).Waits(5, abi.BecausePriority)
}

func TestConservativeKeepsAPlaceBehindAJobWithoutLimit(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 0).
		Run(job{ID: 1, CPUs: 5}, 0).
		Queue(
			job{ID: 2, Priority: 9, CPUs: 6},
			job{ID: 3, Priority: 3, CPUs: 3},                         // without limit it would hold one that job 2 needs
			job{ID: 4, Priority: 2, CPUs: 2},                         // over: 8 - 6
			job{ID: 5, Priority: 1, CPUs: 1, Limit: 100 * time.Hour}, // ends before never
		)
	sdktest.Schedule(t, c, conservative(0)).
		Waits(2, abi.BecauseResources).Waits(3, abi.BecauseResources).Starts(4, 0).Starts(5, 0)
}

func TestConservativeMovesNobodyIntoThePlaceOfAnother(t *testing.T) {
	// What ran on node 1 ended early. Job 2 is first, and would fill it for longer than until job 3 is due there.
	c := sdktest.New().Nodes(2, 8, 0).
		Run(job{ID: 1, CPUs: 8, Limit: 2 * time.Hour}, 0).
		Queue(
			job{ID: 2, Priority: 9, CPUs: 8, Limit: 3 * time.Hour},
			job{ID: 3, Priority: 8, CPUs: 8, Limit: time.Hour, On: []int{1}},
			job{ID: 4, Priority: 7, CPUs: 8, Limit: time.Hour},
		)
	sdktest.Schedule(t, c, conservative(0)).Starts(2, 1).Reserves(3, 3*time.Hour, 1)
	c.Promise(2, 2*time.Hour, 0).Promise(3, time.Hour, 1)
	sdktest.Schedule(t, c, conservative(0)).Reserves(2, 2*time.Hour, 0).Starts(3, 1).Reserves(4, time.Hour, 1)
}

func TestConservativeLetsWhoComesAheadGoFirst(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 0).
		Run(job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).
		Queue(
			job{ID: 2, Priority: 5, CPUs: 8, Limit: time.Hour},
			job{ID: 3, Priority: 7, CPUs: 8, Limit: time.Hour}, // its priority rose
			job{ID: 4, Priority: 9, CPUs: 8, Limit: time.Hour}, // new
		).
		Promise(2, time.Hour, 0).Promise(3, 2*time.Hour, 0)
	sdktest.Schedule(t, c, conservative(0)).Reserves(4, time.Hour, 0).Reserves(3, 2*time.Hour, 0).Reserves(2, 3*time.Hour, 0)
}

func TestConservativeDelaysAllAlikeWhenAJobEndsLate(t *testing.T) {
	late := func() *sdktest.Cluster {
		return sdktest.New().Nodes(1, 8, 0).
			Run(job{ID: 1, CPUs: 8, Limit: time.Second}, 0). // was to be over by now
			Queue(job{ID: 2, Priority: 9, CPUs: 8, Limit: time.Hour}, job{ID: 3, Priority: 8, CPUs: 8, Limit: time.Hour})
	}
	sdktest.Schedule(t, late().Promise(2, 0, 0).Promise(3, time.Hour, 0), conservative(0)).
		Reserves(2, time.Second, 0).Reserves(3, time.Hour+time.Second, 0)
	sdktest.Schedule(t, late().Promise(2, time.Hour, 0).Promise(3, 0, 0), conservative(0)).
		Reserves(3, time.Second, 0).Reserves(2, time.Hour+time.Second, 0)
}

// usage is what a job holds on a node, and until when.
type usage struct {
	node, cpus, memory, more uint32
	from, until              int64
}

// Whatever the options: in the plan's order, each job that waits is promised the first time
// at which it fits beside all that was decided before, and each that starts fits in the same
// way until it ends.
func TestConservativePromisesTheFirstTimeThatDelaysNobody(t *testing.T) {
	eachPicture(t, true, func(t *testing.T, p *abi.Picture) {
		for j, limit := range p.Jobs.Limit {
			if limit == abi.NoLimit {
				p.Jobs.Limit[j] = 7 * 3600
			}
		}
		o := randomOptions(p)
		o.Mode, o.Filter, o.Reservations = backfill.ModeConservative, nil, 1000
		clear(p.Jobs.Takes) // when limits leave more is not in a picture
		c := cycle.New(p)
		var held []usage
		for r := range p.Running.Len() {
			if p.Running.End[r] == abi.Never {
				p.Running.End[r] = abi.Never / 2 // later than all promises, and a time
			}
			held = append(held, usage{p.Running.Node[r], p.Running.CPUs[r], p.Running.Memory[r], p.Running.Demand[r], p.Now, p.Running.End[r]})
		}
		plan := sdk.Run(scheduleWith(o), p)
		for i, proposal := range plan.Proposals {
			if proposal.Kind == abi.Skip {
				continue
			}
			j, at := proposal.Job, p.Now
			if proposal.Kind == abi.Reserve {
				at = proposal.At
			}
			if first := firstFit(c, held, j); first != at {
				t.Errorf("proposal %d: job row %d is put at %d, the first time is %d", i, j, at-p.Now, first-p.Now)
			}
			for _, n := range plan.NodesOf(proposal) {
				if !fits(c, held, j, n, at) {
					t.Errorf("proposal %d: job row %d does not fit on node %d at %d", i, j, n, at-p.Now)
				}
				cpus, memory := needs(c, j, n)
				held = append(held, usage{n, cpus, memory, p.Jobs.Demand[j], at, at + int64(p.Jobs.Limit[j])*1000})
			}
		}
	})
}

func firstFit(c *cycle.Cycle, held []usage, j uint32) int64 {
	times := []int64{c.Now}
	for _, h := range held {
		times = append(times, h.until)
	}
	slices.Sort(times)
	for _, at := range times {
		count := uint32(0)
		for n := range uint32(c.Nodes.Len()) {
			if in(c.Picture, j, n) && fits(c, held, j, n, at) {
				count++
			}
		}
		if at >= c.Now && count >= c.Jobs.Nodes[j] {
			return at
		}
	}
	return -1
}

// needs is what a job gets of a node: all of one that it wants for itself.
func needs(c *cycle.Cycle, j, n uint32) (cpus, memory uint32) {
	if c.Whole(c.Jobs.Demand[j]) {
		return max(c.Nodes.CPUs[n], c.Jobs.CPUs[j]), max(c.Nodes.Memory[n], c.Jobs.Memory[j])
	}
	return c.Jobs.CPUs[j], c.Jobs.Memory[j]
}

// fits reports whether the job has room on the node from that time to its limit.
func fits(c *cycle.Cycle, held []usage, j, n uint32, from int64) bool {
	until := from + int64(c.Jobs.Limit[j])*1000
	times := []int64{from}
	for _, h := range held {
		if h.node == n && h.from > from && h.from < until {
			times = append(times, h.from)
		}
	}
	for _, at := range times {
		cpus, memory := needs(c, j, n)
		for _, h := range held {
			if h.node == n && h.from <= at && at < h.until {
				cpus += h.cpus
				memory += h.memory
			}
		}
		if cpus > c.Nodes.CPUs[n] || memory > c.Nodes.Memory[n] {
			return false
		}
		for kind := range c.Gres.Len() {
			need := c.Needs(c.Jobs.Demand[j], n, kind)
			for _, h := range held {
				if need > 0 && h.node == n && h.from <= at && at < h.until {
					need += c.Needs(h.more, n, kind)
				}
			}
			if need > c.Gres.Total[int(n)*c.Gres.Len()+kind] {
				return false
			}
		}
	}
	return true
}
