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
	var widest uint32
	var shards, divided float64
	for _, group := range nodes {
		widest = max(widest, group.Capacity.CPUs)
		if gres := group.Capacity.Gres; gres.Count(core.GresShard) > 0 {
			shards += float64(group.Count) * float64(gres.Count(core.GresShard))
			divided += float64(group.Count) * float64(gres.Count(core.GresGPU))
		}
	}
	size := func(job Job) (gpus float64) {
		for part := range job.components() {
			shape := part.gpuShape(widest)
			gpus += float64(part.spec(widest).Nodes) * (float64(shape.gpus) + float64(shape.shards)*divided/max(shards, 1))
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
	policy := &observed{Plugin: config.Policy}
	s, sched, err := begin(trace, config, policy)
	if err != nil {
		return nil, err
	}
	if err := s.setPeerPreemption(false); err != nil {
		return nil, err
	}
	tooLarge := map[core.Resources]bool{} // for good, because no job ends
	for s.submitted < len(trace.Jobs) {
		job := &trace.Jobs[s.submitted]
		least := core.Resources{CPUs: job.CPUsPerTask, MemoryMiB: job.MemoryMiB, Gres: job.Gres}
		if tooLarge[least] {
			s.submitted++
			continue
		}
		s.now = epoch.Add(job.Submit)
		if err := s.submit(job.Submit); err != nil {
			return nil, err
		}
		if err := s.schedule(ctx, sched, policy); err != nil {
			return nil, fmt.Errorf("job %d of the packing test: %w", s.submitted, err)
		}
		tooLarge[least] = s.waiting() > 0 && !s.fitsAnyNode(least)
		if err := s.dropPending(); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if config.Progress != nil {
			config.Progress(s.submitted)
		}
	}
	meter, placed := &s.account.gpus, len(s.account.started)
	meter.note(s)
	return &PackingResult{
		Policy: policy.Name(), Placed: placed, Dropped: len(trace.Jobs) - placed,
		GPUs: meter.result(meter.now, time.Second), Fallbacks: sched.Stats().Fallbacks,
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
	for id := range s.indices {
		if _, started := s.account.started[id]; started {
			continue
		}
		if _, err := s.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "simulation"}); err != nil {
			return err
		}
	}
	clear(s.indices)
	s.ends, s.componentEnds = nil, nil
	return nil
}
