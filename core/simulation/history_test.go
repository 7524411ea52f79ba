package simulation

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
)

func importedWith(column, value string) *core.Placer {
	return &core.Placer{Imported: core.Columns(core.AppendColumn(nil, column, value))}
}

func TestHistoryRecordsAFinishedJob(t *testing.T) {
	share := core.Resources{CPUs: 2, MemoryMiB: 100, Gres: "gpu:1"}
	var h History
	h.Add(&core.Job{
		ID: 7, State: core.JobFailed, Held: core.HeldByUser, Spec: &core.JobSpec{Partition: "main", Hold: true},
		SubmittedAt: onDay(1), StartedAt: onDay(8), EndedAt: onDay(22),
		Placements: []core.Placement{{Node: "n1", Resources: share}, {Node: "n2", Resources: share}},
	}, onDay(30))
	request := &core.Submission{
		Spec:    core.JobSpec{Partition: "main"},
		Payload: core.Payload{Script: []byte("#!/bin/sh\n")},
		Options: []string{"use-min-nodes", "nodes", "cpus-per-task"},
	}
	expect(t, "the records", h.Records, []*Record{{
		ID: 7, OwnID: 7, Request: request, Submitted: request, Order: &Order{Delayed: true}, Complete: true,
		State: core.JobFailed, Submit: onDay(1), Eligible: onDay(1), Started: onDay(8), Ended: onDay(22),
		Ran: true, Elapsed: 2 * week,
		Partition: "main", Nodes: "n[1-2]", NodeCount: 2, CPUs: 4, MemoryMiB: 200, Gres: "gpu:2",
	}})
}

func TestHistoryRecordsAnUnfinishedJob(t *testing.T) {
	for name, c := range map[string]struct {
		job   core.Job
		terms core.Terms
		want  Record
	}{
		"pending": {want: Record{Complete: true, Eligible: onDay(1)}},
		"held":    {job: core.Job{Held: core.HeldByUser}, want: Record{Complete: true, Eligible: onDay(1), Held: true}},
		"completing": {
			job:  core.Job{State: core.JobCompleting, StartedAt: onDay(2), EndedAt: onDay(9)},
			want: Record{Complete: true, Eligible: onDay(1), Started: onDay(2), Ran: true, Elapsed: week},
		},
		"with a begin time": {terms: core.Terms{Begin: onDay(9)}, want: Record{Complete: true, Eligible: onDay(9)}},
		"released": {
			job:  core.Job{Pause: &core.Pause{Released: onDay(12)}},
			want: Record{Complete: true, Eligible: onDay(12)},
		},
		"imported": {
			job:  core.Job{Placed: importedWith("EligibleRaw", fmt.Sprint(onDay(15).Unix()))},
			want: Record{Eligible: onDay(15)},
		},
		"imported without the time": {
			job:  core.Job{Placed: importedWith("EligibleRaw", "Unknown")},
			want: Record{Eligible: onDay(1)},
		},
		"component": {
			terms: core.Terms{HetOffset: 2, HetSize: 3},
			want:  Record{Complete: true, Eligible: onDay(1), Kind: OfComponent, Index: 2},
		},
	} {
		var h History
		c.job.ID, c.job.SubmittedAt, c.job.Spec = 7, onDay(1), &core.JobSpec{Terms: &c.terms}
		h.Add(&c.job, onDay(30))
		others := cmpopts.IgnoreFields(Record{}, "ID", "OwnID", "Request", "Submitted", "Order", "State", "Submit")
		expect(t, name, *h.Records[0], c.want, others)
		expect(t, name+": seen whole", h.Records[0].Submitted != nil, c.want.Complete)
	}
}

