package state

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// besideSlurm has one license, which ann's job 7 holds in Slurm.
func besideSlurm(t *testing.T, cancels bool) *replica {
	r := atLevel(feature.ImportLeases, newReplica(t))
	r.addNode("n1", 4, 0)
	r.bill(func(s *core.ClusterSpec) { s.FirstJobID, s.Licenses = 100, "tool:1" })
	one[core.Controlled](r, core.MoveJobs{Lease: time.Hour, Cancels: cancels, Report: []core.ExternalJob{{
		ID: 7, UID: 1000, Name: "old", Running: db.IndexSetOf([]uint32{0}), Request: core.ExternalRequest{User: "ann"},
		Usage: []core.ExternalUsage{{User: "ann", Partition: core.DefaultPartition, Nodes: "n[1-2]", CPUs: 3, Licenses: "tool:1"}},
	}}})
	return r
}

func TestWhatSlurmsJobsHoldExpires(t *testing.T) {
	r := besideSlurm(t, true)
	id := r.submit(job(func(s *core.JobSpec) { s.Terms = &core.Terms{Licenses: "tool:1"} }))[0]
	for _, expired := range []bool{false, true} {
		one[core.Controlled](r, core.MoveJobs{Expire: true})
		r.restart()
		want(t, "listed", len(slices.Collect(r.View().ExternalRecords())) == 1, !expired)
		want(t, "started", len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started) == 1, expired)
		r.now = r.now.Add(time.Hour)
	}
	checkInvariants(t, r.View())
	wantCode(t, r.cancel(whole(7)), "external_cancel_unserved")
}

func TestCancellingAJobOfSlurm(t *testing.T) {
	for name, c := range map[string]struct {
		unserved  bool
		selection core.JobSelection
		by        string
		code      core.Code
		cancelled bool
	}{
		"by its ID":      {selection: selected(7), by: "ann", cancelled: true},
		"by a filter":    {selection: core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}}, by: "ann", cancelled: true},
		"another filter": {selection: core.JobSelection{Filter: core.JobFilter{Names: []string{"new"}}}, by: "ann"},
		"an unknown ID":  {selection: selected(8), by: "ann", code: "job_not_found"},
		"another's":      {selection: core.JobSelection{Refs: []core.JobRef{{ID: 7}}, Owner: new(uint32(5))}, by: "bob", code: "job_of_other_user"},
		"no import runs": {unserved: true, selection: selected(7), by: "ann", code: "external_cancel_unserved"},
	} {
		r := besideSlurm(t, !c.unserved)
		done := one[core.Controlled](r, core.CancelJobs{JobSelection: c.selection, By: c.by})
		want(t, name, core.CodeOf(append(done.Errors, nil)[0]), c.code)
		want(t, name, r.View().ResolveExternal(whole(7))[0].State == core.JobCompleting, c.cancelled)
	}
}
