package plans

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// checkStart returns why the start may not happen now, in a sentence, or nil.
func (ap *Applier) checkStart(start core.Start) error {
	if err := ap.mayStart(start); err != nil {
		return err
	}
	job := ap.Job(start.Job)
	for i, need := range ap.needs(job.Spec, start) {
		if ap.sharesCPUs(start.Nodes[i], job.Spec.Partition, ap.Rules.JobsPerCPU(job.Spec), need.CPUs) {
			need.CPUs = 0
		}
		if err := ap.checkNode(start.Nodes[i], need, job.Spec); err != nil {
			return core.Refuse(core.KindOf(err), "in_job", job.DisplayID(), err)
		}
		if start.GPUs == nil {
			continue
		}
		if _, fits := need.OnGPU(start.GPUs[i], ap.Node(start.Nodes[i]).Free()); !fits {
			return core.Refuse(core.Conflict, "plan_gpu_full", job.DisplayID(), start.Nodes[i])
		}
	}
	if err := ap.checkRules(job, start); err != nil {
		return core.Refuse(core.KindOf(err), "in_job", job.DisplayID(), err)
	}
	if err := ap.exceedsPartitionCPUs(job, start); err != nil {
		return core.Refuse(core.Conflict, "in_job", job.DisplayID(), err)
	}
	if err := ap.checkBlocks(job, start); err != nil {
		return err
	}
	return ap.sharesNodes(job, start.Nodes)
}

// mayStart returns why the start may not happen now whatever the nodes have free, or nil.
func (ap *Applier) mayStart(start core.Start) error {
	job := ap.Job(start.Job)
	switch {
	case job == nil:
		return core.Refuse(core.NotFound, "job_unknown", start.Job)
	case job.State != core.JobPending:
		return core.Refuse(core.Conflict, "not_pending", job.DisplayID(), job.State)
	case job.Held != core.NotHeld:
		return core.Refuse(core.Conflict, "plan_job_held", job.DisplayID())
	case ap.arrayFull(job):
		return core.Refuse(core.Conflict, "plan_array_limit", job.ArrayID)
	case uint64(len(start.Nodes)) < uint64(job.Spec.Nodes), uint64(len(start.Nodes)) > uint64(job.Spec.MostNodes()):
		return core.Refuse(core.Invalid, "plan_node_count", job.DisplayID(), job.Spec.Nodes, len(start.Nodes))
	}
	if err := ap.checkTime(job); err != nil {
		return err
	}
	if twice, ok := repeated(start.Nodes); ok {
		return core.Refuse(core.Invalid, "plan_node_twice", job.DisplayID(), twice)
	}
	if start.GPUs != nil && (len(start.GPUs) != len(start.Nodes) || job.Spec.Exclusive) {
		return core.Refuse(core.Invalid, "plan_gpus_invalid", job.DisplayID())
	}
	if start.MemoryShares != nil {
		if len(start.MemoryShares) != len(start.Nodes) || !job.Spec.LacksMemory() || !ap.Has(feature.MemoryShares) {
			return core.Refuse(core.Invalid, "plan_shares_invalid", job.DisplayID())
		}
	}
	if start.Shares != nil {
		split, flexible := cluster.SplitOf(job.Spec)
		if !flexible || len(start.Shares) != len(start.Nodes) || !split.Allows(start.Shares) {
			return core.Refuse(core.Invalid, "plan_shares_invalid", job.DisplayID())
		}
	}
	return nil
}

// arrayFull reports whether an array's %limit forbids to start another of its jobs. An
// element that was queued again may outlive the record that counts, so that its like
// have to be counted one by one.
func (ap *Applier) arrayFull(job *core.Job) bool {
	if job.ArrayMaster() || job.Spec.Array == nil || job.Spec.Array.MaxAtOnce == 0 {
		return job.Startable() == 0
	}
	if master := ap.Job(job.ArrayID); master != nil && master.ArrayMaster() && !master.State.Terminal() {
		limit := master.Spec.Array.MaxAtOnce
		return limit > 0 && master.ArrayRunning >= limit
	}
	ap.Flush()
	return uint32(ap.Tables.Jobs.Array(job.ArrayID).Allocated) >= job.Spec.Array.MaxAtOnce
}

func (ap *Applier) checkNode(name string, need core.Resources, spec *core.JobSpec) error {
	node := ap.Node(name)
	switch {
	case node == nil:
		return core.Refuse(core.NotFound, "node_not_found", name)
	case !node.Schedulable():
		return core.Refuse(core.Conflict, "node_state_conflict", name, node.State())
	case spec.StartsAlone() && node.Jobs > ap.toleratedJobs(name, spec):
		return core.Refuse(core.Conflict, "node_not_exclusive", name, node.Jobs)
	case !need.FitsIn(node.Free()):
		return core.Refuse(core.Conflict, "node_full", name, node.Free(), need)
	}
	return nil
}

// sharesCPUs reports whether a job that finds too few idle CPUs on a node may take them from those in use.
func (ap *Applier) sharesCPUs(name, partition string, perCPU, cpus uint32) bool {
	node := ap.Node(name)
	if perCPU == 0 || node == nil || cpus <= node.Free().CPUs {
		return false
	}
	ap.Flush()
	return cpus <= cluster.SharedCPUsOf(node, partition, ap.Tables.Jobs.On(name)).Most(perCPU)
}

// repeated returns a name that is in the list twice.
func repeated(names []string) (string, bool) {
	if len(names) < 2 {
		return "", false
	}
	seen := make(map[string]struct{}, len(names))
	for _, name := range names {
		if _, ok := seen[name]; ok {
			return name, true
		}
		seen[name] = struct{}{}
	}
	return "", false
}

// checkTime returns why a pending job must not start at the time of the entry, or nil.
func (ap *Applier) checkTime(job *core.Job) error {
	at, known := job.Earliest()
	latest, limited := job.Latest()
	switch {
	case !known:
		_, why := job.Awaits.Why()
		return core.Refuse(core.Conflict, "in_waiting_job", job.DisplayID(), why)
	case at.After(ap.At):
		_, why := job.TooEarly()
		return core.Refuse(core.Conflict, "in_waiting_job", job.DisplayID(), why)
	case limited && ap.At.After(latest):
		return core.Refuse(core.Conflict, "deadline_unreachable", job.DisplayID())
	}
	return nil
}