func TestElementsShareAnEqualRequest(t *testing.T) {
	pending, err := core.NewIndexSet([]core.IndexRange{{First: 3, Last: 5, Step: 2}})
	must(t, err)
	var h History
	h.Add(&core.Job{ID: 8, ArrayID: 7, ArrayIndex: 1, Spec: &core.JobSpec{Name: "sweep"}}, epoch)
	h.Add(&core.Job{ID: 9, ArrayID: 7, ArrayIndex: 2, Spec: &core.JobSpec{Name: "renamed"}}, epoch)
	h.Add(&core.Job{ID: 7, ArrayID: 7, ArrayPending: pending, Spec: &core.JobSpec{Name: "sweep"}}, epoch)
	type element struct {
		ID, OwnID core.JobID
		Index     uint32
		Shares    bool
	}
	var got []element
	for _, r := range h.Records {
		expect(t, "the kind", r.Kind, OfElement)
		got = append(got, element{ID: r.ID, OwnID: r.OwnID, Index: r.Index, Shares: r.Request == h.Records[0].Request})
	}
	expect(t, "the elements", got, []element{
		{ID: 7, OwnID: 8, Index: 1, Shares: true},
		{ID: 7, OwnID: 9, Index: 2},
		{ID: 7, OwnID: 7, Index: 3, Shares: true},
		{ID: 7, OwnID: 7, Index: 5, Shares: true},
	})
}

func TestStoredRequestLacksWhatTheClusterAdded(t *testing.T) {
	omitted := core.OmittedNodes | core.OmittedCPUs | core.OmittedMemory | core.OmittedReservation
	stored := &core.JobSpec{
		MemoryMiB: 100, NoRequeue: true, Origin: &core.Origin{Omitted: omitted},
		Terms: &core.Terms{Reservation: "magnet", Constraint: "fast"},
	}
	got, _ := storedRequest(&core.Job{Interactive: true, Spec: stored})
	expect(t, "the request", got, &core.Submission{
		Spec:    core.JobSpec{NoRequeue: true, Terms: &core.Terms{Constraint: "fast"}},
		Payload: core.Payload{Argv: []string{"true"}},
		Options: []string{"use-min-nodes"},
	})
	expect(t, "the job's own reservation", stored.Terms.Reservation, "magnet")

	got, _ = storedRequest(&core.Job{Spec: stored, Placed: importedWith("Cluster", "old")})
	expect(t, "NoRequeue of an imported job", got.Spec.NoRequeue, false)
}

func TestSplitOrderLeavesWhatDecidesAStart(t *testing.T) {
	dependencies := []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 3}}}
	for name, c := range map[string]struct {
		spec core.JobSpec
		want *Order
	}{
		"files and mail": {spec: core.JobSpec{Output: "o", WorkDir: "/w", Terms: &core.Terms{MailTo: "ann", Input: "i"}}},
		"hold":           {spec: core.JobSpec{Hold: true}, want: &Order{Delayed: true}},
		"begin time":     {spec: core.JobSpec{Terms: &core.Terms{Begin: onDay(9)}}, want: &Order{Delayed: true}},
		"array":          {spec: core.JobSpec{Array: &core.ArraySpec{MaxAtOnce: 2}}, want: &Order{MaxAtOnce: 2}},
		"dependencies": {
			spec: core.JobSpec{Terms: &core.Terms{Dependencies: dependencies, AnyOf: true}},
			want: &Order{Dependencies: dependencies, AnyOf: true},
		},
	} {
		c.spec.TimeLimit = week
		expect(t, name, SplitOrder(&c.spec), c.want)
		expect(t, name+": the rest", c.spec, core.JobSpec{TimeLimit: week})
		expect(t, name+": no terms", c.spec.Terms == nil, true)
	}
}

func TestRecordEndsWhenItWasLastSeenRunning(t *testing.T) {
	expect(t, "ended", (&Record{Started: onDay(1), Elapsed: day, Ended: onDay(9)}).end(), onDay(9))
	expect(t, "running", (&Record{Started: onDay(1), Elapsed: week}).end(), onDay(8))
	expect(t, "without a start", (&Record{Elapsed: week}).end(), time.Time{})
}
