package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func arrivalTimes(w *Workload, config Config) (times []time.Duration) {
	s := &simulation{workload: w, config: config}
	s.arrivals.plan(s)
	for _, a := range s.arrivals.all {
		times = append(times, a.at)
	}
	return times
}

func TestShiftMovesSubmissionsWithinItsBoundsAndKeepsTheirOrder(t *testing.T) {
	w := workloadOf(
		testJob{user: "old"},
		testJob{user: "first", submit: week},
		testJob{user: "alone", submit: 2 * week},
		testJob{submit: 3 * week},
		testJob{submit: 3 * week},
		testJob{user: "dependent", submit: 3 * week, after: dependsOn(core.AfterOK, 4)},
	)
	w.Start = onDay(7)
	var shifts []time.Duration
	for seed := range uint64(50) {
		got := arrivalTimes(w, Config{Shift: hour, ShiftSeed: seed})
		expect(t, "one before the period", got[0], 0)
		expect(t, "one at its start stays in it", got[1] >= week, true)
		expect(t, "those of a user, and a dependent, are in order", slices.IsSorted(got[3:]), true)
		expect(t, "the fraction of a second", got[2]%time.Second, 0)
		shifts = append(shifts, got[2]-2*week)
	}
	earliest, latest := slices.Min(shifts), slices.Max(shifts)
	if earliest < -hour || earliest > -hour/2 || latest < hour/2 || latest > hour {
		t.Errorf("the shifts are from %v to %v, want nearly an hour each way", earliest, latest)
	}
}

func TestShiftMovesBeginTimesAndCancellationsAlong(t *testing.T) {
	w := workloadOf(
		testJob{submit: week, begin: 2 * week},
		testJob{user: "bob", submit: week, held: true, cancel: 3 * week},
	)
	site := siteOf(t, "")
	site.Shift = hour
	for seed := range uint64(4) {
		site.ShiftSeed = seed
		got := replay(t, w, site)
		expect(t, "the ends", []time.Duration{got.Outcomes[0].End, got.Outcomes[1].End}, []time.Duration{week, 2 * week})
	}
}

func TestTimeStepRoundsOnlyTheSubmissionsOfThePeriod(t *testing.T) {
	w := workloadOf(testJob{}, testJob{submit: hour}, testJob{submit: 2 * hour}, testJob{submit: week - hour})
	w.Start = epoch.Add(2 * hour)
	expect(t, "the times", arrivalTimes(w, Config{TimeStep: day}), []time.Duration{0, hour, 2 * hour, week})
}

func TestShiftedSubmissionsComeInTheirNewOrder(t *testing.T) {
	w := workloadOf()
	for _, user := range []string{"ann", "bob", "cy", "dee", "eve"} {
		w.Requests = append(w.Requests, *testJob{user: user, submit: week}.request())
	}
	s := &simulation{workload: w, config: Config{Shift: hour}}
	s.arrivals.plan(s)
	var times []time.Duration
	for s.arrivals.next() != none {
		times = append(times, s.arrivals.pop().at)
	}
	expect(t, "they are sorted", slices.IsSorted(times), true)
	expect(t, "they count from the start", times[0] >= week-hour, true)
	hasSeconds := func(at time.Duration) bool { return at%time.Minute != 0 }
	expect(t, "they are finer than minutes", slices.ContainsFunc(times, hasSeconds), true)
}

func TestUnknownUserIDsAreDistinctAndNotRoots(t *testing.T) {
	a := arrivals{uids: map[string]uint32{}}
	var got []uint32
	for _, spec := range []core.JobSpec{{User: "ann"}, {User: "root"}, {User: "bob"}, {User: "ann"}, {User: "cy", UID: 7}} {
		got = append(got, a.uidOf(&spec))
	}
	expect(t, "the IDs", got, []uint32{firstUID, 0, firstUID + 1, firstUID, 7})
}
