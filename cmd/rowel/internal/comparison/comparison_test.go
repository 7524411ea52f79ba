package comparison

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/cmd/rowel/internal/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

const (
	hour = time.Hour
	day  = 24 * hour
	week = 7 * day
)

var monday = time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)

// weekly returns a job of four CPUs and one day for each user, a week apart. Each has waited in the record as long as
// given, of which the first hour was a hold; a negative wait is unknown.
func weekly(users string, recorded ...time.Duration) *simulation.Workload {
	w := &simulation.Workload{Start: monday, Dated: true}
	for i, user := range strings.Fields(users) {
		submit := monday.Add(time.Duration(i) * week)
		run := simulation.Execution{ID: core.JobID(i + 1), Time: day, CPUs: 4}
		if i < len(recorded) && recorded[i] >= 0 {
			run.Started, run.Eligible = submit.Add(recorded[i]), submit.Add(hour)
		}
		part := &core.Submission{Spec: core.JobSpec{User: user, Account: "of-" + user}}
		w.Requests = append(w.Requests, simulation.Request{Submit: submit, Parts: []*core.Submission{part}, Runs: []simulation.Execution{run}})
	}
	return w
}

// replayOf makes a run from one word for each job: its wait in hours, of which the first is a hold, or a fate's initial.
// A wait may be followed by k (killed), +HOURS (suspended) or -HOURS (of lost CPU time).
func replayOf(text string) *simulation.Replayed {
	run := &simulation.Replayed{Refusals: map[int]string{}, Result: simulation.Result{CPUs: 8, Makespan: 4 * week}}
	for i, word := range strings.Fields(text) {
		wait, outcome := simulation.NeverStarted, simulation.Outcome{}
		var hours, more int
		switch word {
		case "r":
			wait, outcome.Fate, run.Refusals[i] = simulation.Refused, simulation.FateRefused, "too long"
		case "c":
			outcome.Fate = simulation.FateCancelled
		case "w":
			outcome.Fate, run.Stuck = simulation.FateWaiting, append(run.Stuck, simulation.Count{Text: "Resources", Jobs: 1})
		default:
			_, _ = fmt.Sscanf(word, "%d%d", &hours, &more)
			wait = time.Duration(hours) * hour
			outcome = simulation.Outcome{Fate: simulation.FateFinished, Eligible: hour, End: wait + day + time.Duration(max(more, 0))*hour}
			outcome.LostCPUSeconds = 3600 * float64(max(-more, 0))
		}
		if strings.HasSuffix(word, "k") {
			outcome.Fate, outcome.LostCPUSeconds = simulation.FateKilled, 3600*8
		}
		run.Waits, run.Outcomes = append(run.Waits, wait), append(run.Outcomes, outcome)
	}
	return run
}

