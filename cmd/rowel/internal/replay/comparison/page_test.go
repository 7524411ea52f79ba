package comparison

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
)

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

// pageOf returns a page without its styles, and without the scales and points of its plots.
func pageOf(t *testing.T, r *Report) string {
	t.Helper()
	page, err := r.HTML("traces/march.txt")
	if err != nil {
		t.Fatal(err)
	}
	masked := regexp.MustCompile(`(?s)<style>.+?</style>|  <div class="y">.+?</div>\n| points="[^"]+"`)
	return masked.ReplaceAllString(string(page), "")
}

func TestPageOfAChange(t *testing.T) {
	expectGolden(t, "change.html", pageOf(t, New(fiveWeeks())))
}

func TestPageEscapesNames(t *testing.T) {
	page := pageOf(t, compare(weekly("<script>"), "5, 5", "9, 9"))
	if strings.Contains(page, "<script>") || !strings.Contains(page, "<td>&lt;script&gt;") {
		t.Errorf("the name is not escaped:\n%s", page)
	}
}

func TestPageNamesTheWorkloadWithoutAnAssessment(t *testing.T) {
	page := pageOf(t, compare(weekly("ann"), "5", "5"))
	expect(t, "the title", regexp.MustCompile(`<h1>.*</h1>`).FindString(page), "<h1>Replay of march.txt</h1>")
}

func TestPageFoldsTheGroupsAfterTheTenth(t *testing.T) {
	r := New(&Input{Workload: weekly("a b c d e f g h i j k l"), Simulated: *sideOf("old", strings.Repeat("5 ", 12))})
	got := regexp.MustCompile(`<td>[a-l]</td>|<summary>\d+ more`).FindAllString(pageOf(t, r), -1)
	expect(t, "the last users", got[len(got)-4:], []string{"<td>j</td>", "<summary>2 more", "<td>k</td>", "<td>l</td>"})
}

func TestPageExplainsPredictOnlyIfItIsTheChange(t *testing.T) {
	for name, want := range map[string]bool{"spec.hcl with predict": true, "spec.hcl with topology": false} {
		r := New(&Input{Workload: weekly("ann"), Simulated: *sideOf("old", "5"), Changed: sideOf(name, "5")})
		expect(t, name, strings.Contains(pageOf(t, r), "The policy predict is optional"), want)
	}
}

func TestPageRepeatsTheAcceptanceOnlyIfItChanges(t *testing.T) {
	for after, want := range map[string]bool{"9": false, "r": true, "w": true} {
		page := pageOf(t, compare(weekly("ann"), "5", after))
		expect(t, after, strings.Contains(page, "<h2>Under new</h2>"), want)
	}
}

func TestSettingsWithOneKeyAndReasonShareARow(t *testing.T) {
	notes := []slurmimport.Note{
		{Kind: slurmimport.Changed, Line: 1, Key: "MaxTime", Reason: "rounded"},
		{Kind: slurmimport.Changed, Line: 2, Key: "Weight", Reason: "rounded"},
		{Kind: slurmimport.Changed, Line: 3, Key: "Weight", Reason: "ignored"},
		{Kind: slurmimport.Changed, Line: 4, Key: "Weight", Reason: "rounded"},
		{Kind: slurmimport.Unsupported, Line: 5, Key: "Weight", Reason: "rounded"},
	}
	expect(t, "the section", sectionOf(slurmimport.Changed, notes), settingSection{
		Title: "Carried over with a different meaning",
		Open:  true,
		Count: 4,
		Notes: []settingNote{{Note: notes[0]}, {Note: notes[1], Alike: 1}, {Note: notes[2]}},
	})
}

func TestMixedOutcomeIsColouredAsAWarning(t *testing.T) {
	got := view.List([]string{gains, loses, mixed, chance}, toneOf)
	expect(t, "the classes", got, []string{"good", "bad", "warn", "plain"})
}

func TestBarsAreScaledToTheLargestChange(t *testing.T) {
	waitsLonger := func(by time.Duration) Group { return Group{Change: &Change{EligibleSeconds: by.Seconds()}} }
	type bar struct{ Left, Width float64 }
	barsOf := func(groups ...Group) []bar {
		return view.List(withBars(groups), func(g pageGroup) bar { return bar{Left: g.Left(), Width: g.Width()} })
	}
	got := barsOf(waitsLonger(week), waitsLonger(-4*week), Group{})
	expect(t, "with changes", got, []bar{{Left: 100, Width: 25}, {Left: 0, Width: 100}, {Left: 100}})
	expect(t, "without any", barsOf(waitsLonger(0)), []bar{{Left: 100}})
}

func TestPlotScalesToTheCapacityOrARoundNumber(t *testing.T) {
	for _, c := range []struct {
		capacity  uint64
		peak      float64
		top, half string
	}{
		{capacity: 7, peak: 3, top: "7", half: "3.5"},
		{capacity: 7, peak: 7.5, top: "7", half: "3.5"},
		{capacity: 7, peak: 9, top: "10", half: "5"},
		{peak: 0, top: "2", half: "1"},
		{peak: 20, top: "20", half: "10"},
		{peak: 4100, top: "6000", half: "3000"},
	} {
		r := compare(weekly("ann"), "5", "5")
		r.Series.CPUs = c.capacity
		r.Series.Changed.BusyCPUs[60] = c.peak
		p := r.plots()[0]
		expect(t, fmt.Sprint(c), []string{p.Top, p.Half}, []string{c.top, c.half})
	}
}

func TestEachPlotHasItsOwnScale(t *testing.T) {
	r := compare(weekly("ann"), "0", "0")
	r.Series.Simulated.PendingJobs[0] = 390
	r.Series.Simulated.WaitSeconds[0] = 55
	got := view.List(r.plots(), func(p plot) string { return p.Title + ": " + p.Top })
	expect(t, "the tops", got, []string{"CPUs in use: 8", "Pending jobs: 400", "Mean wait by time of submission: 60 s"})
}

// The box is 100 wide and high, and y grows downwards.
func TestCurveHasAPointInTheMiddleOfEachStep(t *testing.T) {
	r := compare(weekly("ann"), "5", "5")
	copy(r.Series.Simulated.BusyCPUs, []float64{8, 2})
	points := strings.Fields(r.plots()[0].Curves[0].Points)
	expect(t, "the first points", points[:2], []string{"0.42,0.00", "1.25,75.00"})
	expect(t, "the last point", points[seriesSteps-1:], []string{"99.58,100.00"})
}

func TestTimeAxisHasFiveLabels(t *testing.T) {
	for _, c := range []struct {
		start *time.Time
		span  time.Duration
		want  string
	}{
		{span: 4 * week, want: "0 s, 7.0 d, 14.0 d, 21.0 d, 28.0 d"},
		{start: &monday, span: 8 * week, want: "1 Mar 2026, 15 Mar 2026, 29 Mar 2026, 12 Apr 2026, 26 Apr 2026"},
		{start: &monday, span: 10 * day, want: "1 Mar 19:00, 4 Mar 07:00, 6 Mar 19:00, 9 Mar 07:00, 11 Mar 19:00"},
	} {
		r := Report{Start: c.start, TimeZone: "EST5", Series: Series{StepSeconds: c.span.Seconds() / seriesSteps}}
		expect(t, c.span.String(), strings.Join(r.timeLabels(), ", "), c.want)
	}
}
