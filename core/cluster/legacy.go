package cluster

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// This file has what a specification meant below feature.OneBehaviour, which stored logs still need. The retired key
// slurm.strict selected the defaults of several others.

// NewLegacy is New for those levels. denies is true for a cluster that set slurm.strict below feature.SpecLevels.
func NewLegacy(spec *core.ClusterSpec, denies bool) *Rules {
	defaults := *spec
	if denies {
		PreserveStrictDefaults(&defaults)
	}
	r := newRules(spec, func(p *core.Partition) core.JobRules { return legacyJobRules(&defaults, p) })
	r.isLegacy, r.denies = true, denies && spec.Slurm.Strict
	r.proratesShards = *cmp.Or(spec.Priority.ProrateShards, new(!spec.Slurm.Strict))
	return r
}

// legacyJobRules also sets the retired keys that Apply reads.
func legacyJobRules(spec *core.ClusterSpec, p *core.Partition) core.JobRules {
	rules, own, all, strict := spec.JobRulesOf(p), &p.Jobs, &spec.Jobs, new(spec.Slurm.Strict)
	if !*strict {
		rules.Requeue = cmp.Or(own.Requeue, all.Requeue)
	}
	rules.RefuseInfeasible = cmp.Or(own.RefuseInfeasible, all.RefuseInfeasible, strict)
	rules.DenyOnLimit = cmp.Or(own.DenyOnLimit, all.DenyOnLimit, new(!*strict))
	rules.ZeroMeansAllMemory = cmp.Or(own.ZeroMeansAllMemory, all.ZeroMeansAllMemory, strict)
	rules.RequeueFinishedElements = cmp.Or(own.RequeueFinishedElements, all.RequeueFinishedElements, strict)
	rules.SlurmTimeLimits = cmp.Or(own.SlurmTimeLimits, all.SlurmTimeLimits, new(*strict && !*rules.DenyOnLimit))
	rules.RecountLicenses = cmp.Or(own.RecountLicenses, all.RecountLicenses, strict)
	return rules
}

// isRetiredOff reports whether a retired key of resolved job rules turns today's behaviour off.
func isRetiredOff(key *bool) bool { return key != nil && !*key }

// RequeuesOnlyRunning reports whether the requeue of an unfinished array leaves its finished elements alone.
func (r *Rules) RequeuesOnlyRunning(partition string) bool {
	return isRetiredOff(r.JobRules(partition).RequeueFinishedElements)
}

// IsNonStrict reports whether these are the rules of NewLegacy for a cluster without slurm.strict.
func (r *Rules) IsNonStrict() bool { return r.isLegacy && !r.spec.Slurm.Strict }

// Denies reports whether NewLegacy has used the defaults of PreserveStrictDefaults.
func (r *Rules) Denies() bool { return r.denies }

// PreserveStrictDefaults sets the unset keys whose defaults with slurm.strict changed at feature.SpecLevels to their
// earlier values.
func PreserveStrictDefaults(s *core.ClusterSpec) {
	if s.Slurm.Strict {
		s.Jobs.DenyOnLimit = cmp.Or(s.Jobs.DenyOnLimit, new(true))
		s.Priority.SlurmSprio = cmp.Or(s.Priority.SlurmSprio, new(false))
	}
}

// PreserveDefaultsOf sets the unset keys whose defaults changed at feature.UpgradedFrom to their values at an earlier
// level. Level 0 stands for a cluster that was founded later, and changes nothing.
func PreserveDefaultsOf(s *core.ClusterSpec, level uint32) {
	if level == 0 || level >= feature.UpgradedFrom {
		return
	}
	s.Jobs.StoreFailedEnvironments = cmp.Or(s.Jobs.StoreFailedEnvironments, new(false))
	s.Slurm.PrivateTmpDir = cmp.Or(s.Slurm.PrivateTmpDir, new(true))
	s.Slurm.ForwardInterrupt = cmp.Or(s.Slurm.ForwardInterrupt, new(true))
	s.Slurm.KillAfterTerm = cmp.Or(s.Slurm.KillAfterTerm, new(false))
	s.Slurm.CoreForEachCPU = cmp.Or(s.Slurm.CoreForEachCPU, new(true))
	if level == feature.Impersonation {
		s.Slurm.RootTokensActForOthers = cmp.Or(s.Slurm.RootTokensActForOthers, new(true))
	}
}

// Upgrade returns a specification as feature.OneBehaviour stores it: without retired keys, and with each other key
// whose value under these rules is not today's default.
func (r *Rules) Upgrade(legacy *core.ClusterSpec) core.ClusterSpec {
	spec := legacy.WithoutRetiredKeys()
	if !r.isLegacy {
		return spec
	}
	keep := func(key **bool, effective, standard bool) {
		if effective != standard {
			*key = &effective
		}
	}
	keep(&spec.Jobs.Requeue, *cmp.Or(r.jobs.Requeue, new(requeuesVictims(r.spec))), true)
	keep(&spec.Jobs.RefuseInfeasible, *r.jobs.RefuseInfeasible, true)
	keep(&spec.Jobs.DenyOnLimit, *r.jobs.DenyOnLimit, false)
	keep(&spec.Priority.ProrateShards, r.proratesShards, false)
	spec.Jobs.StoreFailedEnvironments = cmp.Or(spec.Jobs.StoreFailedEnvironments, r.spec.Jobs.StoreFailedEnvironments)
	spec.Slurm.RootTokensActForOthers = cmp.Or(spec.Slurm.RootTokensActForOthers, r.spec.Slurm.RootTokensActForOthers)
	return spec
}

// requeuesVictims reports whether preemption requeues any jobs. A legacy cluster without jobs.requeue did that, but did not
// requeue after a node failure. The key has no such value, and false would end the victims for good.
func requeuesVictims(spec *core.ClusterSpec) bool {
	inPartition := slices.ContainsFunc(spec.Partitions, func(p core.Partition) bool { return p.Preempt == core.PreemptRequeue })
	return inPartition || slices.ContainsFunc(spec.QOS, func(q core.QOS) bool { return q.Preempt == core.PreemptRequeue })
}
