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
	// In the spool, the launches of wide jobs would displace the node's own results. It has those that must not start twice.
	for _, j := range a.registry.jobs() {
		if j.hosted != nil && !j.hosted.Spec.NoRequeue {
			all.Unfinished = append(all.Unfinished, wire.FromJob(j.hosted))
		}
	}
	return &wire.AgentMessage{Kind: &wire.AgentMessage_Recalled{Recalled: all}}
}

// keepLaunch notes an attempt for a cluster that is rebuilt from a backup without it. The result of a heterogeneous job's
// leader is that of all its components.
func (a *Agent) keepLaunch(launch *wire.Launch) error {
	components := launch.GetComponents()
	if len(components) == 0 || components[0].GetJob().GetId() != launch.GetJob().GetId() {
		return a.spool.KeepLaunch(launch.GetJob())
	}
	var others []*wire.Job
	for _, component := range components[1:] {
		others = append(others, component.GetJob())
	}
	return a.spool.KeepComponents(launch.GetJob(), others)
}

// keepLaunchElsewhere notes an attempt that must not start twice, for a rebuild in which its first node is lost.
func (a *Agent) keepLaunchElsewhere(launched *wire.Job) {
	attempt := spool.Attempt{Job: core.JobID(launched.GetId()), Number: launched.GetAttempt()}
	a.logSpoolFailure(attempt, a.obstacles.useSpool(func() error { return a.spool.KeepLaunch(launched) }))
}

// keepChanges notes a job's newest time limit and suspension for a cluster that is rebuilt from a backup with older ones.
func (a *Agent) keepChanges(j *job) {
	err := a.obstacles.useSpool(func() error {
		j.keepsChanges.Lock()
		defer j.keepsChanges.Unlock()
		j.mu.Lock()
		limit, suspension := j.limit, j.paused
		j.mu.Unlock()
		if limit != nil {
			if err := a.spool.KeepTimeLimit(limit); err != nil {
				return err
			}
		}
		if suspension == nil {
			return nil
		}
		return a.spool.KeepSuspension(suspension)
	})
	a.logSpoolFailure(j.attempt, err)
}

// keepCancellation notes why a job is stopped, for a cluster that is rebuilt from a backup in which it may still run.
func (a *Agent) keepCancellation(order *wire.Terminate) {
	attempt := spool.Attempt{Job: core.JobID(order.GetJob()), Number: order.GetAttempt()}
	a.logSpoolFailure(attempt, a.obstacles.useSpool(func() error { return a.spool.KeepCancellation(order) }))
}

// keepGrace notes that a job is preempted, although its script may yet exit by itself.
func (a *Agent) keepGrace(j *job) {
	a.keepCancellation(&wire.Terminate{
		Job: uint64(j.attempt.Job), Attempt: j.attempt.Number, Cause: wire.KillCause_KILL_CAUSE_PREEMPTION, IsGrace: true,
	})
}

// keepComponentEnd notes the end of a component, if its leader runs here.
func (a *Agent) keepComponentEnd(end *wire.ComponentEnd) {
	if j := a.registry.find(spool.ToAttempt(end.GetLeader())); j != nil {
		a.logSpoolFailure(j.attempt, a.obstacles.useSpool(func() error { return a.spool.KeepComponentEnd(end) }))
	}
}