// sideOf makes a side from runs that are separated by commas.
func sideOf(name, runs string) *Side {
	side := &Side{Name: name}
	for run := range strings.SplitSeq(runs, ",") {
		side.Runs = append(side.Runs, replayOf(run))
	}
	return side
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(Group{}, certainties{}), cmpopts.EquateApprox(1e-9, 0)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func hours(n float64) float64 { return 3600 * n }

func TestMeansBesideEachOtherHaveTheSameJobs(t *testing.T) {
	r := New(&Input{
		Workload:  weekly("ann ann ann ann ann", 11*hour, 21*hour, 31*hour, 241*hour, 501*hour),
		Simulated: *sideOf("old", "3 5 13 101 w, 5 9 17 201 7"),
		Changed:   sideOf("new", "2 4k 12-6 r 9, 2 8 12+2 c 9"),
	})
	spread := func(mean, median, p95, least, highest float64) *Spread {
		return &Spread{
			MeanSeconds: hours(mean), MedianSeconds: hours(median), P95Seconds: hours(p95), LeastSeconds: hours(least), HighestSeconds: hours(highest),
		}
	}
	expect(t, "all jobs", r.All, Group{
		Name: "all jobs", Jobs: 5, CPUHours: 480, Compared: 3, Outcome: chance,
		sure: certainties{finished: mayBe, lost: mayBe, wait: mayBe, completion: mayBe},
		Recorded: &Waits{
			MeanSeconds: hours(76), LeastSeconds: hours(76), HighestSeconds: hours(76), LongestSeconds: hours(501),
			FromEligibility: spread(20, 20, 30, 20, 20), CompletionSeconds: new(hours(45)), FinishedCPUHours: 480,
		},
		Simulated: Waits{
			MeanSeconds: hours(44.25), LeastSeconds: hours(30.5), HighestSeconds: hours(58), LongestSeconds: hours(101), NotStarted: 1,
			FromEligibility: spread(23.0/3, 6, 14, 6, 28.0/3), CompletionSeconds: new(hours(33.5)), FinishedCPUHours: 432,
			Runs: []Fates{{Finished: 4, Waiting: 1}, {Finished: 5}},
		},
		Changed: &Waits{
			MeanSeconds: hours(7.25), LeastSeconds: hours(6.75), HighestSeconds: hours(7.75), LongestSeconds: hours(12), NotStarted: 1,
			FromEligibility: spread(17.0/3, 5, 11, 5, 19.0/3), CompletionSeconds: new(hours(31.5)), FinishedCPUHours: 336, LostCPUHours: 7,
			Runs: []Fates{{Finished: 3, Killed: 1, Refused: 1}, {Finished: 4, Cancelled: 1}},
		},
		Change: &Change{Seconds: hours(-2), BeyondChance: new(false), EligibleSeconds: hours(-2), CompletionSeconds: hours(-2)},
	})
	expect(t, "the fidelity", r.Fidelity, &Fidelity{
		Jobs: 4, Recorded: *spread(75, 20, 240, 75, 75), Simulated: *spread(43.25, 6, 150, 29.5, 57), Far: true,
	})
	expect(t, "the conclusion", r.Conclusion, []string{
		"The replay is far from the record: the mean wait was 3.1 d, and is 43.2 h in the replay. " +
			"That distance is no forecast of Rowel's waits, so treat all waits here as rough.",
		"The baseline does not start 1 of the 5 jobs. Their load is missing, and the means leave them out.",
		"With only 2 runs of each side, one chance difference in 3 is marked as beyond chance. Use --runs 5 before you decide.",
		"Under new, 1 fewer job finishes, 7 more CPU hours are lost and the mean wait changes by -2.0 h, which may be chance. " +
			"It changes nothing for any user beyond chance.",
	})
	expect(t, "the distance", r.Fidelity.Distance(), "42%")
	expect(t, "the stuck jobs", r.Acceptance.NeverStarted, []Count{{Text: "Resources", Jobs: 1}})
	expect(t, "the refusals", r.ChangedAcceptance.Refusals, []Refusal{{Message: "too long", Submissions: 1, FirstJob: "4"}})
	expect(t, "the totals", r.totalsRows(true)[:7], []totalsRow{
		{Title: "jobs finished", Simulated: "4 to 5", Changed: "3 to 4"},
		{Title: "jobs killed", Simulated: "0", Changed: "0 to 1"},
		{Title: "jobs refused", Simulated: "0", Changed: "0 to 1"},
		{Title: "jobs cancelled", Simulated: "0", Changed: "0 to 1"},
		{Title: "jobs still pending", Simulated: "0 to 1", Changed: "0"},
		{Title: "CPU hours finished", Simulated: "432", Changed: "336"},
		{Title: "CPU hours lost", Simulated: "0", Changed: "7"},
	})
}

const mayBe = ", which may be chance"

func TestOddsOfAFalseMark(t *testing.T) {
	expect(t, "with 2 to 5 runs", []int{falseMarkOdds(2), falseMarkOdds(3), falseMarkOdds(4), falseMarkOdds(5)}, []int{3, 10, 35, 126})
}

func TestOutcomes(t *testing.T) {
	for _, c := range []struct{ before, after, want, notes string }{
		{before: "5 5, 7 7", after: "5 5, 7 7"},
		{before: "5 5, 7 7", after: "2 2, 4 4", want: gains},
		{before: "5 5, 7 7", after: "8 8, 9 9", want: loses},
		{before: "5 5, 7 7", after: "2 2, 5 5", want: chance},
		{before: "5 5, 7 7", after: "7 7, 9 9", want: chance},
		{before: "5 5", after: "2 2k", notes: "1 fewer job finishes; 8 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2k, 2 2k", want: loses, notes: "1 fewer job finishes; 8 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2k, 2 2", want: mixed, notes: "0.5 fewer jobs finish; 4 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "r r, r r", want: loses, notes: "2 fewer jobs finish"},
		{before: "5 5, 7 7", after: "2 2-9, 2 2-9", want: mixed, notes: "9 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2, 2 2-9", want: mixed, notes: "4.5 more CPU hours are lost"},
		{before: "5 5-9, 7 7", after: "2 2-9, 2 2-1", want: gains, notes: "0.5 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "5 5-9, 7 7-9", want: loses, notes: "9 more CPU hours are lost"},
		{before: "5 5-9, 7 7-9", after: "5 5, 7 7", want: gains, notes: "9 fewer CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2+40, 2 2+40", want: loses, notes: "completion +16.0 h"},
		{before: "5 r, 7 r", after: "5 9, 7 9", want: gains, notes: "1 more job finishes"},
		{before: "5 r, 7 r", after: "8 9, 9 9", want: mixed, notes: "1 more job finishes"},
		{before: "5k 5k, 7k 7k", after: "2k 2k, 2k 2k", want: gains},
	} {
		all := New(&Input{Workload: weekly("ann ann"), Simulated: *sideOf("old", c.before), Changed: sideOf("new", c.after)}).All
		expect(t, c.before+" to "+c.after, [2]string{all.Outcome, strings.Join(all.Notes(), "; ")}, [2]string{c.want, c.notes})
	}
}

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

func TestAcceptanceCountsWhatWasSeen(t *testing.T) {
	for _, c := range []struct{ seen, want string }{
		{seen: "yyn", want: "Rowel would accept 1 of 3 submissions."},
		{seen: "nnn", want: "Rowel would accept at most 1 of 3 submissions. None was seen with all its options, so no admission rule has checked them."},
		{
			seen: "nyn",
			want: "Rowel would accept at most 1 of 3 submissions, and 0 of the 1 that were seen with all their options. No admission rule has checked the others.",
		},
	} {
		w := weekly("ann ann ann")
		for i, seen := range c.seen {
			if seen == 'y' {
				w.Requests[i].Submitted = w.Requests[i].Parts
			}
		}
		w.Requests[2].Unsupported = "no such option"
		a := BeforeReplay(&Input{Workload: w, Simulated: Side{Refusals: map[int]string{1: "no such user"}}}).Acceptance
		expect(t, c.seen, a.Sentence(), c.want)
		expect(t, "the refusals", a.Refusals, []Refusal{
			{Message: "no such user", Submissions: 1, FirstJob: "2", Replayed: true},
			{Message: "no such option", Submissions: 1, FirstJob: "3", Replayed: true},
		})
	}
}

func assessed() *Input {
	return &Input{
		Workload: weekly("ann bob", 5*hour, 9*hour), Simulated: *sideOf("old", "5 9, 5 9"), Changed: sideOf("new", "2 20, 2 20"), Optional: true,
		Assessment: &sitedir.Assessment{Cluster: "site", Settings: []slurmimport.Note{
			{Kind: slurmimport.Unsupported, Key: "JobSubmitPlugins"},
			{Kind: slurmimport.Changed, Key: "A"},
			{Kind: slurmimport.Changed, Key: "B"},
		}},
	}
}

func TestOptionalPolicyStaysOutOfTheConclusion(t *testing.T) {
	r := New(assessed())
	expect(t, "the conclusion", r.Conclusion, []string{
		"With only 2 runs of each side, one chance difference in 3 is marked as beyond chance. Use --runs 5 before you decide.",
		"Settings: 0 access rules and limits to review, 2 with a different meaning, 1 not supported.",
		"Rowel would accept at most 2 of 2 submissions. None was seen with all its options, so no admission rule has checked them. " +
			"Slurm's job_submit plugins count only if the specification has them as admission rules.",
		"The replay is close to the record: the mean wait was 6.0 h, and is 6.0 h in the replay.",
	})
	page, err := r.HTML("dir")
	if err != nil {
		t.Fatal(err)
	}
	move, optional, _ := strings.Cut(string(page), "<h2>Optional: the policy predict</h2>")
	_, move, _ = strings.Cut(move, "</style>")
	for _, word := range []string{`class="badge`, "Under new", "no part of a move"} {
		if strings.Contains(move, word) || !strings.Contains(optional, word) {
			t.Errorf("%q must be only in the section of predict", word)
		}
	}
	if !strings.Contains(move, "<h2>Settings to review</h2><b>3</b>") || strings.Contains(move, `class="changed"`) {
		t.Errorf("the page has other settings, or a curve of predict:\n%s", move)
	}
	if text := r.Text(); !strings.Contains(text, predictExplanation+"\nUnder new") || strings.Contains(text, "Settings:") {
		t.Errorf("the text is:\n%s", text)
	}
}

func TestPageBeforeTheReplayHasTheFindings(t *testing.T) {
	in := assessed()
	in.Simulated.Runs = nil
	page, err := BeforeReplay(in).HTML("dir")
	for _, want := range []string{"The replay has not finished", "2 with a different meaning", "at most 2 of 2", "JobSubmitPlugins"} {
		if err != nil || !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q: %v", want, err)
		}
	}
}

func TestDurations(t *testing.T) {
	for seconds, want := range map[float64]string{
		0.04: "0 s", 0.05: "0.1 s", 9: "9 s", 9.96: "10 s", 119: "119 s", 120: "2.0 min", 7199: "120.0 min", 7200: "2.0 h",
		hours(71): "71.0 h", hours(72): "3.0 d", hours(-24 * 21): "-21.0 d",
	} {
		expect(t, fmt.Sprint(seconds), shortDuration(seconds), want)
	}
}

func TestSeriesSpanWeeks(t *testing.T) {
	w := weekly("ann ann ann", 2*day, -1, 0)
	w.Requests[2].Submit = monday.Add(120 * day)
	w.Requests[2].Runs[0].Started = w.Requests[2].Submit
	in := &Input{Workload: w, Simulated: *sideOf("old", "12 36 r")}
	in.Simulated.Runs[0].Curve = simulation.Curve{Step: 36 * hour, Busy: []float64{8, 2}, Queued: []float64{0, 4}}
	s := New(in).Series
	expect(t, "the step", s.StepSeconds, day.Seconds())
	expect(t, "the recorded CPUs", s.Recorded.BusyCPUs[:4], []float64{0, 0, 4, 0})
	expect(t, "the recorded queue", s.Recorded.PendingJobs[:8], []float64{1, 1, 0, 0, 0, 0, 0, 0})
	expect(t, "the simulated CPUs", s.Simulated.BusyCPUs[:4], []float64{8, 5, 2, 0})
	expect(t, "the simulated queue", s.Simulated.PendingJobs[:4], []float64{0, 2, 4, 0})
	expect(t, "the simulated waits", s.Simulated.WaitSeconds[:8], []float64{hours(12), 0, 0, 0, 0, 0, 0, hours(36)})
}
