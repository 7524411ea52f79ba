package dispatch

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// A registration from another boot or spool ends the jobs that the spool does not have. This file decides when it may,
// and as of when.

// checkTakeover keeps an agent with another spool from a node with jobs while the node's own agent may still
// reconnect: just after an election, or until the node is down if the newcomer is a known duplicate.
func (t *leaderTerm) checkTakeover(newcomer *wire.RegisterNode) error {
	node := t.view().Node(newcomer.GetName())
	if node == nil || node.Jobs == 0 || node.BootID == "" || sameSpool(node, newcomer) {
		return nil
	}
	t.mu.Lock()
	duplicate, seen := t.duplicates[node.Name]
	t.mu.Unlock()
	otherIsDuplicate := seen && duplicate != newcomer.GetAgent()
	ownerIsOverdue := !seen && time.Since(t.began) > replaceAfterHeartbeats*t.config.Heartbeat
	if otherIsDuplicate || ownerIsOverdue {
		return nil
	}
	return core.Errorf(core.Conflict, "duplicate node name: node %s has jobs under an agent with another spool, at %s, which "+
		"may reconnect: give this one another name, or wait if it replaces that one", node.Name, node.Address)
}

// endJobsLostInOutage ends the jobs of a node that rebooted before this leader heard from it, as of the start of
// the controllers' outage. The registration would end them now, and bill them for the outage. It leaves out the jobs
// whose result a node will report.
func (s *session) endJobsLostInOutage(ctx context.Context, registration core.RegisterNode) error {
	t := s.term
	view := t.view()
	node := view.Node(registration.Name)
	if node == nil || node.BootID == "" || registration.BootID == "" || node.BootID == registration.BootID ||
		node.RegisteredAt.After(t.outage) {
		return nil
	}
	var lost core.ReportJobs
	for job := range view.JobsOn(node.Name) {
		ends := !job.Spec.On().NoKill && !state.AwaitsScript(job, view.Level())
		if job.BatchHost() == node.Name {
			ends = !s.spool.beforeReboot[attempt{job.ID, job.Attempt}]
		}
		if ends {
			lost.Reports = append(lost.Reports, core.JobReport{
				Job: job.ID, Attempt: job.Attempt, State: core.JobNodeFail, Reason: core.ReasonNodeDown,
				Message: "node " + node.Name + " rebooted or lost its spool while the job ran", EndedAt: t.outage,
			})
		}
	}
	if len(lost.Reports) == 0 {
		return nil
	}
	_, err := t.proposer.Propose(ctx, lost)
	return err
}
