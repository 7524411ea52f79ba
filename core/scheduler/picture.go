package scheduler

import (
	"iter"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/abi"
)

// overdue is how far ahead the end of a job is put that has passed its time limit, or was told
// to end: its agent is ending it.
const overdue = time.Second

// picture is what a policy is shown of one view, and what the core keeps to itself to
// check the answer. Its buffers are reused by the next cycle.
type picture struct {
	abi.Picture

	now     time.Time
	nodes   []*core.Node     // by row
	free    []core.Resources // by row: what a start could take, 0 on nodes that take no jobs
	jobs    []*candidate     // by row
	waits   []core.Wait      // of the jobs that are not shown: why not
	timed   bool             // time alone may let one of them start
	next    time.Time        // when it will certainly let one start, or end; zero: none
	expired []core.JobID     // that can no longer be over by their deadline
	gate    gate
	sites   sites
	regions regions
	shapes  shapes
	threads threadKinds
	outlook outlook
	owners  owners
	choices map[ask]choice
	reasons reasons

	inputs   inputs
	stranded strandedJobs
	promises promises
	demands  demands
	levels   levels
	takes    takes
	order    *cluster.Priorities

	section  []string // the only partitions that are decided about; nil: all
	variants map[variant]*core.JobSpec
	before   map[variant]*core.JobSpec // of the last picture
	single   [1]*core.JobSpec
	rooms    map[ask]int64
	judged   judgements
	kin      families
	passing  bool     // what the record is judged by may be otherwise in the next picture
	needed   int      // of what was learned, for all records of one picture
	shown    []uint32 // by node set: its number in the picture, from 1

	cohorts        cohorts
	vacancy        vacancy
	queue          queue
	window         window
	candidateStore []candidate // backs jobs
	draws          uint64      // counts pictures
	generation     uint64      // counts calls of forget

	hidden  map[string]bool              // see absentNodes
	rows    map[string]uint32            // node name -> row
	changed []int                        // rows of nodes whose records are others than in the last picture
	strings map[string]uint32            // see sharedString
	lasting struct{ strings, bytes int } // of the dictionary: names of nodes and of what they have

	timeLimits uint64 // a hash of those of the running jobs
}

// candidate is a pending record that could start now.
type candidate struct {
	job      *core.Job
	spec     *core.JobSpec // with what the job leaves open decided
	priority uint32
	nodes    uint32         // how many it is to get
	need     core.Resources // on each node
	set      uint32
	count    uint32 // how many times it may start
	region   uint32
	alone    bool   // it takes whole nodes, and only idle ones
	spare    uint32 // CPUs in need that only keep other users away
	tier     uint32 // of its partition

	id        core.JobID // beside what else the picture has of it, as records are far apart in memory
	submitted int64
	limit     uint32
	kin       uint32
	at        uint32 // in judgements.list

	takes   []cluster.Take // of limits, by each start
	reached *cluster.Limit // that makes count 0

	instead *core.ExpectedStart // that it was promised; nil: nothing, or it is shown with that
}

// scene is what a picture is drawn of: a state.View, or one that is made up.
type scene interface {
	Nodes() iter.Seq[*core.Node]    // by name
	Pending() iter.Seq[*core.Job]   // by ID
	Allocated() iter.Seq[*core.Job] // that hold resources
	Rules() *cluster.Rules
	Used(*cluster.Count) uint64 // what jobs take of a limit
	Priorities(now time.Time) *cluster.Priorities
}

// draw fills the picture from a scene. maxJobs is the size of the window.
func (p *picture) draw(of scene, cycle uint64, now time.Time, maxJobs int) {
	p.Cycle, p.Now, p.Seed = cycle, now.UnixMilli(), seedOf(cycle)
	p.survey(of, now, maxJobs)
	p.drawJobs()
	p.drawRunning(of.Allocated())
	p.levels.draw(&p.Levels, of.Rules())
	p.drawPromises()
	p.drawInputs(of)
}

// survey assesses the queue and selects the window. It fills all the caches that grow with the queue.
func (p *picture) survey(of scene, now time.Time, maxJobs int) {
	p.prepare(of, now)
	p.gather(of)
	p.selectWindow(maxJobs)
	if p.needed == 0 {
		p.needed = p.learned()
	}
}

// prepare draws the nodes, and what is needed to judge jobs.
func (p *picture) prepare(of scene, now time.Time) {
	var partitions []string
	if s, narrow := of.(section); narrow {
		partitions = s.partitions
	}
	stands := p.gate.rules == of.Rules() && slices.Equal(p.section, partitions) && !now.Before(p.now)
	p.now, p.section = now, partitions
	p.gate.reset(of)
	p.order = of.Priorities(now)
	p.kin.weigh(p.order)
	p.readOwners(of)
	nodesStand := p.drawNodes(of.Nodes(), stands)
	if !nodesStand || p.learned() > 2*p.needed+64 {
		p.forget()
	}
	// Only the job size factor makes a record depend on the nodes. They change in every cycle while agents reconnect.
	if !stands || !nodesStand && p.order.Weights().JobSize > 0 {
		p.judged.invalidate()
	}
	p.outlook.reset(p, of.Allocated)
	clear(p.choices)
	p.before, p.variants = p.variants, map[variant]*core.JobSpec{}
	p.rooms = map[ask]int64{}
}

