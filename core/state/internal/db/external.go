package db

import (
	"cmp"
	"iter"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
)

// Holders yields the jobs that hold licenses and count against limits: the allocated ones, and those that run in another
// batch system.
func Holders(txn *memdb.Txn, jobs jobTable) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range jobs.In(PhaseAllocated) {
			if !yield(job) {
				return
			}
		}
		for x := range UnfinishedExternal(txn) {
			for _, job := range ExternalHolders(x) {
				if !yield(job) {
					return
				}
			}
		}
	}
}

// ExternalHolders returns a record for each running element, with only the fields that limits read.
func ExternalHolders(x *core.ExternalJob) (jobs []*core.Job) {
	for _, u := range x.Usage[:min(len(x.Usage), int(x.Running.Len()))] {
		gres, _ := core.ParseGres(string(u.Gres)) // no job here can ask for an invalid one
		licenses, _ := core.ParseGres(string(u.Licenses))
		spec := &core.JobSpec{Partition: u.Partition, Account: u.Account, QOS: u.QOS, User: u.User, Terms: &core.Terms{Licenses: licenses}}
		if u.EndsAt.After(u.StartedAt) {
			spec.TimeLimit = u.EndsAt.Sub(u.StartedAt)
		}
		nodes, _ := core.ExpandHosts(u.Nodes) // an invalid list counts as one node
		on := make([]core.Placement, max(len(nodes), 1))
		for i, node := range nodes {
			on[i].Node = node
		}
		on[0].Resources = core.Resources{CPUs: u.CPUs, MemoryMiB: u.MemoryMiB, Gres: gres}
		jobs = append(jobs, &core.Job{ID: x.ID, Spec: spec, State: core.JobRunning, StartedAt: u.StartedAt, Placements: on})
	}
	return jobs
}

// UnfinishedExternal yields the jobs of which the other system has pending or running elements.
func UnfinishedExternal(txn *memdb.Txn) iter.Seq[*core.ExternalJob] {
	return ExternalJobs.AllBy(txn, IndexName, nil)
}

// ExternalRecords returns the records that stand for a job in listings: one for each running element, and one for the
// pending ones. A job that an older import has reported has none.
func ExternalRecords(x *core.ExternalJob) []*core.Job {
	if x.Request.User == "" {
		return nil
	}
	jobs := ExternalHolders(x)
	for i, job := range jobs {
		job.ID, job.ArrayIndex, job.Attempt = cmp.Or(x.Usage[i].ID, x.ID), x.Usage[i].Index, 1
		spreadCPUs(job)
	}
	if !x.Pending.Empty() {
		r := x.Request
		spec := &core.JobSpec{User: r.User, Partition: r.Partition, Account: r.Account, QOS: r.QOS, TimeLimit: r.TimeLimit}
		spec.Nodes, spec.Tasks = max(r.Nodes, 1), max(r.Nodes, 1)
		job := &core.Job{ID: x.ID, Spec: spec, State: core.JobPending, Reason: core.ReasonInSlurm}
		if x.Array {
			job.ArrayPending = x.Pending
		}
		jobs = append(jobs, job)
	}
	for _, job := range jobs {
		job.Spec.Name, job.Spec.UID, job.Spec.CPUsPerTask = x.Name, x.UID, 1
		job.SubmittedAt, job.Placed = x.Request.SubmittedAt, &core.Placer{Policy: core.ExternalPolicy}
		if x.Array {
			job.ArrayID, job.Spec.Array = x.ID, &core.ArraySpec{Indices: Union(x.Pending, x.Running)}
		}
		why := core.NewMessage("external_job")
		if x.Cancelled.Contains(job.ArrayIndex) && !job.ArrayMaster() {
			why = core.NewMessage("external_job_cancelled")
			if job.State == core.JobRunning {
				job.State = core.JobCompleting
			}
		}
		job.Message, job.Spec.Comment = why.String(), why.String()
	}
	return jobs
}

// spreadCPUs divides the CPUs, which the report has for all nodes together, evenly.
func spreadCPUs(job *core.Job) {
	nodes, cpus := uint32(len(job.Placements)), job.Placements[0].CPUs
	job.Spec.Nodes, job.Spec.Tasks = nodes, max(cpus, nodes)
	for i := range nodes {
		job.Placements[i].CPUs = (cpus + nodes - 1 - i) / nodes
	}
}

// Union returns the indices of both sets.
func Union(a, b core.IndexSet) core.IndexSet {
	return IndexSetOf(slices.AppendSeq(slices.Collect(a.All()), b.All()))
}

// IndexSetOf sorts indices, and returns their set.
func IndexSetOf(indices []uint32) core.IndexSet {
	slices.Sort(indices)
	var ranges []core.IndexRange
	for _, index := range slices.Compact(indices) {
		if last := len(ranges) - 1; last >= 0 && ranges[last].Last+1 == index {
			ranges[last].Last = index
		} else {
			ranges = append(ranges, core.IndexRange{First: index, Last: index, Step: 1})
		}
	}
	set, _ := core.NewIndexSet(ranges) // they are sorted
	return set
}
