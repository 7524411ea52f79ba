package plancheck

import (
	"math/bits"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Stranded returns the rows of the jobs that a valid plan leaves pending, without a reason text, although
// each could start on idle nodes. Nodes do not count as idle if the plan may be keeping them: for a job that
// it mentions and that does not fit yet, or that it explains and reserves.
func Stranded(p *abi.Picture, plan *abi.Plan) (jobs []uint32) { return besideIdle(p, plan, false) }

// BesideIdle is Stranded with the jobs for which the plan gives a reason.
func BesideIdle(p *abi.Picture, plan *abi.Plan) (jobs []uint32) { return besideIdle(p, plan, true) }

func besideIdle(p *abi.Picture, plan *abi.Plan, withExplained bool) (jobs []uint32) {
	a := aftermath{idle: idleNodes(p, plan), fitting: map[request]bool{}}
	if !slices.ContainsFunc(a.idle, func(word uint64) bool { return word != 0 }) {
		return nil
	}
	a.Cycle = cycle.New(p)
	explained := make([]bool, p.Jobs.Len())
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start {
			a.StartOnGPUs(proposal.Job, plan.NodesOf(proposal), plan.SharesOf(proposal), plan.GPUsOf(proposal))
		}
		if proposal.Kind == abi.Preempt || proposal.Reason == abi.BecausePolicy && plan.ReasonOf(proposal) != "" {
			explained[proposal.Job] = true
		}
	}
	a.excludeKeptNodes(plan, explained)
	for job := range uint32(p.Jobs.Len()) {
		if (withExplained || !explained[job]) && a.pending(job) && a.fits(job, true) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// idleNodes returns the set of nodes that run nothing, before and after the plan.
func idleNodes(p *abi.Picture, plan *abi.Plan) []uint64 {
	idle := make([]uint64, p.SetWords())
	for n, free := range p.Nodes.CPUsFree {
		if free == p.Nodes.CPUs[n] {
			idle[n/64] |= 1 << (n % 64)
		}
	}
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start || proposal.Kind == abi.Preempt {
			for _, n := range plan.NodesOf(proposal) {
				idle[n/64] &^= 1 << (n % 64)
			}
		}
	}
	return idle
}

// aftermath is the cluster after a plan's starts.
type aftermath struct {
	*cycle.Cycle
	idle    []uint64
	fitting map[request]bool // caches fits
}

type request struct {
	set, nodes, cpus, memory, demand uint32
	onlyIdle                         bool
}

func (a *aftermath) pending(job uint32) bool { return a.Left(job) > 0 && a.Permits(job) }

func (a *aftermath) excludeKeptNodes(plan *abi.Plan, explained []bool) {
	kept := map[uint32]bool{} // by node set
	for _, proposal := range plan.Proposals {
		job, set := proposal.Job, a.Jobs.Set[proposal.Job]
		if kept[set] || !a.pending(job) {
			continue
		}
		if explained[job] && proposal.Kind != abi.Skip || !explained[job] && !a.fits(job, false) {
			kept[set] = true
			for i, word := range a.Set(set) {
				a.idle[i] &^= word
			}
		}
	}
}

func (a *aftermath) fits(job uint32, onlyIdle bool) bool {
	if a.ComponentsOf(job) != nil { // it may be waiting for the others
		return false
	}
	j := &a.Jobs
	r := request{j.Set[job], j.Nodes[job], j.CPUs[job], j.Memory[job], j.Demand[job], onlyIdle}
	if fits, known := a.fitting[r]; known {
		return fits
	}
	missing := r.nodes
	for i, word := range a.Set(r.set) {
		if onlyIdle {
			word &= a.idle[i]
		}
		for ; word != 0 && missing > 0; word &= word - 1 {
			n := uint32(64*i + bits.TrailingZeros64(word))
			if a.Free.CPUs[n] >= r.cpus && a.Free.Memory[n] >= r.memory && (r.demand == 0 || a.Suits(n, r.demand)) {
				missing--
			}
		}
	}
	a.fitting[r] = missing == 0
	return missing == 0
}
