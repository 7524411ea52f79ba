package backfill_test

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

var seedFlag = flag.Uint64("seed", 0, "run the random tests with this seed only")

// eachPicture runs the check on random small pictures, each a subject of its own seed.
func eachPicture(t *testing.T, exclusive bool, check func(t *testing.T, p *abi.Picture)) {
	t.Helper()
	first, count := rand.Uint64(), uint64(3000)
	if *seedFlag != 0 {
		first, count = *seedFlag, 1
	}
	for seed := first; seed < first+count; seed++ {
		check(t, randomPicture(seed, exclusive))
		if t.Failed() {
			t.Fatalf("run again with -seed %d", seed)
		}
	}
}

// randomPicture has exclusive jobs if they are wanted. The core shows them as larger than these.
func randomPicture(seed uint64, exclusive bool) *abi.Picture {
	rng := rand.New(rand.NewPCG(seed, 1))
	c := sdktest.New()
	nodes := 1 + rng.IntN(9)
	limit := func() time.Duration { return time.Duration(rng.IntN(6)) * time.Hour } // 0: none
	for n := range nodes {
		c.Nodes(1, 1+rng.Uint32N(8), rng.Uint32N(8)*100).Weigh(n, rng.Uint32N(2))
		if offer := rng.IntN(4); offer > 0 {
			c.Offer([]string{"", "gpu:a:2", "gpu:b:3", "nic:1,gpu:a:1"}[offer], n)
		}
	}
	c.Limit("few", rng.Uint64N(3)).Limit("many", rng.Uint64N(20))
	p := c.Picture()
	for n := range nodes {
		for id := range uint64(rng.IntN(3)) {
			free, memory := p.Nodes.CPUsFree[n], p.Nodes.MemoryFree[n]
			if free > 0 {
				held := ""
				if kinds := p.Gres.Len(); kinds > 0 && rng.IntN(2) == 0 {
					kind := rng.IntN(kinds)
					if p.Gres.Free[n*kinds+kind] > 0 && p.Gres.Of[kind] != uint32(kind) {
						held = p.String(p.Gres.Kind[kind]) + ":1"
					}
				}
				c.Run(job{ID: 1000 + id, CPUs: 1 + rng.Uint32N(free), Memory: rng.Uint32N(memory + 1), Limit: limit(), Gres: held}, n)
			}
			p = c.Picture()
		}
	}
	for range rng.IntN(30) {
		j := job{
			ID: 1 + rng.Uint64N(40), Priority: rng.Uint32N(3), Nodes: 1 + rng.Uint32N(3), CPUs: 1 + rng.Uint32N(5),
			Memory: rng.Uint32N(4) * 100, Limit: limit(), Count: 1 + rng.Uint32N(2),
		}
		if rng.IntN(3) == 0 {
			j.On = rng.Perm(nodes)[:rng.IntN(nodes+1)]
		}
		if rng.IntN(3) == 0 {
			j.Gres = []string{"gpu:1", "gpu:2", "gpu:a:1", "gpu:b:2", "nic:1,gpu:1"}[rng.IntN(5)]
		}
		if rng.IntN(4) == 0 {
			j.Takes = map[string]uint64{"few": 1, "many": 1 + rng.Uint64N(5)}
		}
		j.Exclusive = exclusive && rng.IntN(5) == 0
		c.Queue(j)
	}
	return c.Picture()
}

