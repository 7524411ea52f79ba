package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// PackingResult is the state at the end of a packing test.
type PackingResult struct {
	Policy          string
	Placed, Dropped int // jobs
	GPUs            GPUResult
	Fallbacks       uint64 // cycles in which the policy failed
}

// maxResampled bounds the jobs of a packing test.
const maxResampled = 1_000_000

// Resample returns the jobs of a packing test, which request a multiple of the nodes' GPUs. As in Weng et al. (USENIX ATC
// 2023), the trace is shuffled, and then cut short or extended by jobs drawn from it at random.
func (t *Trace) Resample(nodes []Nodes, fill float64, seed uint64) (*Trace, error) {
	widest := widestOf(nodes)
	var shards, divided float64
	for _, group := range nodes {
		if gres := group.Capacity.Gres; gres.Count(core.GresShard) > 0 {
			shards += float64(group.Count) * float64(gres.Count(core.GresShard))
			divided += float64(group.Count) * float64(gres.Count(core.GresGPU))
		}
	}
	size := func(job Job) (gpus float64) {
		for part := range job.components() {
			spec := part.spec(widest)
			shape := gpuShapeOf(&spec)
			gpus += float64(spec.Nodes) * (float64(shape.gpus) + float64(shape.shards)*divided/max(shards, 1))
		}
		return gpus
	}
	left := fill * float64(countGPUs(nodes))
	if left == 0 || !slices.ContainsFunc(t.Jobs, func(job Job) bool { return size(job) > 0 }) {
		return nil, core.Errorf(core.Invalid, "no GPUs to pack: the test requires nodes with GPUs, and jobs that request them")
	}
	rng, out := rand.New(rand.NewPCG(seed, 0)), &Trace{}
	for order := rng.Perm(len(t.Jobs)); len(out.Jobs) < maxResampled; order = order[1:] {
		if len(order) == 0 {
			order = []int{rng.IntN(len(t.Jobs))}
		}
		job := t.Jobs[order[0]]
		if left -= size(job); left < 0 {
			return out, nil
		}
		job.Submit, job.Limit = time.Duration(len(out.Jobs))*time.Second, core.Unlimited
		out.Jobs = append(out.Jobs, job)
	}
	return nil, core.Errorf(core.Invalid, "packing test too large: the limit is %d jobs; use fewer nodes", maxResampled)
}

// Pack runs a packing test on a trace from Resample. Each job gets one scheduling cycle, and is dropped if that does not
// start it, or at once if its request is known to fit no node. No job ends or is preempted. Config.Operations must be nil.
func Pack(ctx context.Context, trace *Trace, config Config) (*PackingResult, error) {
	if config.Operations != nil {
		return nil, core.Errorf(core.Invalid, "a packing test has no automations, faults, checkpoints or preemption: remove those options")
	}
	// No policy preempts in this specification, and a job that fits no node gets its cycle.
	config.Spec = &core.ClusterSpec{Jobs: core.JobRules{RefuseInfeasible: new(false)}}
	s, err := begin(trace.Workload(config.Nodes, nil), config)
	if err != nil {
		return nil, err
	}
	tooLarge, placed := map[core.Resources]bool{}, 0 // for good, because no job ends
	for i := range trace.Jobs {
		job, arrival := &trace.Jobs[i], s.arrivals.pop()
		least := core.Resources{CPUs: job.CPUsPerTask, MemoryMiB: job.MemoryMiB, Gres: job.Gres}
		if tooLarge[least] {
			continue
		}
		s.now = s.epoch.Add(arrival.at)
		if err := s.submit(ctx, arrival); err != nil {
			return nil, err
		}
		if err := s.schedule(ctx); err != nil {
			return nil, fmt.Errorf("job %d of the packing test: %w", i+1, err)
		}
		tooLarge[least], placed = s.waiting() > 0 && !s.fitsAnyNode(least), placed+len(s.ends)
		if err := s.dropPending(); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if config.Progress != nil {
			config.Progress(i + 1)
		}
	}
	meter := &s.account.gpus
	meter.note(s)
	return &PackingResult{
		Policy: s.policies.Name(), Placed: placed, Dropped: len(trace.Jobs) - placed,
		GPUs: meter.result(meter.now, time.Second), Fallbacks: s.sched.Stats().Fallbacks,
	}, nil
}

func (s *simulation) fitsAnyNode(request core.Resources) bool {
	for node := range s.store.View().Nodes() {
		if request.FitsIn(node.Capacity.Minus(node.Allocated)) {
			return true
		}
	}
	return false
}

// dropPending cancels the jobs that have not started, and stops tracking the others, which never end.
func (s *simulation) dropPending() error {
	for id, j := range s.jobs {
		if j.running {
			continue
		}
		if _, err := s.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "simulation"}); err != nil {
			return err
		}
	}
	clear(s.jobs)
	s.ends, s.componentEnds = nil, nil
	return nil
}
