// Package plancheck validates a plan against the scheduling input that it answers, without the cluster's state.
// Shadow policies, the plugin tools and package sdktest all use it. It also checks the actions of an automation.
package plancheck

import (
	"fmt"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Check returns an error if the controller would reject the plan: it starts a job too often, on the wrong number of
// nodes, twice on one node, on an ineligible node or on one without capacity, or it preempts a job that it may not.
// See also Components.
func Check(p *abi.Picture, plan *abi.Plan) error {
	encoded := make([]byte, plan.Size())
	plan.Encode(encoded)
	if _, err := abi.DecodePlan(encoded, p); err != nil {
		return err
	}
	cpus := append([]uint32(nil), p.Nodes.CPUsFree...)
	memory := append([]uint32(nil), p.Nodes.MemoryFree...)
	left := append([]uint32(nil), p.Jobs.Count...)
	alternatives := map[uint32][]uint32{}
	for _, rows := range p.Alternatives.Jobs() {
		for _, row := range rows {
			alternatives[row] = rows
		}
	}
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Preempt {
			if err := checkVictims(p, proposal.Job, plan.VictimsOf(proposal)); err != nil {
				return err
			}
		}
		if proposal.Kind != abi.Start {
			continue
		}
		j, on := proposal.Job, plan.NodesOf(proposal)
		id, shares := p.Jobs.ID[j], plan.SharesOf(proposal)
		var split abi.Split
		if p.Splittable(j) {
			split = p.SplitOf(j)
		}
		switch {
		case left[j] == 0:
			return fmt.Errorf("job %d is started more than %d times", id, p.Jobs.Count[j])
		case shares != nil && !split.Allows(shares):
			return fmt.Errorf("job %d is started with shares that are not its request", id)
		case shares == nil && len(on) != int(p.Jobs.Nodes[j]):
			return fmt.Errorf("job %d is started on %d nodes, but requests %d", id, len(on), p.Jobs.Nodes[j])
		}
		left[j]--
		for _, other := range alternatives[j] {
			if other != j && left[other] > 0 {
				left[other]--
			}
		}
		named := map[uint32]bool{}
		for i, n := range on {
			needCPUs, needMemory := p.Jobs.CPUs[j], p.Jobs.Memory[j]
			if shares != nil {
				needCPUs, needMemory = split.Cost.Of(shares[i])
			}
			switch {
			case named[n]:
				return fmt.Errorf("job %d is started twice on node %d", id, n)
			case p.Set(p.Jobs.Set[j])[n/64]>>(n%64)&1 == 0:
				return fmt.Errorf("job %d is started on node %d, which is not eligible for it", id, n)
			case cpus[n] < needCPUs || memory[n] < needMemory:
				return fmt.Errorf("job %d is started on node %d, which has %d CPUs and %d MiB left", id, n, cpus[n], memory[n])
			}
			named[n] = true
			cpus[n] -= needCPUs
			memory[n] -= needMemory
		}
	}
	return Components(p, plan)
}

func checkVictims(p *abi.Picture, job uint32, victims []uint32) error {
	full, seen := p.Complete(), map[uint64]bool{}
	for _, row := range victims {
		id := p.Running.Job[row]
		if seen[id] || !full.Levels.May(full.Jobs.Level[job], full.Running.Level[row]) && !full.MayPreemptPeer(job, row) {
			return fmt.Errorf("job %d cannot be preempted for job %d, or is named twice", id, p.Jobs.ID[job])
		}
		seen[id] = true
	}
	return nil
}
