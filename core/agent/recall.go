package agent

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// recallTimeouts extends the wait for the welcome, while the leader stores the results of all its nodes.
const recallTimeouts = 6

// deliver sends the end of an attempt to the leader, and keeps it for a cluster that is rebuilt from a backup.
func (a *Agent) deliver(report core.JobReport) {
	a.outbox.add(report)
	a.logSpoolFailure(spool.Reported(report), a.spool.KeepResult(report))
}

func (a *Agent) logSpoolFailure(attempt spool.Attempt, err error) {
	if err != nil {
		a.logger.Debug("job not kept for a rebuild", "job", attempt.Job, "attempt", attempt.Number, "error", err)
	}
}

// recalled answers a Recall. A spool that cannot be read must not keep the node out of the cluster.
func (a *Agent) recalled() *wire.AgentMessage {
	all, err := a.spool.Recall()
	if err != nil {
		a.logger.Warn("results for the rebuilt cluster are incomplete", "error", err)
	}
	return &wire.AgentMessage{Kind: &wire.AgentMessage_Recalled{Recalled: all}}
}

// keepTimeLimit notes a job's newest time limit for a cluster that is rebuilt from a backup with an older one.
func (a *Agent) keepTimeLimit(j *job) {
	err := a.obstacles.useSpool(func() error {
		j.keepsLimit.Lock()
		defer j.keepsLimit.Unlock()
		j.mu.Lock()
		order := j.limit
		j.mu.Unlock()
		return a.spool.KeepTimeLimit(order)
	})
	a.logSpoolFailure(j.attempt, err)
}

// keepCancellation notes that a job must not run again, for a cluster that is rebuilt from a backup in which it may.
func (a *Agent) keepCancellation(j *job, order *wire.Terminate) {
	a.logSpoolFailure(j.attempt, a.obstacles.useSpool(func() error { return a.spool.KeepCancellation(order) }))
}
