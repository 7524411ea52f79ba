package input

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
)

// addSplits fills the columns of abi.InputShares. It runs after addReservations, whose rows it follows.
func (b *Builder) addSplits(w *window.Window) {
	p := &b.Picture
	p.Jobs.Split = buffer.Zeroed(p.Jobs.Split, len(w.Jobs))
	rows := make([]uint32, w.Queue.Match.Splits())
	for i, job := range w.Jobs {
		if job.Split == nil {
			continue
		}
		if rows[job.Split.Number] == 0 {
			rows[job.Split.Number] = p.Splits.Add(b.splitOf(job))
		}
		p.Jobs.Split[i] = rows[job.Split.Number]
	}
	promises := &p.Promises
	promises.Tasks, promises.Gres = make([]uint32, len(promises.Node)), make([]uint32, len(promises.Node))
	for i, row := range promises.Job {
		job, nodes := w.Jobs[row], len(promises.Nodes(i))
		if shares := w.Queue.Backfill.For(job).Shares; job.Split != nil && len(shares) == nodes {
			for k, share := range shares {
				at := int(promises.End[i]) - nodes + k
				promises.Tasks[at], promises.Gres[at] = job.Split.Part(share)
			}
		}
	}
}

// splitOf writes core.JobSpec.Need as the formula of abi.ShareCost.
func (b *Builder) splitOf(job *eligible.Candidate) abi.Split {
	s, spec, on := job.Split, job.Spec, job.Spec.On()
	unit := on.GresPerTask
	if on.GresPerJob != "" {
		unit = on.GresPerJob.Over(spec.SharedGres().Count)
	}
	cost := abi.ShareCost{
		MinCPUs: s.Split.Least().CPUs, UnitCPUs: on.CPUsPerGPU * unit.Count("gpu"),
		Demand:     b.gres.demandRow(&b.Picture.Demands, demand{gres: spec.Gres, whole: job.Whole}),
		UnitDemand: b.gres.demandRow(&b.Picture.Demands, demand{gres: unit}),
	}
	if !on.Overcommit {
		cost.TaskCPUs = spec.CPUsPerTask * max(spec.TasksPerGres(), 1)
	}
	if on.Layout.HoldsCores() && s.Threads > 1 {
		cost.CoreUse, cost.CoreCPUs = on.Layout.UsedThreads(s.Threads), s.Threads
	}
	perGPU := func(gres core.Gres) uint32 { return eligible.MiB(on.MemPerGPU * uint64(gres.Count("gpu"))) }
	switch {
	case on.UncountedMemory:
	case on.MemPerGPU > 0:
		cost.Memory, cost.UnitMemory = perGPU(spec.Gres), perGPU(unit)
	case spec.MemPerCPU > 0:
		cost.MemoryPerCPU = eligible.MiB(spec.MemPerCPU)
		if on.Layout.IdleThreadMemory && on.Layout.WholeCores && cost.CoreUse > 0 {
			cost.MemoryPerCPU = eligible.MiB(spec.MemPerCPU * uint64(cost.CoreCPUs/cost.CoreUse))
		}
	default:
		cost.Memory = eligible.MiB(spec.MemoryMiB)
	}
	return abi.Split{
		MinNodes: s.MinNodes, MaxNodes: s.MaxNodes, Tasks: s.Tasks, MaxTasks: s.MaxTasks, Gres: s.Gres, Cost: cost,
	}
}
