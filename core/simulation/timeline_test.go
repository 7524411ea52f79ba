package simulation

import (
	"errors"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestTimelineRunsTheCommandsOfAnInstantInOrder(t *testing.T) {
	var line timeline
	var ran []int
	for i, at := range []time.Duration{week, day, day, day, day, 2 * week} {
		line.add(at, func() error {
			ran = append(ran, i)
			return nil
		})
	}
	must(t, line.run(week))
	expect(t, "the commands that ran", ran, []int{1, 2, 3, 4, 0})
	expect(t, "those that are kept", len(line.commands), 1)
}

func TestFailedCommandEndsAnInstant(t *testing.T) {
	s, failure := begun(t, workloadOf(), siteOf(t, "")), errors.New("failed")
	s.timeline.add(week, func() error { return failure })
	expect(t, "it is returned", errors.Is(s.advance(t.Context(), week), failure), true)
}

func TestMovedEndTakesItsPlace(t *testing.T) {
	all := ends{{at: day, job: 1}, {at: week, job: 2}}
	expect(t, "its earlier time", all.move(1, 2*week), day)
	expect(t, "the next end", all.next(), week)
}

func TestDeferredJobsAreRetriedAtDoublingIntervals(t *testing.T) {
	s := begun(t, workloadOf(testJob{held: true}), siteOf(t, ""))
	s.policies.deferred = true
	retryAfter := func(to time.Duration) time.Duration {
		must(t, s.advance(t.Context(), to))
		s.timers.plan(s)
		return s.timers.next() - to
	}
	expect(t, "the first interval", retryAfter(0), firstRetry)
	for _, seconds := range []time.Duration{10, 20, 40, 80, 160, 320, 600, 600} {
		expect(t, "the next", retryAfter(s.timers.next()), seconds*time.Second)
	}
	expect(t, "after another event", retryAfter(s.timers.next()-1), firstRetry)
	s.config.TimeStep = hour
	expect(t, "with a time step", retryAfter(week+time.Minute), 59*time.Minute)
	clear(s.jobs)
	s.timers.plan(s)
	expect(t, "without pending jobs", s.timers.next(), none)
}

// A daily reservation of n2 keeps a timer going, and leaves no room for a job of a day.
func TestReplayGivesUpOnlyWhenNoEventIsAwaited(t *testing.T) {
	const late = 2 * giveUpAfter
	daily := twoPartitions + `reservation "daily" {
		start  = "2000-01-01T00:00:00Z"
		end    = "2000-01-01T12:00:00Z"
		repeat = "24h"
		nodes  = "n2"
		users  = ["bob"]
	}`
	onOne, onTwo := testJob{partition: "one"}, testJob{partition: "two", limit: day}
	outage := core.Outage{Node: "n1", Start: epoch, End: epoch.Add(late)}
	for name, c := range map[string]struct {
		job     testJob
		outages []core.Outage
		ops     *Operations
		want    time.Duration
	}{
		"begin time":                 {job: testJob{partition: "one", begin: late}, want: late},
		"begin time with operations": {job: testJob{partition: "one", begin: late}, ops: &Operations{}, want: late},
		"end of an outage":           {job: onOne, outages: []core.Outage{outage}, want: late},
		"end of a fault":             {job: onOne, ops: &Operations{Faults: []Fault{faultOf("n1", 0, late)}}, want: late},
		"end of the reservation":     {job: testJob{partition: "two", limit: hour}, want: 12 * hour},
		"none":                       {job: onTwo, want: NeverStarted},
		"none with operations":       {job: onTwo, ops: &Operations{}, want: NeverStarted},
	} {
		w, site := workloadOf(c.job), siteOf(t, daily)
		w.Outages, site.Operations = c.outages, c.ops
		expect(t, name, replay(t, w, site).Waits, waits{c.want})
	}
}
