package core

import (
	"cmp"
	"math"
	"time"
)

// JobRules holds the defaults and limits for requests, of the cluster or of one partition. A partition inherits what
// it leaves unset. They require feature level 5.
type JobRules struct {
	// Requeue is the default for batch jobs: true for --requeue, false for --no-requeue. Unset, it is true.
	Requeue    *bool    `json:"requeue,omitempty"`
	WholeNodes *bool    `json:"whole_nodes,omitempty"`  // every job is exclusive
	WholeCores *bool    `json:"whole_cores,omitempty"`  // jobs share no core
	CPUsPerGPU uint32   `json:"cpus_per_gpu,omitempty"` // for jobs without --cpus-per-task and --cpus-per-gpu
	MinRunTime Duration `json:"min_run_time,omitempty"` // before preemption may cancel or requeue a job

	// MaxRequeueDelay bounds the wait of a job that is requeued again and again; see Backoff. It requires feature level 6.
	MaxRequeueDelay Duration `json:"max_requeue_delay,omitempty"`

	ReclaimLicenses *bool `json:"reclaim_licenses,omitempty"` // jobs preempt for licenses, not only for nodes

	// These are true if unset.
	CountMemory     *bool `json:"count_memory,omitempty"`     // jobs hold the memory that they request
	ExclusiveMemory *bool `json:"exclusive_memory,omitempty"` // exclusive jobs hold all memory, whatever they request
	YieldToTiers    *bool `json:"yield_to_tiers,omitempty"`   // a higher tier may preempt jobs, not only a QOS

	DefaultMemory MemoryRule `json:"default_memory,omitzero"` // for jobs that request no memory
	MaxMemory     MemoryRule `json:"max_memory,omitzero"`     // the most that a job may request

	Oversubscribe Oversubscribe `json:"oversubscribe,omitzero"` // jobs share CPUs if none are idle

	ZeroMeansAllMemory *bool `json:"zero_means_all_memory,omitempty" hcl:"-"` // retired; see ClusterSpec.WithoutRetiredKeys
	PreferMostNodes    *bool `json:"prefer_most_nodes,omitempty" hcl:"-"`     // retired

	// RefuseInfeasible refuses a job that no node could ever run; otherwise it waits. Unset, it is true.
	RefuseInfeasible *bool `json:"refuse_infeasible,omitempty"`

	RequeueFinishedElements *bool `json:"requeue_finished_elements,omitempty" hcl:"-"` // retired

	// DenyOnLimit refuses a job that alone exceeds a limit; otherwise it waits. Unset, it is false.
	DenyOnLimit *bool `json:"deny_on_limit,omitempty"`

	SlurmTimeLimits  *bool `json:"slurm_time_limits,omitempty" hcl:"-"`  // retired
	RecountLicenses  *bool `json:"recount_licenses,omitempty" hcl:"-"`   // retired
	ReportLostAccess *bool `json:"report_lost_access,omitempty" hcl:"-"` // retired

	// These require feature level 6. JobRulesOf has their defaults.
	MaxFailedStarts *uint32   `json:"max_failed_starts,omitempty"` // a job is held after so many starts of which nothing ran
	MaxPeerRestarts *uint32   `json:"max_peer_restarts,omitempty"` // peers no longer preempt a job after so many restarts
	RecoveryGrace   *Duration `json:"recovery_grace,omitempty"`    // a job keeps its nodes after a node failure, for automations
	GraceTime       *Duration `json:"grace_time,omitempty"`        // a job runs on after it is preempted
	OverTimeLimit   *Duration `json:"over_time_limit,omitempty"`   // a job runs on after its time limit
	ExclusiveUser   *bool     `json:"exclusive_user,omitempty"`    // every job shares its nodes only with its user's

	// ExclusiveTopology gives every job Terms.ExclusiveTopology. It requires feature level 8.
	ExclusiveTopology *bool `json:"exclusive_topology,omitempty"`

	// These require feature level 6. Only the cluster's block has them.
	StoreScripts      bool `json:"store_scripts,omitempty"`      // the history keeps the scripts of finished jobs
	StoreEnvironments bool `json:"store_environments,omitempty"` // the history keeps their environments

	// StoreFailedScripts keeps the small scripts of failed jobs without StoreScripts. Unset, it is true. Feature level 7.
	StoreFailedScripts *bool `json:"store_failed_scripts,omitempty"`

	// StoreFailedEnvironments keeps for their owners the environments of such jobs, without secrets. Unset, it is true.
	// Feature level 8.
	StoreFailedEnvironments *bool `json:"store_failed_environments,omitempty"`

	// FailedEnvironmentsFor is how long after a job's end that environment is kept; 0: seven days. Feature level 9.
	FailedEnvironmentsFor Duration `json:"failed_environments_for,omitempty"`

	// BillNodeFailures counts attempts that end as NODE_FAIL in fair share and budgets. Unset, it is true. Feature level 8.
	BillNodeFailures *bool `json:"bill_node_failures,omitempty"`
}