// assessAs returns a candidate without a job for one variant of a request, or why no nodes can hold it.
// The candidate's count is 0 in that case, and at a limit.
func (p *picture) assessAs(submitted, spec *core.JobSpec) (c candidate, barred verdict) {
	region, barred := p.place(spec)
	if barred != (verdict{}) {
		return c, barred
	}
	form := p.shape(spec, region)
	if form.size < form.nodes {
		return c, p.reasons.unfit(request{form.need, region}, form.nodes)
	}
	return p.limitedCandidate(submitted, spec, form, region)
}

// candidate returns a request as a policy sees it. An exclusive one needs all CPUs of the smallest node.
func (p *picture) candidate(spec *core.JobSpec, form shape, region uint32) candidate {
	c := candidate{
		spec: spec, nodes: form.nodes, need: form.need, set: form.set, region: region, alone: needsIdleNodes(spec),
		tier: p.regions.all[region].partition.Tier, limit: limitSeconds(spec.LimitAt(p.now)),
	}
	if c.alone {
		c.need.CPUs = max(form.need.CPUs, p.shapes.leastCPUs(form.set))
	}
	if !spec.Exclusive {
		c.spare = c.need.CPUs - form.need.CPUs
	}
	c.takes = slices.Clone(p.gate.limits(spec, form.nodes, c.request().CPUs))
	c.count, c.reached = p.gate.room(c.takes)
	return c
}

// request returns what the job is allocated on each node.
func (c *candidate) request() core.Resources {
	need := c.need
	need.CPUs -= c.spare
	return need
}

// shape is on how many nodes a job is to run, what it needs of each, and which it may have.
type shape struct {
	nodes     uint32
	need      core.Resources
	set, size uint32
}

// shape decides how many nodes a job is to get: the fewest it allows that could hold it.
// More nodes need less each, so that what fits on some number fits on any higher one.
func (p *picture) shape(spec *core.JobSpec, region uint32) (form shape) {
	at := p.sites.of(askedBy(spec.On()))
	p.passing = p.passing || p.particular(at) || spec.On().Spread
	layout := spec.On().Layout
	threads := p.chargedThreads(layout, region)
	fits := func(n uint32) bool {
		form.nodes, form.need = n, layout.Charge(spec.PerNode(n), threads)
		if p.particular(at) {
			form.set, form.size = p.choose(ask{request{form.need, region}, n, needsIdleNodes(spec)}, at)
		} else {
			form.set, form.size = p.shapes.setOf(request{form.need, region})
		}
		return form.size >= n
	}
	least, most := spec.Nodes, max(spec.Nodes, min(spec.MostNodes(), uint32(len(p.nodes))))
	if !fits(least) && least < most {
		more := sort.Search(int(most-least), func(i int) bool { return fits(least + 1 + uint32(i)) })
		fits(min(least+1+uint32(more), most))
	}
	if spec.On().Spread && form.size >= form.nodes {
		if most = p.widestAllowed(spec, form.nodes, min(most, p.roomy(form, needsIdleNodes(spec)))); most > form.nodes {
			fits(most)
		}
	}
	return form
}

// roomy returns how many nodes have room at once.
func (p *picture) roomy(form shape, alone bool) (count uint32) {
	for row := range p.nodes {
		if p.shapes.has(form.set, uint32(row)) && p.outlook.roomFrom(row, form.need, alone) == 0 {
			count++
		}
	}
	return count
}

// place returns where a job may run by the rules, or why it may not start at all.
func (p *picture) place(spec *core.JobSpec) (in uint32, barred verdict) {
	class := p.gate.classes.Of(p.gate.rules, spec)
	if barred = class.Standing(spec, spec.Nodes); barred != (verdict{}) {
		return 0, barred
	}
	ground, v := p.gate.rules.Ground(spec, p.now)
	p.passing = p.passing || p.gate.rules.Reserves()
	p.timed = p.timed || ground != (cluster.Ground{}) || v.Reason == core.ReasonReservation
	return p.regions.find(region{class.Partition, ground, askedBy(spec.On())}), v
}

// wait notes why a job waits, unless its record says so already.
func (p *picture) wait(job *core.Job, v verdict) (noted bool) {
	if len(p.section) > 0 && !slices.Contains(p.section, job.Spec.Partition) {
		return false // who decides about its own partition says it
	}
	if job.Reason == v.Reason && job.Message == v.Message {
		return false
	}
	p.waits = append(p.waits, core.Wait{Job: job.ID, Reason: v.Reason, Message: v.Message})
	return true
}

