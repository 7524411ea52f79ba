package abi

// MayPreemptPeer reports whether a pending job may preempt the job of a running row as its peer: both are in one
// partition that sets preempt_peers, and the running job's QOS does not preempt the other's. It requires InputPeers.
func (p *Picture) MayPreemptPeer(job, row uint32) bool {
	jobs, running := &p.Jobs, &p.Running
	if len(jobs.Peers) == 0 || len(running.Peers) == 0 || jobs.Peers[job] == 0 || jobs.Peers[job] != running.Peers[row] {
		return false
	}
	return len(p.Levels.Over) == 0 || !p.Levels.May(valueAt(running.Level, row), valueAt(jobs.Level, job))
}

// valueAt reads a column that is left out if all its values are 0.
func valueAt(column []uint32, row uint32) uint32 {
	if len(column) == 0 {
		return 0
	}
	return column[row]
}