// randomOptions derives options from a picture: each mode and placement, half of the time with
// a filter, a score or a priority of the policy's own.
func randomOptions(p *abi.Picture) backfill.Options {
	rng := rand.New(rand.NewPCG(uint64(p.Jobs.Len())<<8|uint64(p.Running.Len()), uint64(p.Nodes.CPUs[0])))
	o := backfill.Options{
		Placement: backfill.Placement(rng.IntN(3)), Mode: backfill.Mode(rng.IntN(3)), Reservations: rng.IntN(4),
	}
	salt := rng.Uint64()
	mixed := func(c *cycle.Cycle, job, node uint32) uint64 {
		return rand.NewPCG(salt, c.Jobs.ID[job]<<32|uint64(node)).Uint64()
	}
	if rng.IntN(2) == 0 {
		o.Filter = func(c *cycle.Cycle, job, node uint32) bool { return mixed(c, job, node)%4 != 0 }
	}
	if rng.IntN(2) == 0 {
		o.Score = func(c *cycle.Cycle, job, node uint32) int64 { return int64(mixed(c, job, node)%5) - 2 }
	}
	if rng.IntN(2) == 0 {
		o.Priority = func(c *cycle.Cycle, job uint32) int64 { return int64(mixed(c, job, 0)%5) - 2 }
	}
	return o
}

func scheduleWith(o backfill.Options) sdk.Schedule {
	return func(c *cycle.Cycle) { backfill.Schedule(c, o) }
}

func TestEASYAgreesWithThePlainModel(t *testing.T) {
	eachPicture(t, false, func(t *testing.T, p *abi.Picture) {
		o := randomOptions(p)
		o.Mode = backfill.ModeEASY
		got, want := sdk.Run(scheduleWith(o), p), sdk.Run(plainEASY(o), p)
		for _, plan := range []*abi.Plan{got, want} { // which of two reasons is told that both hold is open
			plan.Ordered, plan.Order, plan.Reasons = false, nil, nil
			plan.Proposals = slices.DeleteFunc(plan.Proposals, func(p abi.Proposal) bool { return p.Reason == abi.BecausePolicy })
			for i := range plan.Proposals {
				if plan.Proposals[i].Reason == abi.BecauseLimit {
					plan.Proposals[i].Reason = abi.BecausePriority
				}
			}
		}
		if diff := gocmp.Diff(want, got); diff != "" {
			t.Errorf("the plan differs from the model's (-want +got):\n%s", diff)
		}
	})
}

func TestNoModeProposesWhatTheCoreRefuses(t *testing.T) {
	eachPicture(t, true, func(t *testing.T, p *abi.Picture) {
		o := randomOptions(p)
		plan := sdk.Run(scheduleWith(o), p)
		if err := sdktest.Check(p, plan); err != nil {
			t.Error(err)
		}
		starts, reasons := make([]uint32, p.Jobs.Len()), make([]uint32, p.Jobs.Len())
		for _, proposal := range plan.Proposals {
			if proposal.Kind == abi.Start {
				starts[proposal.Job]++
			} else if proposal.Reason != abi.BecausePolicy || o.Filter == nil { // which a filter adds
				reasons[proposal.Job]++
			}
			for _, n := range plan.NodesOf(proposal) {
				if o.Filter != nil && !o.Filter(cycle.New(p), proposal.Job, n) {
					t.Errorf("job row %d is put on node %d, which the filter refuses", proposal.Job, n)
				}
			}
		}
		for j, count := range p.Jobs.Count {
			if (starts[j] < count) != (reasons[j] == 1) || reasons[j] > 1 {
				t.Errorf("job row %d starts %d times of %d and has %d reasons", j, starts[j], count, reasons[j])
			}
		}
	})
}

func TestStrictLetsNobodyPassWhoSharesANode(t *testing.T) {
	eachPicture(t, false, func(t *testing.T, p *abi.Picture) {
		o := randomOptions(p)
		o.Mode, o.Filter, o.Priority = backfill.ModeStrict, nil, nil
		clear(p.Jobs.Takes) // who waits for a limit stands in nobody's way
		plan := sdk.Run(scheduleWith(o), p)
		starts := make([]uint32, p.Jobs.Len())
		for _, proposal := range plan.Proposals {
			if proposal.Kind == abi.Start {
				starts[proposal.Job]++
			}
		}
		var ahead []uint32 // that wait, and could run some day
		c := cycle.New(p)
		for _, j := range backfill.Queue(p) {
			able, shared := uint32(0), false
			for n := range uint32(p.Nodes.Len()) {
				if !in(p, j, n) {
					continue
				}
				if p.Nodes.CPUs[n] >= p.Jobs.CPUs[j] && p.Nodes.Memory[n] >= p.Jobs.Memory[j] && offers(c, p.Gres.Total, n, j) {
					able++
				}
				shared = shared || slices.ContainsFunc(ahead, func(waiting uint32) bool { return in(p, waiting, n) })
			}
			if shared && starts[j] > 0 {
				t.Errorf("job row %d passes one that waits for nodes of its set", j)
			}
			if starts[j] < p.Jobs.Count[j] && able >= p.Jobs.Nodes[j] {
				ahead = append(ahead, j)
			}
		}
	})
}