// maxFailedScript keeps scripts that a site has not asked for from taking the room of many records.
const maxFailedScript = 64 << 10

// KeepsScript reports whether the history stores a finished job's script of a size.
func (r *JobRules) KeepsScript(job *Job, size int) bool {
	failed := job.State != JobCompleted && job.State != JobCancelled
	return r.StoreScripts || failed && size <= maxFailedScript && *cmp.Or(r.StoreFailedScripts, new(true))
}

// KeepsRerunEnvironment reports whether the history stores a finished job's environment without its secrets.
func (r *JobRules) KeepsRerunEnvironment(job *Job) bool {
	failed := job.State != JobCompleted && job.State != JobCancelled
	return failed && !r.StoreEnvironments && r.KeepsScript(job, 0) && *cmp.Or(r.StoreFailedEnvironments, new(true))
}

// RerunEnvironmentLife returns FailedEnvironmentsFor or its default.
func (r *JobRules) RerunEnvironmentLife() time.Duration {
	return cmp.Or(time.Duration(r.FailedEnvironmentsFor), 7*24*time.Hour)
}

// Oversubscribe lets the jobs of a partition share CPUs. Memory and generic resources are never shared.
type Oversubscribe struct {
	Jobs  uint32 `json:"jobs,omitempty"`  // the most on one CPU; 0 is unset
	Force bool   `json:"force,omitempty"` // all jobs share, not only those with --oversubscribe
}

// MaxJobsPerCPU bounds Oversubscribe.Jobs.
const MaxJobsPerCPU = 1<<15 - 1

// MemoryRule is an amount of memory in each of its forms; 0 is unset. PerCPU, PerNode and All exclude each other.
type MemoryRule struct {
	PerCPU  uint64 `json:"per_cpu_mib,omitempty"`  // for each CPU
	PerNode uint64 `json:"per_node_mib,omitempty"` // for each node
	PerGPU  uint64 `json:"per_gpu_mib,omitempty"`  // for each GPU, of jobs that have any
	All     bool   `json:"all,omitempty"`          // that of the job's nodes; only as a default
}

func (m MemoryRule) inheriting(from MemoryRule) MemoryRule {
	if m.PerCPU == 0 && m.PerNode == 0 && !m.All {
		m.PerCPU, m.PerNode, m.All = from.PerCPU, from.PerNode, from.All
	}
	m.PerGPU = cmp.Or(m.PerGPU, from.PerGPU)
	return m
}

// JobRulesOf returns the rules in effect in a partition. It sets Requeue, and every pointer of feature level 6 that is
// not retired.
func (s *ClusterSpec) JobRulesOf(p *Partition) JobRules {
	own, all := p.Jobs, &s.Jobs
	own.DefaultMemory.PerCPU = cmp.Or(own.DefaultMemory.PerCPU, p.MemPerCPU)
	return JobRules{
		Requeue:         cmp.Or(own.Requeue, all.Requeue, new(true)),
		WholeNodes:      cmp.Or(own.WholeNodes, all.WholeNodes),
		WholeCores:      cmp.Or(own.WholeCores, all.WholeCores),
		YieldToTiers:    cmp.Or(own.YieldToTiers, all.YieldToTiers),
		ReclaimLicenses: cmp.Or(own.ReclaimLicenses, all.ReclaimLicenses),
		CountMemory:     cmp.Or(own.CountMemory, all.CountMemory),
		ExclusiveMemory: cmp.Or(own.ExclusiveMemory, all.ExclusiveMemory),
		CPUsPerGPU:      cmp.Or(own.CPUsPerGPU, all.CPUsPerGPU),
		MinRunTime:      cmp.Or(own.MinRunTime, all.MinRunTime),
		MaxRequeueDelay: cmp.Or(own.MaxRequeueDelay, all.MaxRequeueDelay),
		DefaultMemory:   own.DefaultMemory.inheriting(all.DefaultMemory),
		MaxMemory:       own.MaxMemory.inheriting(all.MaxMemory),
		Oversubscribe:   cmp.Or(own.Oversubscribe, all.Oversubscribe),

		RefuseInfeasible:        cmp.Or(own.RefuseInfeasible, all.RefuseInfeasible, new(true)),
		DenyOnLimit:             cmp.Or(own.DenyOnLimit, all.DenyOnLimit, new(false)),
		MaxFailedStarts:         cmp.Or(own.MaxFailedStarts, all.MaxFailedStarts, new(uint32(3))),
		MaxPeerRestarts:         cmp.Or(own.MaxPeerRestarts, all.MaxPeerRestarts, new(uint32(5))),
		RecoveryGrace:           cmp.Or(own.RecoveryGrace, all.RecoveryGrace, new(Duration(2*time.Second))),
		GraceTime:               cmp.Or(own.GraceTime, all.GraceTime, new(Duration)),
		OverTimeLimit:           cmp.Or(own.OverTimeLimit, all.OverTimeLimit, new(Duration)),
		ExclusiveUser:           cmp.Or(own.ExclusiveUser, all.ExclusiveUser, new(false)),
		ExclusiveTopology:       cmp.Or(own.ExclusiveTopology, all.ExclusiveTopology, new(false)),
		BillNodeFailures:        cmp.Or(own.BillNodeFailures, all.BillNodeFailures, new(true)),
		StoreScripts:            all.StoreScripts,
		StoreEnvironments:       all.StoreEnvironments,
		StoreFailedScripts:      all.StoreFailedScripts,
		StoreFailedEnvironments: all.StoreFailedEnvironments,
		FailedEnvironmentsFor:   all.FailedEnvironmentsFor,
	}
}

