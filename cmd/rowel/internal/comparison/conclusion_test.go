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
		"It is worse for 1 account (of-f), is both better and worse for 1 account (of-e) and is better for 4 accounts (of-d, of-c, of-b and others).")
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