func in(p *abi.Picture, job, node uint32) bool {
	return p.Set(p.Jobs.Set[job])[node/64]>>(node%64)&1 != 0
}

func TestEASYNeverDelaysTheReservedJob(t *testing.T) {
	eachPicture(t, false, func(t *testing.T, p *abi.Picture) {
		plan := sdk.Run(backfill.EASY, p)
		for _, reserved := range plan.Proposals {
			if reserved.Kind == abi.Reserve && reserved.At != abi.Never {
				checkReservation(t, p, plan, reserved)
			}
		}
	})
}

// checkReservation lets every job run to its limit, and checks that a reservation has room at its time.
func checkReservation(t *testing.T, p *abi.Picture, plan *abi.Plan, reserved abi.Proposal) {
	t.Helper()
	cpus, memory := make([]int64, p.Nodes.Len()), make([]int64, p.Nodes.Len())
	take := func(proposal abi.Proposal) {
		for i, n := range plan.NodesOf(proposal) {
			needCPUs, needMemory := p.Jobs.CPUs[proposal.Job], p.Jobs.Memory[proposal.Job]
			if shares := plan.SharesOf(proposal); shares != nil {
				split := p.SplitOf(proposal.Job)
				needCPUs, needMemory = split.Cost.Of(shares[i])
			}
			cpus[n], memory[n] = cpus[n]+int64(needCPUs), memory[n]+int64(needMemory)
		}
	}
	for r, n := range p.Running.Node {
		if p.Running.End[r] > reserved.At {
			cpus[n], memory[n] = cpus[n]+int64(p.Running.CPUs[r]), memory[n]+int64(p.Running.Memory[r])
		}
	}
	for _, start := range plan.Proposals {
		limit := p.Jobs.Limit[start.Job]
		if start.Kind == abi.Start && (limit == abi.NoLimit || p.Now+int64(limit)*1000 > reserved.At) {
			take(start)
		}
	}
	take(reserved)
	for _, n := range plan.NodesOf(reserved) {
		if cpus[n] > int64(p.Nodes.CPUs[n]) || memory[n] > int64(p.Nodes.Memory[n]) {
			t.Errorf("node %d needs %d CPUs and %d MiB at the time of job row %d", n, cpus[n], memory[n], reserved.Job)
		}
	}
}

// plainEASY is EASY written to be read: no index, nothing remembered.
func plainEASY(o backfill.Options) sdk.Schedule {
	return func(c *cycle.Cycle) { modelEASY(c, o) }
}

func modelEASY(c *cycle.Cycle, o backfill.Options) {
	jobs := make([]uint32, c.Jobs.Len())
	for i := range jobs {
		jobs[i] = uint32(i)
	}
	priority := func(j uint32) int64 { return int64(c.Jobs.Priority[j]) }
	if o.Priority != nil {
		priority = func(j uint32) int64 { return o.Priority(c, j) }
	}
	slices.SortStableFunc(jobs, func(a, b uint32) int {
		return cmp.Or(cmp.Compare(priority(b), priority(a)), cmp.Compare(c.Jobs.ID[a], c.Jobs.ID[b]))
	})
	m := model{Cycle: c, Options: o}
	for r := range c.Running.Len() {
		m.held = append(m.held, holding{
			c.Running.Node[r], c.Running.CPUs[r], c.Running.Memory[r], c.Running.Demand[r], max(c.Running.End[r], c.Now), 0,
		})
	}
	for _, j := range jobs {
		for c.Left(j) > 0 {
			if !m.permits(j) {
				break
			}
			on := m.choose(j, c.Free, m.mayUse(j))
			if on == nil {
				m.wait(j)
				break
			}
			c.Start(j, on...)
			for _, n := range on {
				m.held = append(m.held, holding{n, c.Jobs.CPUs[j], c.Jobs.Memory[j], c.Jobs.Demand[j], m.end(j), len(m.places)})
			}
		}
	}
}

