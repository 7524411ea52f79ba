package simulation

import (
	"cmp"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// historyOf completes records. By default they share one request, and their times tell their states.
func historyOf(records ...Record) *History {
	h, request := &History{}, testJob{}.submission()
	for _, r := range records {
		r.Request, r.Submit = cmp.Or(r.Request, request), cmp.Or(r.Submit, epoch)
		r.Ran = r.Ran || !r.Started.IsZero()
		switch {
		case !r.Ended.IsZero():
			r.State = cmp.Or(r.State, core.JobCompleted)
		case r.Ran:
			r.State = cmp.Or(r.State, core.JobRunning)
		default:
			r.State = cmp.Or(r.State, core.JobPending)
		}
		if !r.Started.IsZero() && !r.Ended.IsZero() {
			r.Elapsed = r.Ended.Sub(r.Started)
		}
		h.Records = append(h.Records, &r)
	}
	return h
}

func TestRebuildKeepsWhatTheHistoryRecords(t *testing.T) {
	request, submitted := testJob{cpus: 2}.submission(), testJob{}.submission()
	h := historyOf(Record{
		ID: 7, Request: request, Submitted: submitted,
		Unsupported: "--unknown", RefusedScript: true, Gaps: []string{"no QOS"},
		State: core.JobFailed, Submit: onDay(1), Eligible: onDay(1), Started: onDay(2), Ended: onDay(16),
		Partition: "main", Nodes: "n1", CPUs: 4, Gres: "gpu:1", MilliGPU: 250,
	})
	h.Zone, h.LeftOut = "CET-1", 3
	h.Outages, h.Reservations = []core.Outage{{Node: "n1"}}, []core.Reservation{{Name: "course"}}
	h.Gaps.Add("no scripts", 2)
	expect(t, "the workload", h.Rebuild(nil), &Workload{
		Start: onDay(1), Zone: "CET-1", Dated: true, Outages: h.Outages, Reservations: h.Reservations, LeftOut: 3,
		Gaps: Tally{counts: map[string]int{"no scripts": 2, "no QOS": 1}},
		Requests: []Request{{
			Submit: onDay(1), Parts: []*core.Submission{request}, Submitted: []*core.Submission{submitted},
			Unsupported: "--unknown", RefusedScript: true,
			Runs: []Execution{{
				ID: 7, Time: 2 * week, Fails: true, Started: onDay(2), Eligible: onDay(1),
				Partition: "main", Nodes: "n1", CPUs: 4, GPUs: 1, MilliGPU: 250,
			}},
		}},
	}, unexported)
}

func TestReplayStartsWhereTheRecordIsComplete(t *testing.T) {
	waited := Record{Started: onDay(1), Ended: onDay(30), Nodes: "n1"}
	prompt := Record{Started: epoch.Add(startDelay), Ended: onDay(14), Nodes: "n1"}
	later := Record{Submit: onDay(2), Started: onDay(14), Ended: onDay(21), Nodes: "n1"}
	for name, c := range map[string]struct {
		since   time.Time
		records []Record
		want    time.Time
	}{
		"no records":               {since: onDay(7), want: onDay(7)},
		"since a later time":       {since: onDay(7), records: []Record{prompt}, want: onDay(7)},
		"since an earlier time":    {since: onDay(-7), records: []Record{waited, prompt, later, later}, want: epoch},
		"a wait before any end":    {records: []Record{waited, prompt, later, later}, want: onDay(14)},
		"most had started":         {records: []Record{waited, prompt, later}, want: epoch},
		"no wait":                  {records: []Record{prompt, later}, want: epoch},
		"a wait for unknown nodes": {records: []Record{{Started: onDay(1)}, prompt, later, later}, want: epoch},
		"a wait for eligibility": {
			records: []Record{{Eligible: onDay(1), Started: onDay(1), Nodes: "n1"}, prompt, later, later},
			want:    epoch,
		},
		"beside jobs that did not run or end": {
			records: []Record{waited, {Ended: onDay(3)}, {}, {Started: onDay(40)}},
			want:    onDay(30),
		},
	} {
		h := historyOf(c.records...)
		h.Since = c.since
		expect(t, name, h.start(), c.want)
	}
}

func TestRebuildJoinsTheAttemptsThatTheSchedulerCutShort(t *testing.T) {
	type rebuilt struct{ Submit, Started time.Time }
	first := func(state core.JobState) Record {
		return Record{ID: 1, State: state, Started: onDay(1), Ended: onDay(8)}
	}
	second := func(submit time.Time) Record {
		return Record{ID: 1, Submit: submit, Started: onDay(9), Ended: onDay(20)}
	}
	once, justInTime := []rebuilt{{Submit: epoch, Started: onDay(9)}}, onDay(8).Add(submissionSpread)
	for name, c := range map[string]struct {
		records []Record
		want    []rebuilt
	}{
		"preempted":     {records: []Record{second(epoch), first(core.JobPreempted)}, want: once},
		"lost its node": {records: []Record{first(core.JobNodeFail), second(justInTime)}, want: once},
		"pending again": {records: []Record{{ID: 1}, first(core.JobPreempted)}, want: []rebuilt{{Submit: epoch}}},
		"ID used again": {
			records: []Record{first(core.JobNodeFail), second(justInTime.Add(1))},
			want:    []rebuilt{{Submit: epoch, Started: onDay(1)}, {Submit: justInTime.Add(1), Started: onDay(9)}},
		},
		"another job": {
			records: []Record{{ID: 2, Started: onDay(0.5)}, first(core.JobPreempted)},
			want:    []rebuilt{{Submit: epoch, Started: onDay(1)}, {Submit: epoch, Started: onDay(0.5)}},
		},
		"requeued by its user": {
			records: []Record{first(core.JobCancelled), second(epoch), {ID: 2, Submit: onDay(3)}},
			want: []rebuilt{
				{Submit: epoch, Started: onDay(1)}, {Submit: onDay(3)}, {Submit: onDay(8), Started: onDay(9)},
			},
		},
		"cancelled while pending": {
			records: []Record{{ID: 1, State: core.JobCancelled, Ended: onDay(8)}, second(onDay(2))},
			want:    []rebuilt{{Submit: epoch}, {Submit: onDay(2), Started: onDay(9)}},
		},
	} {
		var got []rebuilt
		for _, r := range historyOf(c.records...).Rebuild(nil).Requests {
			got = append(got, rebuilt{Submit: r.Submit, Started: r.Runs[0].Started})
		}
		expect(t, name, got, c.want)
	}
}

func TestRebuildLeavesOutWhatLiesOutsideThePeriod(t *testing.T) {
	h := historyOf(
		Record{ID: 1, Started: onDay(1), Ended: onDay(7)},
		Record{ID: 2, Started: onDay(1), Ended: onDay(8)},
		Record{ID: 3, Started: onDay(1), Elapsed: day}, // last seen running before the period
		Record{ID: 4, Ran: true, State: core.JobCompleted},
		Record{ID: 5, Submit: onDay(7), Started: onDay(7), Ended: onDay(7)},
		Record{ID: 6, Submit: onDay(21).Add(-1)},
		Record{ID: 7, Submit: onDay(21)},
	)
	h.Since, h.Until = onDay(7), onDay(21)
	var got []core.JobID
	for _, run := range h.Rebuild(nil).Jobs() {
		got = append(got, run.ID)
	}
	expect(t, "the jobs", got, []core.JobID{2, 3, 5, 6})
}

func TestRebuildGroupsTheRecordsOfOneSubmission(t *testing.T) {
	type group struct {
		Array   bool
		Parts   int
		Indices []uint32
	}
	other := testJob{cpus: 2}.submission()
	element := func(index uint32, submit time.Duration) Record {
		return Record{ID: 1, Kind: OfElement, Index: index, Submit: epoch.Add(submit)}
	}
	arrayWith := func(indices ...uint32) group { return group{Array: true, Parts: 1, Indices: indices} }
	apart := []group{arrayWith(1), arrayWith(2)}
	for name, c := range map[string]struct {
		records []Record
		want    []group
	}{
		"elements":      {records: []Record{element(2, 0), element(1, submissionSpread)}, want: []group{arrayWith(1, 2)}},
		"too far apart": {records: []Record{element(1, 0), element(2, submissionSpread+1)}, want: apart},
		"another array": {records: []Record{element(1, 0), {ID: 2, Kind: OfElement, Index: 2}}, want: apart},
		"another request": {
			records: []Record{element(1, 0), {ID: 1, Kind: OfElement, Index: 2, Request: other}},
			want:    apart,
		},
		"repeated indices": {
			records: []Record{element(1, 0), element(2, 0), element(1, 1), element(2, 1), element(2, 2)},
			want:    []group{arrayWith(1, 2), arrayWith(1, 2), arrayWith(2)},
		},
		"a preempted element": {
			records: []Record{
				{ID: 1, Kind: OfElement, Index: 1, State: core.JobPreempted, Started: epoch, Ended: onDay(7)},
				element(2, 0),
			},
			want: []group{arrayWith(1, 2)},
		},
		"components": {
			records: []Record{{ID: 1, Kind: OfComponent, Index: 1, Request: other}, {ID: 1, Kind: OfComponent}},
			want:    []group{{Parts: 2, Indices: []uint32{0, 1}}},
		},
	} {
		var got []group
		for _, r := range historyOf(c.records...).Rebuild(nil).Requests {
			g := group{Array: r.Array, Parts: len(r.Parts)}
			for _, run := range r.Runs {
				g.Indices = append(g.Indices, run.Index)
			}
			got = append(got, g)
			expect(t, name+": seen whole", r.Submitted, nil)
		}
		expect(t, name, got, c.want)
	}
}

// The period begins on day 7. The median run time is two weeks of ann's finished jobs, and three of all.
func TestRebuildEstimatesWhatTheRecordLacks(t *testing.T) {
	const estimated = ", so their run times are estimated, and their waits do not count"
	bob, cy := testJob{user: "bob"}.submission(), testJob{user: "cy"}.submission()
	finished := func(request *core.Submission, run time.Duration) Record {
		return Record{Request: request, Submit: onDay(50), Ran: true, State: core.JobCompleted, Elapsed: run}
	}
	for name, c := range map[string]struct {
		record Record
		want   Execution
		gap    string
	}{
		"completed": {record: Record{Started: onDay(7), Ended: onDay(21)}, want: Execution{Time: 2 * week}},
		"preempted for good": {
			record: Record{State: core.JobPreempted, Started: onDay(7), Ended: onDay(21)},
			want:   Execution{Time: 2 * week, Fails: true, Preempted: true},
			gap:    "they were preempted for good, so they run only as long as they did",
		},
		"running": {
			record: Record{Started: onDay(8), Elapsed: day},
			want:   Execution{Time: 2 * week, Background: true},
			gap:    "they were still running" + estimated,
		},
		"cancelled while pending": {
			record: Record{State: core.JobCancelled, Ended: onDay(9)},
			want:   Execution{Time: 2 * week, Background: true, Fails: true, Cancel: onDay(9)},
			gap:    "they ended while pending" + estimated,
		},
		"ended at an unknown time": {
			record: Record{State: core.JobPreempted},
			want:   Execution{Time: 2 * week, Background: true, Fails: true, Cancel: epoch},
			gap:    "they ended while pending" + estimated,
		},
		"pending, of a new user": {
			record: Record{Request: cy},
			want:   Execution{Time: 3 * week, Background: true},
			gap:    "they were still pending" + estimated,
		},
		"ran at the start": {
			record: Record{Started: onDay(6), Ended: onDay(20)},
			want:   Execution{Time: 2 * week, Background: true},
			gap:    ranAtStart,
		},
		"running for weeks at the start": {
			record: Record{Submit: onDay(-21), Started: onDay(-21)},
			want:   Execution{Time: 4 * week, Background: true},
			gap:    ranAtStart,
		},
	} {
		h := historyOf(c.record, finished(nil, 3*week), finished(nil, day), finished(nil, 2*week),
			finished(bob, 5*week), finished(bob, 6*week))
		h.Since = onDay(7)
		w := h.Rebuild(nil)
		c.want.Started, c.want.CPUs = c.record.Started, 1
		expect(t, name, w.Requests[0].Runs[0], c.want)
		expect(t, name+": left out", w.LeftOut == 1, c.want.Background)
		expectGap(t, name, w, c.gap, 1)
	}
}

func TestTypicalRunIsThatOfFinishedJobs(t *testing.T) {
	running, cancelled := Record{Started: epoch, Elapsed: day}, Record{State: core.JobCancelled}
	h := historyOf(Record{Started: epoch, Ended: onDay(7)}, running, running, cancelled, cancelled)
	expect(t, "the medians", typicalRunsOf(h.Records), typicalRuns{"ann": week, "": week})
}
