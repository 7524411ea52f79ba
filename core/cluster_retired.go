package core

import "slices"

// WithoutRetiredKeys returns the specification without the keys that have no effect from feature level 10. Their fields
// remain, in their order, because stored logs and snapshots have them and the state's digest covers that JSON.
func (s *ClusterSpec) WithoutRetiredKeys() ClusterSpec {
	spec := *s
	spec.Jobs.clearRetiredKeys()
	spec.Partitions = slices.Clone(spec.Partitions)
	for i := range spec.Partitions {
		spec.Partitions[i].Jobs.clearRetiredKeys()
	}
	spec.Priority.SlurmSprio = nil
	slurm := &spec.Slurm
	slurm.Strict = false
	slurm.PrivateTmpDir, slurm.ForwardInterrupt, slurm.KillAfterTerm, slurm.CoreForEachCPU = nil, nil, nil, nil
	return spec
}

func (r *JobRules) clearRetiredKeys() {
	r.ZeroMeansAllMemory, r.PreferMostNodes, r.RequeueFinishedElements = nil, nil, nil
	r.SlurmTimeLimits, r.RecountLicenses, r.ReportLostAccess = nil, nil, nil
}