type holding struct {
	node, cpus, memory, more uint32
	end                      int64
	behind                   int // so many reservations were made before it started
}

type model struct {
	*cycle.Cycle
	backfill.Options
	held []holding

	places  []place
	retries int
	settled []uint32 // node sets
}

type place struct {
	job    uint32
	shadow int64
	on     []uint32
}

func (m *model) end(j uint32) int64 {
	if m.Jobs.Limit[j] == abi.NoLimit {
		return abi.Never
	}
	return m.Now + int64(m.Jobs.Limit[j])*1000
}

// mayUse returns whether job j may be put on node n as far as the reservations go.
func (m *model) mayUse(j uint32) func(n uint32) bool {
	return func(n uint32) bool {
		for i, p := range m.places {
			if m.over(j, p) || !slices.Contains(p.on, n) {
				continue
			}
			at, kinds := m.freeAt(p.shadow, i), m.Gres.Len()
			for kind := range kinds {
				reserved, asked := m.Needs(m.Jobs.Demand[p.job], n, kind), m.Needs(m.Jobs.Demand[j], n, kind)
				if reserved > 0 && asked > 0 && at.Gres[int(n)*kinds+kind] < reserved+asked {
					return false
				}
			}
			if at.CPUs[n] < m.Jobs.CPUs[p.job]+m.Jobs.CPUs[j] || at.Memory[n] < m.Jobs.Memory[p.job]+m.Jobs.Memory[j] {
				return false
			}
		}
		return true
	}
}

// over reports whether a job that starts now has ended when a reserved one starts.
func (m *model) over(j uint32, p place) bool {
	return m.Jobs.Limit[j] != abi.NoLimit && m.end(j) <= p.shadow
}

// permits says whether the limits let another start happen, or else tells why not.
func (m *model) permits(j uint32) bool {
	kept := map[uint32]uint64{}
	if slices.ContainsFunc(m.places, func(p place) bool { return !m.over(j, p) }) {
		for _, p := range m.places {
			limits, amounts := m.Limits.Takes(m.Jobs.Takes[p.job])
			for i, limit := range limits {
				kept[limit] += amounts[i]
			}
		}
	}
	limits, amounts := m.Limits.Takes(m.Jobs.Takes[j])
	because := abi.SkipReason(0)
	for i, limit := range limits {
		if m.Free.Limits[limit] < amounts[i] {
			because = abi.BecauseLimit
		} else if because == 0 && m.Free.Limits[limit] < amounts[i]+kept[limit] {
			because = abi.BecausePriority
		}
	}
	if because != 0 {
		m.Skip(j, because)
	}
	return because == 0
}

// freeAt returns what is free at that time if every job runs to its limit. One without limit that
// was started behind the given reservation does not end, even if the reserved time is never.
func (m *model) freeAt(at int64, place int) cycle.Free {
	free := cycle.Free{CPUs: slices.Clone(m.Free.CPUs), Memory: slices.Clone(m.Free.Memory), Gres: slices.Clone(m.Free.Gres)}
	for _, h := range m.held {
		if h.end <= at && !(h.behind > place && h.end == abi.Never) {
			free.CPUs[h.node] += h.cpus
			free.Memory[h.node] += h.memory
			for kind := range m.Gres.Len() {
				free.Gres[int(h.node)*m.Gres.Len()+kind] += m.Needs(h.more, h.node, kind)
			}
		}
	}
	return free
}

