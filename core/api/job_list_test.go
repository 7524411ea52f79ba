package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestJobListIsFilteredByIDStateUserAndPartition(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) {
		s.Rights.OthersJobs, s.Partitions = core.OthersRedacted, append(s.Partitions, core.Partition{Name: "lab", Hidden: true})
	})
	runs, bobs, waits, ended := f.running(), f.running(ofBob), f.pending(func(s *core.JobSpec) { s.Partition = "lab" }), f.finished()
	in := func(state core.JobState) []wire.JobState { return []wire.JobState{wire.FromState(state)} }
	for _, c := range []struct {
		caller identity
		q      *wire.ListJobsRequest
		want   []core.JobID
	}{
		{asAlice, &wire.ListJobsRequest{}, []core.JobID{runs, bobs, waits}},
		{asAlice, &wire.ListJobsRequest{OmitHidden: true}, []core.JobID{runs, bobs}},
		{asAlice, &wire.ListJobsRequest{Ids: []uint64{uint64(ended)}}, []core.JobID{ended}},
		{asAlice, &wire.ListJobsRequest{States: in(core.JobPending)}, []core.JobID{waits}},
		{asAlice, &wire.ListJobsRequest{States: in(core.JobFailed)}, []core.JobID{ended}},
		{asOperator, &wire.ListJobsRequest{Users: []string{"bob"}}, []core.JobID{bobs}},
	} {
		sameList(t, c.q.String(), idsOf(valueOf(ask(c.caller, jobService{f.server}.List, c.q)).Jobs), c.want...)
	}
	coded(t, "an unknown ID", errOf(ask(asAlice, jobService{f.server}.List, &wire.ListJobsRequest{Ids: []uint64{99}, Stale: true})),
		"job_not_found")
	f.pending()
	for job := range pendingOf(f.view(), []string{"alice"}) {
		if job.ID == waits {
			break // an iterator that goes on panics
		}
	}
}
