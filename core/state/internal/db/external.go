package db

import (
	"iter"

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
		for x := range ExternalJobs.AllBy(txn, IndexName, nil) { // the index has the unfinished ones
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
