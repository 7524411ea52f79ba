package cluster

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// This file applies core.JobRules to requests.

// ApplyDefaults notes which options an assigned submission has omitted, and completes it if it has one partition.
func (r *Rules) ApplyDefaults(s *core.Submission) {
	job := &s.Spec
	if job.Validate() != nil {
		return
	}
	var omitted core.Omitted
	if !job.RequestsMemory() {
		omitted |= core.OmittedMemory
	}
	if job.CPUsPerTask == 1 && job.On().CPUsPerGPU == 0 && !slices.Contains(s.Options, "cpus-per-task") {
		omitted |= core.OmittedCPUs
	}
	if s.Options != nil && !slices.Contains(s.Options, "nodes") && job.On().NodeList == "" {
		omitted |= core.OmittedNodes
	}
	if !job.Exclusive {
		omitted |= core.OmittedExclusive
	}
	if len(s.Payload.Script) > 0 && !job.Requeue && !job.NoRequeue {
		omitted |= core.OmittedRequeue
	}
	if job.SetOmitted(omitted); job.On().Partitions == "" { // of a list, Apply chooses the first that accepts the job
		r.Complete(job)
	}
}

// Complete applies the job rules of a valid job's partition, in place of those of any earlier partition.
func (r *Rules) Complete(job *core.JobSpec) {
	switch p := r.partitions[job.Partition]; {
	case p == nil:
	case job.Omits(core.OmittedTime):
		r.Class(KeyOf(job)).complete(job)
	default:
		p.complete(job)
	}
}

func (p *Partition) complete(job *core.JobSpec) {
	job.RestoreRequest()
	if requeue := p.jobs.Requeue; job.Omits(core.OmittedRequeue) {
		job.Requeue, job.NoRequeue = requeue != nil && *requeue, requeue != nil && !*requeue
	}
	zero, standard, most := job.On().AllMemory, p.jobs.DefaultMemory, p.jobs.MaxMemory
	counted, zeroIsAll := p.jobs.CountsMemory(), !isRetiredOff(p.jobs.ZeroMeansAllMemory) && !job.Omits(core.OmittedMemoryLimit)
	if !zero {
		giveMemory(job, standard)
	} else if zeroIsAll && counted && most.PerCPU > 0 && !job.RequestsMemory() {
		job.Exclusive, most.PerCPU = true, 0 // all memory comes with all CPUs
	}
	giveMemory(job, most) // else it would have no limit
	all := counted && !job.RequestsMemory() && (standard.All || zero && zeroIsAll)
	if on := job.On(); on.NodeMemory != all || on.UncountedMemory == counted || on.ExactMemory || on.Layout.WholeCores {
		on = editTerms(job)
		on.NodeMemory, on.UncountedMemory, on.ExactMemory, on.Layout.WholeCores = all, !counted, false, false
	}
	p.restrict(job)
	if p.jobs.CPUsPerGPU > 0 && job.Omits(core.OmittedCPUs) && hasGPUs(job) { // last: as in Slurm, max_memory does not multiply it
		editTerms(job).CPUsPerGPU = p.jobs.CPUsPerGPU
	}
}

func giveMemory(job *core.JobSpec, m core.MemoryRule) {
	switch {
	case job.RequestsMemory():
	case m.PerGPU > 0 && hasGPUs(job):
		editTerms(job).MemPerGPU = m.PerGPU
	default:
		job.MemoryMiB, job.MemPerCPU = m.PerNode, m.PerCPU
	}
}

// restrict gives a job whole nodes or cores where all get them, and the CPUs that its memory requires.
func (p *Partition) restrict(job *core.JobSpec) {
	job.Exclusive = job.Exclusive || p.jobs.GivesWholeNodes()
	if *p.jobs.ExclusiveUser && !job.Exclusive && !job.On().ExclusiveUser {
		job.SetOmitted(job.From().Omitted | core.OmittedExclusiveUser)
		editTerms(job).ExclusiveUser = true
	}
	if p.jobs.GivesWholeCores() {
		editTerms(job).Layout.WholeCores = true
	}
	if whole := p.jobs.ExclusiveMemory; job.Exclusive && whole != nil && !*whole {
		editTerms(job).ExactMemory = true
	}
	most := p.jobs.MaxMemory.PerCPU
	if most == 0 {
		return
	}
	bounded := func(cpus uint64) uint32 { return uint32(min(cpus, core.MaxCPUsPerTask)) }
	size := job.Size()
	if factor := ceilDiv(size.MemPerCPU, most); factor > 1 {
		for _, cpus := range []*uint32{&size.CPUsPerTask, &size.CPUsPerNode, &size.CPUsPerGPU} {
			*cpus = bounded(uint64(*cpus) * factor)
		}
		size.MemPerCPU = ceilDiv(size.MemPerCPU, factor)
	}
	if cpus := bounded(ceilDiv(size.MemoryMiB, most)); cpus > size.CPUsPerTask {
		size.CPUsPerNode = max(size.CPUsPerNode, cpus)
	}
	if old := job.Size(); size != old {
		editTerms(job).Unscaled = &core.Unscaled{
			CPUsPerTask: old.CPUsPerTask, CPUsPerNode: old.CPUsPerNode, CPUsPerGPU: old.CPUsPerGPU, MemPerCPU: old.MemPerCPU,
		}
		job.Resize(size)
	}
}

// excessMemory returns a Denied error if a job has too much memory even on the most nodes that it accepts.
func (p *Partition) excessMemory(job *core.JobSpec) error {
	most := p.jobs.MaxMemory
	if most.PerNode == 0 && most.PerGPU == 0 {
		return nil
	}
	need := job.PerNode(job.MostNodes())
	if most.PerNode > 0 && need.MemoryMiB > most.PerNode {
		return core.Refuse(core.Denied, "partition_memory_limit", p.Name, most.PerNode, "node", need.MemoryMiB)
	}
	if gpus := uint64(need.Gres.Count("gpu")); most.PerGPU > 0 && gpus > 0 && ceilDiv(need.MemoryMiB, gpus) > most.PerGPU {
		return core.Refuse(core.Denied, "partition_memory_limit", p.Name, most.PerGPU, "GPU", ceilDiv(need.MemoryMiB, gpus))
	}
	return nil
}

func ceilDiv(a, b uint64) uint64 { return (a + b - 1) / b }

func hasGPUs(job *core.JobSpec) bool { return job.PerNode(1).Gres.Count("gpu") > 0 }

// editTerms gives the job a copy of its terms, since specs share them.
func editTerms(job *core.JobSpec) *core.Terms {
	terms := *job.On()
	job.Terms = &terms
	return job.Terms
}
