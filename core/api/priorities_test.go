package api

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestPrioritiesListVisiblePendingJobsInEachOfTheirPartitions(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) {
		s.Rights.OthersJobs, s.Partitions = core.OthersRedacted, append(s.Partitions, core.Partition{Name: "lab"})
	})
	own, bobs, runs := f.pending(withTerms(core.Terms{Partitions: core.DefaultPartition + ",lab"})), f.pending(ofBob), f.running()
	for _, c := range []struct {
		caller identity
		q      *wire.PrioritiesRequest
		want   []core.JobID
	}{
		{asAlice, &wire.PrioritiesRequest{}, []core.JobID{own, own, bobs}},
		{asAlice, &wire.PrioritiesRequest{Ids: []uint64{uint64(bobs), uint64(runs)}}, []core.JobID{bobs}},
		{asAlice, &wire.PrioritiesRequest{Partitions: []string{"lab"}}, []core.JobID{own}},
		{asAlice, &wire.PrioritiesRequest{Users: []string{"bob"}}, nil},
		{asOperator, &wire.PrioritiesRequest{Users: []string{"bob"}}, []core.JobID{bobs}},
	} {
		var rows []*wire.Job
		for _, row := range valueOf(ask(c.caller, jobService{f.server}.Priorities, c.q)).Jobs {
			rows = append(rows, row.GetJob())
		}
		sameList(t, c.q.String(), idsOf(rows), c.want...)
	}
	f.showOthers(core.OthersHidden)
	coded(t, "a hidden job",
		errOf(ask(asAlice, jobService{f.server}.Priorities, &wire.PrioritiesRequest{Ids: []uint64{uint64(bobs)}})), "job_private")
}

func TestPresentPrioritiesAreSetInCopiesOfUnfinishedJobs(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) { s.Priority.Age = 1000 })
	order, spec := f.view().Priorities(time.Now()), new(jobWith().Spec)
	stored := spec.Priority()
	jobs := []*core.Job{{Spec: spec, State: core.JobPending, Priority: stored}, {Spec: spec, State: core.JobFailed, Priority: stored}}
	got := withPriorities(order, jobs)
	same(t, "the priority has moved", order.Of(jobs[0]) != stored, true)
	sameList(t, "pending, finished and stored", []uint32{got[0].Priority, got[1].Priority, jobs[0].Priority}, order.Of(jobs[0]),
		stored, stored)
}
