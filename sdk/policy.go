package sdk

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Cycle is one scheduling cycle: the scheduling input, the remaining free resources, and the methods that add
// proposals to the plan.
type Cycle = cycle.Cycle

// Schedule schedules one cycle: it reads the cycle's input and makes proposals through the cycle's methods.
// It must keep nothing in memory between calls, and return equal plans for equal inputs.
type Schedule = func(*Cycle)

// Policy is a scheduling policy: it orders the queue and chooses nodes. Use it where a [Rule] is not enough. Only Info
// is required; package backfill supplies the defaults. Jobs and nodes are identified by their rows in the scheduling
// input.
type Policy struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi. Unless Schedule
	// is set, abi.InputShares, abi.InputComponents and abi.InputAlternatives are implied.
	Inputs []string

	// Defer keeps a job pending in this cycle by returning the reason, which users see; "" lets it be scheduled.
	// A deferred job gets no reservation and blocks no other job.
	Defer func(c *Cycle, job uint32) (reason string)

	// Priority orders the queue: highest first, then lowest ID. The default is the priority in the scheduling
	// input.
	Priority func(c *Cycle, job uint32) int64

	// BackfillPriority orders the jobs behind the backfill reservation, highest first. By default they keep their
	// order.
	BackfillPriority func(c *Cycle, job uint32) int64

	// Estimate returns a job's expected run time in seconds, for backfill. By default it is the time limit.
	Estimate func(c *Cycle, job uint32) uint32

	// Filter reports whether the job may run on the node. It is called for eligible nodes that have enough
	// free resources. By default all of them are allowed.
	Filter func(c *Cycle, job, node uint32) bool

	// Score ranks the nodes that have enough free resources, highest first. The default is best fit.
	Score func(c *Cycle, job, node uint32) int64

	// Select chooses the node set of a multi-node job. By default it gets the nodes with the best scores.
	Select func(c *Cycle, job uint32, from *backfill.Candidates) backfill.Selection

	// Victims chooses the running jobs to preempt for a pending job, and the nodes on which that job then
	// starts. The default is backfill.Victims, which preempts as few as possible.
	Victims func(c *Cycle, job uint32) (nodes, victims []uint32)

	// PeerVictims is Victims for jobs of the same partition. It requires abi.InputPeers.
	PeerVictims func(c *Cycle, job uint32, search backfill.VictimSearch) (nodes, victims []uint32)

	// GPUScore ranks the GPUs of a node that can hold a job's shards, highest first; gpu is an index into
	// Cycle.GPUs(node).Free. The default prefers the fullest GPU. The default also breaks ties, and applies on a node
	// whose GPUs are reserved for a pending job.
	GPUScore func(c *Cycle, job, node uint32, gpu int) int64

	// LicenseVictimScore ranks the running jobs that a job may preempt for licenses, highest first; row is an index
	// into Cycle.Running. Ties go to the lowest priority, then to the youngest job.
	LicenseVictimScore func(c *Cycle, job, row uint32) int64

	// Schedule replaces the whole algorithm; the other scheduling functions are then ignored. It can call
	// backfill.Schedule, whose Options have those functions and more.
	Schedule Schedule
}

// AllInputs returns Inputs with the implied ones.
func (p Policy) AllInputs() []string {
	if p.Schedule != nil {
		return p.Inputs
	}
	return withInputs(p.Inputs, abi.InputShares, abi.InputComponents, abi.InputAlternatives)
}

// withInputs returns inputs plus the implied ones that it lacks. It does not modify the caller's slice.
func withInputs(inputs []string, implied ...string) []string {
	for _, input := range implied {
		if !slices.Contains(inputs, input) {
			inputs = append(slices.Clip(inputs), input)
		}
	}
	return inputs
}

// Run runs one cycle natively, with the same result as in a guest. It does not modify the input.
func (p Policy) Run(picture *abi.Picture) *abi.Plan {
	picture = picture.Select(p.AllInputs())
	defer nameUndeclared(p.AllInputs(), abi.InputJobs, abi.InputRunning, abi.InputLabels, abi.InputLoad)
	if p.Schedule != nil {
		return Run(p.Schedule, picture)
	}
	return Run(func(c *Cycle) {
		backfill.Schedule(c, backfill.Options{
			Defer:              p.Defer,
			Priority:           p.Priority,
			BackfillPriority:   p.BackfillPriority,
			Estimate:           p.Estimate,
			Filter:             p.Filter,
			Score:              p.Score,
			Select:             p.Select,
			Victims:            p.Victims,
			PeerVictims:        p.PeerVictims,
			GPUScore:           p.GPUScore,
			LicenseVictimScore: p.LicenseVictimScore,
		})
	}, picture)
}

// Run runs a schedule function natively, with the same result as in a guest. It does not modify the input.
func Run(schedule Schedule, picture *abi.Picture) *abi.Plan {
	c := cycle.New(picture)
	schedule(c)
	return c.Plan()
}

func (p Policy) describe() []byte     { return p.manifest(abi.KindPolicy, p.AllInputs(), nil, "") }
func (p Policy) configure() Configure { return p.Configure }

func (p Policy) work(request, out []byte) []byte {
	picture, err := abi.OpenPicture(request)
	if err != nil {
		panic("open the scheduling input: " + err.Error())
	}
	plan := p.Run(picture)
	size := plan.Size()
	if size > cap(out) {
		out = make([]byte, size+size/4)
	}
	out = out[:size]
	plan.Encode(out)
	return out
}
