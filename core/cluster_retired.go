package core

import "slices"

// WithoutRetiredKeys returns the specification without the keys that have no effect from feature level 10. Their fields
// remain, in their order, because stored logs and snapshots have them and the state's digest covers that JSON.
func (s *ClusterSpec) WithoutRetiredKeys() ClusterSpec {
	spec := *s
	spec.KeepRetiredKeys(&ClusterSpec{})
	return spec
}

// KeepRetiredKeys gives the retired keys the values that they have in the specification that this one replaces. No file
// can set them, but a cluster obeys them until it reaches feature level 10.
func (s *ClusterSpec) KeepRetiredKeys(current *ClusterSpec) {
	s.Jobs.keepRetiredKeys(current.Jobs)
	rules := make(map[string]JobRules, len(current.Partitions))
	for _, p := range current.Partitions {
		rules[p.Name] = p.Jobs
	}
	s.Partitions = slices.Clone(s.Partitions)
	for i := range s.Partitions {
		s.Partitions[i].Jobs.keepRetiredKeys(rules[s.Partitions[i].Name])
	}
	s.Priority.SlurmSprio = current.Priority.SlurmSprio
	to, from := &s.Slurm, &current.Slurm
	to.Strict, to.PrivateTmpDir, to.ForwardInterrupt = from.Strict, from.PrivateTmpDir, from.ForwardInterrupt
	to.KillAfterTerm, to.CoreForEachCPU = from.KillAfterTerm, from.CoreForEachCPU
}

func (r *JobRules) keepRetiredKeys(from JobRules) {
	r.ZeroMeansAllMemory, r.PreferMostNodes = from.ZeroMeansAllMemory, from.PreferMostNodes
	r.RequeueFinishedElements, r.SlurmTimeLimits = from.RequeueFinishedElements, from.SlurmTimeLimits
	r.RecountLicenses, r.ReportLostAccess = from.RecountLicenses, from.ReportLostAccess
}
