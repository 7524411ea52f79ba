package comparison

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestVerdictNamesAccountsAndListsTheLargestChangesFirst(t *testing.T) {
	r := New(&Input{
		Workload:  weekly("a b c d e f g h"),
		Simulated: *sideOf("old", "9 9 9 9 9 9 9 9, 9 9 9 9 9 9 9 9"),
		Changed:   sideOf("new", "8 7 6 5 2-1 3k 9 300, 8 7 6 5 2-1 3k 9 2"),
	})
	var order, gainers, losers []string
	for _, g := range r.Users {
		order = append(order, g.Name)
	}
	for _, j := range r.Gains {
		gainers = append(gainers, j.User)
	}
	for _, j := range r.Losses {
		losers = append(losers, j.User)
	}
	expect(t, "the users, the jobs that gain, those that lose", fmt.Sprint(order, gainers, losers), "[f e d c b a h g] [e d c b a] [h]")
	_, names, _ := strings.Cut(r.Verdict(), "chance. ")
	expect(t, "the verdict", names,
		"It is worse for 1 account (of-f), is both better and worse for 1 account (of-e) and is better for 4 accounts (of-d, of-c, of-b, of-a).")
	expect(t, "without a record", r.Conclusion[2], "The workload has no recorded waits, so nothing shows how close the replay is to a real cluster.")
}

func TestVerdictSaysHowCertainItIs(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{before: "5", after: "3", want: "Under new, the mean wait changes by -2.0 h; one run cannot tell that from chance."},
		{before: "5, 5", after: "5, 5", want: "Under new, the mean wait changes by 0 s. It changes nothing for any user beyond chance."},
		{before: "5, 9", after: "7, 13", want: "Under new, the mean wait changes by +3.0 h, which may be chance. It changes nothing for any user beyond chance."},
		{
			before: "5, 5", after: "5+3, 5+3",
			want: "Under new, the mean wait changes by 0 s; the mean time to completion changes by +3.0 h, which is beyond chance. It is worse for 1 user (ann).",
		},
		{
			before: "5-9, 9-9", after: "7, 13",
			want: "Under new, 9 fewer CPU hours are lost, which is beyond chance; the mean wait changes by +3.0 h, which may be chance. " +
				"It is better for 1 user (ann).",
		},
		{before: "w", after: "r", want: "No job starts both in the baseline and under new."},
	} {
		r := New(&Input{Workload: weekly("ann"), Simulated: *sideOf("old", c.before), Changed: sideOf("new", c.after)})
		expect(t, c.before+" to "+c.after, r.Verdict(), c.want)
	}
}

func TestDistanceFromTheRecord(t *testing.T) {
	for _, c := range []struct {
		recorded          time.Duration
		baseline, paced   string
		far               bool
		distance, explain string
	}{
		{recorded: 101 * hour, baseline: "86", paced: "86", distance: "15%"},
		{recorded: 101 * hour, baseline: "117", paced: "50", far: true, distance: "16%"},
		{recorded: 101 * hour, baseline: "85", paced: "97", far: true, distance: "16%", explain: "with that, the replay gives 4.0 d."},
		{recorded: hour + 10*time.Second, baseline: "1", paced: "1", distance: "10 s"},
		{recorded: hour + 11*time.Second, baseline: "1", paced: "1", far: true, distance: "100%"},
		{recorded: hour, baseline: "4", paced: "4", far: true, distance: "3.0 h"},
	} {
		r := New(&Input{Workload: weekly("ann", c.recorded), Simulated: *sideOf("old", c.baseline), Paced: sideOf("", c.paced)})
		_, explanation, _ := strings.Cut(r.Conclusion[0], "Slurm's timing may explain it: ")
		got := fmt.Sprint(r.Fidelity.Far, len(r.Doubts()) == 1, r.Fidelity.Distance(), explanation)
		expect(t, fmt.Sprint(c), got, fmt.Sprint(c.far, c.far, c.distance, c.explain))
		expect(t, "the paced mean", r.Paced.MeanSeconds, r.Fidelity.Paced.MeanSeconds+hours(1))
	}
}

