package comparison

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDurations(t *testing.T) {
	for seconds, want := range map[float64]string{
		0.04: "0 s", 0.05: "0.1 s", 9: "9 s", 9.96: "10 s", 119: "119 s", 120: "2.0 min", 7199: "120.0 min", 7200: "2.0 h",
		hours(71): "71.0 h", hours(72): "3.0 d", hours(-24 * 21): "-21.0 d",
	} {
		expect(t, fmt.Sprint(seconds), shortDuration(seconds), want)
	}
}

func TestTextOfAChange(t *testing.T) {
	expectGolden(t, "change.txt", New(fiveWeeks()).Text())
}

func TestTextOfABaselineAlone(t *testing.T) {
	r := New(&Input{Workload: weekly("a b c d e f g h i j k"), Simulated: *sideOf("old", "2 3 4 5 6 7 8 9 10 11 507")})
	r.Accounts = r.Accounts[:shownGroups] // these just fit, unlike the users
	expectGolden(t, "baseline.txt", r.Text())
}

func TestTextListsKnownDifferencesOnlyFarFromTheRecord(t *testing.T) {
	for name, c := range map[string]struct {
		recorded    time.Duration
		differences []string
		want        bool
	}{
		"far":            {recorded: week, differences: []string{"backfill"}, want: true},
		"close":          {recorded: 5 * hour, differences: []string{"backfill"}},
		"no record":      {recorded: -1, differences: []string{"backfill"}},
		"no differences": {recorded: week},
	} {
		r := New(&Input{Workload: weekly("ann", c.recorded), Simulated: *sideOf("old", "5"), Differences: c.differences})
		expect(t, name, strings.Contains(r.Text(), "Known differences"), c.want)
	}
}

func TestSummaryNamesWhatWasNotRead(t *testing.T) {
	r := Report{Hidden: []string{"usage", "jobs\x1b[2J"}}
	expect(t, "the summary", r.Summary(),
		"Settings: 0 access rules and limits to review, 0 with a different meaning, 0 not supported.\n"+
			"Rowel would accept 0 of 0 submissions.\nNot read: usage\nNot read: jobs?[2J\n")
}

func TestWarningsNameEachCauseOnce(t *testing.T) {
	onBothSides := Refusal{Message: "too long", Submissions: 2, FirstJob: "7"}
	r := Report{
		Assumptions: []Count{{Text: "no outages\x1b[2J"}, {Text: "no memory", Jobs: 1}},
		Exempt:      []Count{{Text: "too wide", Jobs: 3}},
		Acceptance:  Acceptance{Refusals: []Refusal{onBothSides}, NeverStarted: []Count{{Text: "Licenses", Jobs: 4}}},
		ChangedAcceptance: &Acceptance{Refusals: []Refusal{
			onBothSides,
			{Message: "no such option", Submissions: 1, FirstJob: "8", Replayed: true},
			{Message: "no comment", Submissions: 1, FirstJob: "9"},
		}},
	}
	expect(t, "the warnings", r.Warnings(), []string{
		"no outages?[2J",
		"1 job: no memory",
		"2 submissions refused, such as job 7: too long",
		"1 submission refused under the change, such as job 9: no comment",
		"3 jobs exempt on all sides: too wide",
		"4 jobs never started: Licenses",
	})
}

func TestWarningsHaveTenCausesOfAKind(t *testing.T) {
	many := Acceptance{Refusals: make([]Refusal, 11)}
	for name, r := range map[string]Report{
		"refused":                  {Acceptance: many},
		"refused under the change": {ChangedAcceptance: &many},
		"exempt":                   {Exempt: make([]Count, 11)},
	} {
		expect(t, name, len(r.Warnings()), 10)
	}
}
