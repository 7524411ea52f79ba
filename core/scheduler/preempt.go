package scheduler

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// preempt takes over that jobs make way for one that waits, if the picture says that they do.
// Whether it is enough, the state knows.
func (l *ledger) preempt(plan *abi.Plan, proposal abi.Proposal, number uint32) *illegal {
	c, rows := l.picture.jobs[proposal.Job], plan.NodesOf(proposal)
	if uint32(len(rows)) != c.nodes {
		return breach(strikeWrongNodes, "the plan preempts for job %s on %d nodes, but the job requests %d", c.job.DisplayID(), len(rows), c.nodes)
	}
	if wrong := l.checkPlaces(c, rows, number); wrong != nil {
		return wrong
	}
	if end := uint64(proposal.FirstVictim) + uint64(proposal.VictimCount); end > uint64(len(plan.Victims)) || proposal.VictimCount == 0 {
		return breach(strikeMalformed, "the jobs to preempt for job %s are outside the plan", c.job.DisplayID())
	}
	running, level := &l.picture.Running, l.picture.Jobs.Level[proposal.Job]
	var victims []core.JobID
	for _, row := range plan.VictimsOf(proposal) {
		if uint64(row) >= uint64(running.Len()) {
			return breach(strikeWrongVictims, "placement %d of %d is out of range in a preemption for job %s", row, running.Len(), c.job.DisplayID())
		}
		id := core.JobID(running.Job[row])
		allowed := l.picture.Levels.May(level, running.Level[row]) || l.picture.MayPreemptPeer(proposal.Job, row)
		if running.Ending[row] != 0 || !allowed || slices.Contains(victims, id) {
			return breach(strikeWrongVictims, "job %d cannot be preempted by job %s, is ending or is listed twice", id, c.job.DisplayID())
		}
		victims = append(victims, id)
	}
	l.tell(proposal.Job, core.ReasonResources)
	l.preempts = append(l.preempts, core.Preempt{Start: core.Start{Job: c.job.ID, Nodes: l.picture.names(rows), Partition: c.elsewhere()}, Victims: victims})
	return nil
}

// names returns the names of nodes by row.
func (p *picture) names(rows []uint32) []string {
	names := make([]string, len(rows))
	for i, row := range rows {
		names[i] = p.nodes[row].Name
	}
	return names
}