func TestDoubtsNameEachReasonToDistrustTheWaits(t *testing.T) {
	const ruleFails = ", so the results are not those of a working rule. The assumptions have the error."
	runs := []Fates{{Finished: 9}, {Killed: 2, Refused: 1, Cancelled: 2, Waiting: 4}, {Finished: 8, Waiting: 1}}
	for name, c := range map[string]struct {
		report Report
		want   string
	}{
		"enough runs":        {report: Report{Changed: "new", Runs: DefaultRuns, ChangedAcceptance: &Acceptance{}}},
		"one run":            {report: Report{Changed: "new", Runs: 1}},
		"few runs, one side": {report: Report{Runs: 2}},
		"missing jobs": {
			report: Report{All: Group{Jobs: 9, Simulated: Waits{Runs: runs}}},
			want:   "The baseline does not start 7 of the 9 jobs. Their load is missing, and the means leave them out.",
		},
		"the baseline's rule": {
			report: Report{RuleErrors: 1},
			want:   "In the baseline, a scheduling rule fails for 1 job" + ruleFails,
		},
		"the change's rule": {
			report: Report{ChangedRuleErrors: 3},
			want:   "Under the change, a scheduling rule fails for 3 jobs" + ruleFails,
		},
		"unseen options": {
			report: Report{ChangedAcceptance: &Acceptance{RefusedUnseen: 2}},
			want: "The change's admission rules refuse 2 submissions whose options are only partly known. " +
				"If a rule reads an option that Slurm has not recorded, such as --comment, " +
				"those refusals and the losses below are not real.",
		},
	} {
		expect(t, name, strings.Join(c.report.Doubts(), "\n"), c.want)
	}
}

func TestRecordWithoutACommonJobGivesNoFinding(t *testing.T) {
	r := New(&Input{Workload: weekly("ann", day), Simulated: *sideOf("old", "r")})
	expect(t, "the fidelity", r.Fidelity, nil)
	expect(t, "the findings", r.Findings(), nil)
}

func TestFindingsCountTheExemptJobs(t *testing.T) {
	r := Report{All: Group{Recorded: &Waits{}}, Exempt: []Count{{Text: "too long", Jobs: 3}, {Text: "too wide", Jobs: 1}}}
	expect(t, "the findings", r.Findings(), []string{
		"The replay exempts 4 jobs from limits and rules that would not let them run as recorded.",
	})
}

func TestAcceptanceSentenceNamesOnlyAChangeOfTheCount(t *testing.T) {
	for accepted, want := range map[int]string{
		3: " That is the baseline; under new, it would accept 2 fewer.",
		5: "",
		6: " That is the baseline; under new, it would accept 1 more.",
	} {
		r := Report{
			Changed:           "new",
			Acceptance:        Acceptance{Submissions: 6, Accepted: 5, AcceptedWhole: 5},
			ChangedAcceptance: &Acceptance{Accepted: accepted},
		}
		expect(t, fmt.Sprint(accepted), r.AcceptanceSentence(), "Rowel would accept 5 of 6 submissions."+want)
	}
}

func TestVerdictNamesTwoOrThreeAccountsInFull(t *testing.T) {
	for users, want := range map[string]string{
		"a b b": "It is better for 2 accounts (of-a, of-b).",
		"a b c": "It is better for 3 accounts (of-a, of-b, of-c).",
	} {
		expect(t, users, compare(weekly(users), "9 9 9, 9 9 9", "2 3 4, 2 3 4").winnersAndLosers(), want)
	}
}

func TestCompletionIsNotedIfItDiffersFromTheWaitByAQuarterAndASecond(t *testing.T) {
	for _, c := range []struct {
		wait, completion float64
		want             []string
	}{
		{wait: hours(-400), completion: hours(-300)},
		{wait: hours(-400), completion: hours(-288), want: []string{"completion -12.0 d"}},
		{wait: 0, completion: 1},
		{wait: 0, completion: 2, want: []string{"completion +2 s"}},
	} {
		g := Group{
			Simulated: Waits{CompletionSeconds: new(hours(900))},
			Change:    &Change{EligibleSeconds: c.wait, CompletionSeconds: c.completion},
		}
		expect(t, fmt.Sprint(c.wait, " and ", c.completion), g.Notes(), c.want)
	}
}
