package cluster

import "github.com/rowelhq/rowel/core"

// PeerGroup returns a number that identifies the partition if it sets preempt_peers, and otherwise 0.
func (r *Rules) PeerGroup(partition string) uint32 {
	for i := range r.spec.Partitions {
		if p := &r.spec.Partitions[i]; p.PreemptPeers && p.Name == partition {
			return uint32(i + 1)
		}
	}
	return 0
}

// VictimGroup returns the PeerGroup whose jobs may preempt a running job of the given level, or 0. The limit on
// restarts ends a preemption loop whatever the policy does.
func (r *Rules) VictimGroup(job *core.Job, level Level) uint32 {
	ends := level.Preempt == core.PreemptRequeue || level.Preempt == core.PreemptCancel
	if !ends || level.Also != nil || job.Attempt%core.AttemptsBetweenRestores > *r.JobRules(job.Spec.Partition).MaxPeerRestarts {
		return 0
	}
	return r.PeerGroup(job.Spec.Partition)
}
