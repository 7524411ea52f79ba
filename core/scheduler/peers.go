package scheduler

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// drawPeers fills the columns of abi.InputPeers.
func (p *picture) drawPeers(of scene) {
	running, row := &p.Running, 0
	p.Jobs.Peers, running.Peers = make([]uint32, len(p.jobs)), make([]uint32, running.Len())
	for i, c := range p.jobs {
		p.Jobs.Peers[i] = p.gate.rules.PeerGroup(c.spec.Partition)
	}
	for job := range of.Allocated() {
		for group := p.victimGroup(job); row < running.Len() && running.Job[row] == uint64(job.ID); row++ {
			running.Peers[row] = group
		}
	}
}

// victimGroup returns the peer group for whose jobs this policy may preempt a running job, or 0.
func (p *picture) victimGroup(job *core.Job) uint32 {
	rules := p.gate.rules
	if !p.inputs.has(abi.InputPeers) || rules.PeerGroup(job.Spec.Partition) == 0 {
		return 0
	}
	return rules.VictimGroup(job, p.gate.classes.Of(rules, job.Spec).Level)
}