// GivesWholeNodes reports whether every job is exclusive.
func (r *JobRules) GivesWholeNodes() bool { return r.WholeNodes != nil && *r.WholeNodes }

// GivesWholeCores reports whether every job's CPUs are rounded up to whole cores.
func (r *JobRules) GivesWholeCores() bool { return r.WholeCores != nil && *r.WholeCores }

// CountsMemory reports whether jobs hold the memory that they request.
func (r *JobRules) CountsMemory() bool { return r.CountMemory == nil || *r.CountMemory }

func (c *specChecker) checkJobRules(at string, r *JobRules) {
	c.duration(at+".min_run_time", r.MinRunTime)
	c.duration(at+".failed_environments_for", r.FailedEnvironmentsFor)
	c.duration(at+".max_requeue_delay", r.MaxRequeueDelay)
	c.between(at+".max_failed_starts", r.MaxFailedStarts, 1, math.MaxUint8) // see Job.FailedStarts
	c.between(at+".max_peer_restarts", r.MaxPeerRestarts, 1, AttemptsBetweenRestores/2)
	c.duration(at+".recovery_grace", *cmp.Or(r.RecoveryGrace, new(Duration)))
	c.duration(at+".grace_time", *cmp.Or(r.GraceTime, new(Duration)))
	c.duration(at+".over_time_limit", *cmp.Or(r.OverTimeLimit, new(Duration)))
	if r.CPUsPerGPU > MaxCPUsPerTask {
		c.add(at+".cpus_per_gpu", "spec_above_node_maximum", r.CPUsPerGPU)
	}
	if o := r.Oversubscribe; o.Jobs > MaxJobsPerCPU || o.Force && o.Jobs == 0 {
		c.add(at+".oversubscribe.jobs", "spec_jobs_per_cpu_invalid", MaxJobsPerCPU)
	}
	c.checkMemoryRule(at+".default_memory", r.DefaultMemory)
	c.checkMemoryRule(at+".max_memory", r.MaxMemory)
	if r.MaxMemory.All {
		c.add(at+".max_memory.all", "spec_all_memory_misplaced")
	}
}

func (c *specChecker) checkMemoryRule(at string, m MemoryRule) {
	if most := max(m.PerCPU, m.PerNode, m.PerGPU); most > MaxMemoryMiB {
		c.add(at, "spec_above_node_maximum", most)
	}
	if m.PerCPU > 0 && m.PerNode > 0 {
		c.add(at, "spec_memory_per_cpu_and_node")
	}
	if m.All && max(m.PerCPU, m.PerNode) > 0 {
		c.add(at, "spec_memory_all_and_amount")
	}
}

func (c *specChecker) checkJobRulesOf(p *Partition, at string) {
	c.checkJobRules(at+".jobs", &p.Jobs)
	if own := p.Jobs.DefaultMemory; p.MemPerCPU > 0 && (own.All || max(own.PerCPU, own.PerNode) > 0) {
		c.add(at+".mem_per_cpu_mib", "spec_default_memory_twice")
	}
	rules := c.JobRulesOf(p)
	standard, most := rules.DefaultMemory, rules.MaxMemory
	if most.PerNode > 0 && max(standard.PerNode, standard.PerCPU) > most.PerNode ||
		most.PerGPU > 0 && standard.PerGPU > most.PerGPU {
		c.add(at, "spec_default_memory_above_max")
	}
	if p.Jobs.RecountLicenses != nil {
		c.add(at+".jobs.recount_licenses", "spec_cluster_only")
	}
	if p.Jobs.StoreScripts {
		c.add(at+".jobs.store_scripts", "spec_cluster_only")
	}
	if p.Jobs.StoreFailedScripts != nil {
		c.add(at+".jobs.store_failed_scripts", "spec_cluster_only")
	}
	if p.Jobs.StoreFailedEnvironments != nil {
		c.add(at+".jobs.store_failed_environments", "spec_cluster_only")
	}
	if p.Jobs.FailedEnvironmentsFor != 0 {
		c.add(at+".jobs.failed_environments_for", "spec_cluster_only")
	}
	if p.Jobs.StoreEnvironments {
		c.add(at+".jobs.store_environments", "spec_cluster_only")
	}
	if p.QOSOverrides && p.QOS == "" {
		c.add(at+".qos_overrides", "spec_qos_missing")
	}
}
