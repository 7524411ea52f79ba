package comparison

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/simulation"
)

func TestPeriodLastsFromTheStartToTheLastSubmission(t *testing.T) {
	undated := weekly("ann bob")
	undated.Dated = false
	for name, c := range map[string]struct {
		workload *simulation.Workload
		want     []*time.Time
	}{
		"three jobs": {workload: weekly("ann bob cy"), want: []*time.Time{&monday, new(monday.Add(2 * week))}},
		"no job":     {workload: weekly(""), want: []*time.Time{&monday, &monday}},
		"no dates":   {workload: undated, want: []*time.Time{nil, nil}},
	} {
		r := BeforeReplay(&Input{Workload: c.workload})
		expect(t, name, []*time.Time{r.Start, r.End}, c.want)
	}
}

func TestSingleRunHasNoShift(t *testing.T) {
	for runs, want := range map[string]float64{"5": 0, "5, 5": 60} {
		r := New(&Input{Workload: weekly("ann"), Simulated: *sideOf("old", runs), Shift: time.Minute})
		expect(t, runs, r.ShiftSeconds, want)
	}
}

func TestRuleErrorsAreThoseOfEachFirstRun(t *testing.T) {
	in := fiveWeeks()
	in.Simulated.Runs[0].RuleErrors = 2
	in.Changed.Runs[0].RuleErrors = 3
	in.Changed.Runs[1].RuleErrors = 4
	r := New(in)
	expect(t, "the baseline's and the change's", []int{r.RuleErrors, r.ChangedRuleErrors}, []int{2, 3})
}

func TestEmptyListsAreNotNullInJSON(t *testing.T) {
	text, err := json.Marshal(New(&Input{Workload: weekly("ann"), Simulated: *sideOf("old", "5")}))
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"gains", "losses", "exempt", "assumptions", "refusals", "never_started"} {
		if !strings.Contains(string(text), `"`+key+`":[]`) {
			t.Errorf("%s is not an empty list", key)
		}
	}
}

func TestAssumptionsOfBothSidesAreListedOnce(t *testing.T) {
	in := fiveWeeks()
	in.TimeStep = 30 * time.Second
	in.Simulated.Runs[0].Notes = []simulation.Count{{Text: "no feed", Jobs: 1}}
	in.Changed.Runs[0].Notes = []simulation.Count{{Text: "no feed", Jobs: 1}, {Text: "no GPU", Jobs: 3}}
	expect(t, "the assumptions", New(in).Assumptions, []Count{
		{Text: "the memory is unknown", Jobs: 2},
		{Text: "no feed", Jobs: 1},
		{Text: "under the change, no GPU", Jobs: 3},
		{Text: "to save time, submissions and ends are moved to multiples of 30 s, which keeps the mean run time; " +
			"--time-step 0 gives exact times"},
	})
}

func TestRecordedDelayOfImmediateStartsIsADifferenceFromTwoSeconds(t *testing.T) {
	for median, want := range map[time.Duration][]string{
		time.Second:     nil,
		2 * time.Second: {"Of the 3 jobs that start at once in the replay, half waited 2 s or more in the record."},
	} {
		// The fourth job has no recorded start, and the fifth waits in the replay too.
		w := weekly("a b c d e", median, week, 0, -1, week)
		r := New(&Input{Workload: w, Simulated: *sideOf("old", "0 0 0 0 5")})
		expect(t, median.String(), r.Differences, want)
	}
}