func (m *model) choose(j uint32, free cycle.Free, allowed func(uint32) bool) []uint32 {
	var fit []uint32
	for n := range uint32(m.Nodes.Len()) {
		if in(m.Picture, j, n) && allowed(n) && (m.Filter == nil || m.Filter(m.Cycle, j, n)) &&
			free.CPUs[n] >= m.Jobs.CPUs[j] && free.Memory[n] >= m.Jobs.Memory[j] && offers(m.Cycle, free.Gres, n, j) {
			fit = append(fit, n)
		}
	}
	if len(fit) < int(m.Jobs.Nodes[j]) {
		return nil
	}
	slices.SortStableFunc(fit, func(a, b uint32) int {
		return cmp.Or(m.compare(j, a, b, free), cmp.Compare(m.Nodes.Weight[a], m.Nodes.Weight[b]))
	})
	return fit[:m.Jobs.Nodes[j]]
}

// offers reports whether a node has the generic resources for a job.
func offers(c *cycle.Cycle, gres []uint32, n, j uint32) bool {
	for kind, left := range gres[int(n)*c.Gres.Len():][:c.Gres.Len()] {
		if left < c.Needs(c.Jobs.Demand[j], n, kind) {
			return false
		}
	}
	return true
}

// compare says which of two nodes is used first.
func (m *model) compare(j, a, b uint32, free cycle.Free) int {
	tightness := cmp.Or(cmp.Compare(free.CPUs[a], free.CPUs[b]), cmp.Compare(free.Memory[a], free.Memory[b]))
	wasted := func(n uint32) uint64 {
		share := func(left, all uint32) uint64 { return uint64(left) * 1_000_000 / max(uint64(all), 1) }
		return share(free.CPUs[n]-m.Jobs.CPUs[j], m.Nodes.CPUs[n]) + share(free.Memory[n]-m.Jobs.Memory[j], m.Nodes.Memory[n])
	}
	switch {
	case m.Score != nil:
		return cmp.Compare(m.Score(m.Cycle, j, b), m.Score(m.Cycle, j, a))
	case m.Placement == backfill.LeastWaste:
		return cmp.Compare(wasted(a), wasted(b))
	case m.Placement == backfill.WorstFit:
		return -tightness
	}
	return tightness
}

// covered reports whether every node of a job's set is in that of a reserved job.
func (m *model) covered(j uint32, timed bool) bool {
	for n := range uint32(m.Nodes.Len()) {
		covers := func(p place) bool { return in(m.Picture, p.job, n) && !(timed && p.shadow == abi.Never) }
		if in(m.Picture, j, n) && !slices.ContainsFunc(m.places, covers) {
			return false
		}
	}
	return true
}

func (m *model) wait(j uint32) {
	first, unlimited := len(m.places) == 0, m.Jobs.Limit[j] == abi.NoLimit
	retry := !first && m.covered(j, false)
	if !first && (m.covered(j, true) || slices.Contains(m.settled, m.Jobs.Set[j])) || retry && (unlimited || m.retries == 8) {
		m.Skip(j, abi.BecausePriority)
		return
	}
	if retry {
		m.retries++
	}
	open := func(n uint32) bool {
		return !slices.ContainsFunc(m.places, func(p place) bool {
			return slices.Contains(p.on, n) && (unlimited || p.shadow != abi.Never)
		})
	}
	ends := []int64{}
	for _, h := range m.held {
		ends = append(ends, h.end)
	}
	slices.Sort(ends)
	for _, end := range ends {
		on := m.choose(j, m.freeAt(end, len(m.places)), open)
		if on == nil {
			continue
		}
		if retry && end == abi.Never || m.choose(j, m.Free, open) != nil {
			break
		}
		m.places = append(m.places, place{j, end, on})
		m.Reserve(j, end, on...)
		return
	}
	if first {
		m.Skip(j, abi.BecauseResources)
		return
	}
	if m.Skip(j, abi.BecausePriority); !retry {
		m.settled = append(m.settled, m.Jobs.Set[j])
	}
}