func (p *picture) drawJobs() {
	c := &p.Jobs
	c.ID, c.Priority, c.Submitted, c.Nodes = c.ID[:0], c.Priority[:0], c.Submitted[:0], c.Nodes[:0]
	c.CPUs, c.Memory, c.Limit = c.CPUs[:0], c.Memory[:0], c.Limit[:0]
	c.Set, c.Count, c.User = c.Set[:0], c.Count[:0], c.User[:0]
	c.Demand, c.Takes, c.Level = c.Demand[:0], c.Takes[:0], c.Level[:0]
	p.Sets, p.shown = p.Sets[:0], zeroed(p.shown, len(p.shapes.sizes))
	p.levels.reset()
	p.takes.reset(&p.Limits)
	for _, shown := range p.jobs {
		kin := p.drawKin(shown.kin)
		c.ID = append(c.ID, uint64(shown.id))
		c.Priority = append(c.Priority, shown.priority)
		c.Submitted = append(c.Submitted, shown.submitted)
		c.Nodes = append(c.Nodes, shown.nodes)
		c.CPUs = append(c.CPUs, shown.need.CPUs)
		c.Memory = append(c.Memory, mebibytes(shown.need.MemoryMiB))
		c.Limit = append(c.Limit, shown.limit)
		c.Set = append(c.Set, p.show(shown.set))
		c.Count = append(c.Count, shown.count)
		c.User = append(c.User, kin.user)
		c.Demand = append(c.Demand, p.demands.of(&p.Demands, demand{shown.need.Gres, shown.alone}))
		c.Takes = append(c.Takes, p.takes.of(&p.Limits, shown.takes, p.gate.taken))
		c.Level = append(c.Level, kin.level)
	}
}

// show returns the number of a node set in the picture, which has those of the jobs that are in it.
func (p *picture) show(set uint32) uint32 {
	if p.shown[set] == 0 {
		p.Sets = append(p.Sets, p.shapes.rows(set)...)
		p.shown[set] = uint32(len(p.Sets) / p.shapes.words)
	}
	return p.shown[set] - 1
}

func (p *picture) drawRunning(allocated iter.Seq[*core.Job]) {
	c := &p.Running
	c.Job, c.Node, c.CPUs = c.Job[:0], c.Node[:0], c.CPUs[:0]
	c.Memory, c.End, c.Priority = c.Memory[:0], c.End[:0], c.Priority[:0]
	c.Demand, c.Level, c.Ending = c.Demand[:0], c.Level[:0], c.Ending[:0]
	p.timeLimits = 0
	for job := range allocated {
		p.timeLimits = mix(p.timeLimits, uint64(job.Spec.TimeLimit))
		level, ending := p.levels.of(p.gate.levelOf(job.Spec)), uint8(0)
		end, priority := abi.Never, p.order.Of(job)
		if at, limited := job.ExpectedEnd(); limited {
			if since := job.Paused().Since; !since.IsZero() {
				at = at.Add(p.now.Sub(since))
			}
			end = max(at.UnixMilli(), p.Now+overdue.Milliseconds())
		}
		if job.State == core.JobCompleting {
			end, ending = p.Now+overdue.Milliseconds(), 1
		}
		for i := range job.Placements {
			row, known := p.rows[job.Placements[i].Node]
			if !known {
				continue
			}
			held := p.owners.holds(job, job.Placements[i])
			c.Job = append(c.Job, uint64(job.ID))
			c.Node = append(c.Node, row)
			c.CPUs = append(c.CPUs, held.CPUs)
			c.Memory = append(c.Memory, mebibytes(held.MemoryMiB))
			c.End = append(c.End, end)
			c.Priority = append(c.Priority, priority)
			c.Demand = append(c.Demand, p.demands.of(&p.Demands, demand{gres: held.Gres}))
			c.Level = append(c.Level, level)
			c.Ending = append(c.Ending, ending)
		}
	}
}

// intern adds a string to the dictionary.
func (p *picture) intern(s string) uint32 {
	p.StringBytes = append(p.StringBytes, s...)
	p.StringEnds = append(p.StringEnds, uint32(len(p.StringBytes)))
	return uint32(len(p.StringEnds) - 1)
}

// sharedString adds a string to the dictionary once, so that equal strings have equal numbers.
func (p *picture) sharedString(s string) uint32 {
	at, known := p.strings[s]
	if !known {
		at = p.intern(s)
		p.strings[s] = at
	}
	return at
}

// mebibytes fits an amount into a column; 4 PiB is more than any node has.
func mebibytes(amount uint64) uint32 { return uint32(min(amount, math.MaxUint32)) }

func limitSeconds(limit time.Duration) uint32 {
	if limit == core.Unlimited {
		return abi.NoLimit
	}
	return uint32(min(limit/time.Second, math.MaxUint32-1))
}

// seedOf derives a policy's randomness from the cycle's number (splitmix64), so that a
// cycle can be replayed.
func seedOf(cycle uint64) uint64 {
	z := cycle + 0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
