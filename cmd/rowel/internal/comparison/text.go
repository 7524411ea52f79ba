package comparison

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
)

// shownGroups is how many groups of a dimension the text has, and the page before it is unfolded.
const shownGroups = 10

// shortDuration formats seconds with the unit that a reader would choose, such as 4.1 h.
func shortDuration(seconds float64) string {
	switch size := math.Abs(seconds); {
	case size < 0.05:
		return "0 s"
	case size < 9.95:
		return strings.TrimSuffix(fmt.Sprintf("%.1f", seconds), ".0") + " s"
	case size < 120:
		return fmt.Sprintf("%.0f s", seconds)
	case size < 2*3600:
		return fmt.Sprintf("%.1f min", seconds/60)
	case size < 72*3600:
		return fmt.Sprintf("%.1f h", seconds/3600)
	}
	return fmt.Sprintf("%.1f d", seconds/86400)
}

func signedDuration(seconds float64) string {
	if seconds > 0 {
		return "+" + shortDuration(seconds)
	}
	return shortDuration(seconds)
}

// relative says how far a value is from a base, as in "12% below".
func relative(value, base float64) string {
	switch percent := math.Round(100 * (value - base) / base); {
	case value == base || percent == 0:
		return "equal to"
	case base == 0:
		return "above"
	case percent < 0:
		return fmt.Sprintf("%.0f%% below", -percent)
	default:
		return fmt.Sprintf("%.0f%% above", percent)
	}
}

// Fidelity says how far the baseline is from the record, or is empty without one.
func (r *Report) Fidelity() string {
	recorded, simulated := r.All.Recorded, r.All.Simulated
	if recorded == nil || simulated.NotStarted == r.All.Jobs {
		return ""
	}
	text := fmt.Sprintf("The simulated mean wait of %s is %s the recorded one of %s.", shortDuration(simulated.MeanSeconds),
		relative(simulated.MeanSeconds, recorded.MeanSeconds), shortDuration(recorded.MeanSeconds))
	if r.Runs > 1 {
		text += fmt.Sprintf(" Its %d runs range from %s to %s.", r.Runs, shortDuration(simulated.LeastSeconds), shortDuration(simulated.HighestSeconds))
	}
	if r.Paced != nil {
		text += fmt.Sprintf(" With Slurm's backfill interval, backfill limits and requeue delay it would be %s, which is %s the record.",
			shortDuration(r.Paced.MeanSeconds), relative(r.Paced.MeanSeconds, recorded.MeanSeconds))
	}
	return text
}

// Verdict says what the change does to all jobs, or is empty without one.
func (r *Report) Verdict() string {
	c := r.All.Change
	if c == nil {
		return ""
	}
	text := fmt.Sprintf("Under %s, the mean wait changes by %s", r.Changed, signedDuration(c.Seconds))
	switch {
	case c.BeyondChance == nil:
		text += "; one run cannot tell that from chance."
	case *c.BeyondChance:
		text += ", which is beyond chance."
	default:
		text += ", which may be chance."
	}
	if more := r.All.Changed.NotStarted - r.All.Simulated.NotStarted; more != 0 {
		text += fmt.Sprintf(" The number of jobs that do not start changes by %+d.", more)
	}
	return text
}

// String returns the statement with its number.
func (c Count) String() string {
	if c.Jobs == 0 {
		return c.Text
	}
	return fmt.Sprintf("%s: %s", counted(c.Jobs, "job"), c.Text)
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Warnings returns the assumptions, the refusals and the jobs that never started, one line each.
func (r *Report) Warnings() (lines []string) {
	for _, c := range r.Assumptions {
		lines = append(lines, c.String())
	}
	for _, refusal := range r.Acceptance.Refusals[:min(len(r.Acceptance.Refusals), shownGroups)] {
		lines = append(lines, fmt.Sprintf("%s refused, such as job %s: %s", counted(refusal.Submissions, "submission"), refusal.FirstJob, refusal.Message))
	}
	for _, c := range r.Acceptance.NeverStarted {
		lines = append(lines, fmt.Sprintf("%s never started: %s", counted(c.Jobs, "job"), c.Text))
	}
	return view.List(lines, view.Printable)
}

// Text returns the tables of the groups.
func (r *Report) Text() string {
	var b strings.Builder
	b.WriteString("\nMean waits")
	if r.Runs > 1 {
		fmt.Fprintf(&b, " of %d runs, with submissions shifted by up to %s", r.Runs, shortDuration(r.ShiftSeconds))
	}
	if fmt.Fprintf(&b, ". SIMULATED is Rowel's schedule under %s", r.Simulated); r.Changed != "" {
		b.WriteString(", and CHANGED under " + r.Changed)
	}
	b.WriteString(".\n")
	for _, d := range append([]dimension{{Groups: []Group{r.All}}}, r.dimensions()...) {
		b.WriteString("\n" + r.table(d).Text(true))
		if more := len(d.Groups) - shownGroups; more > 0 {
			fmt.Fprintf(&b, "and %d more, which --report and --json have\n", more)
		}
	}
	if summary := strings.TrimSpace(r.Fidelity() + "\n" + r.Verdict()); summary != "" {
		b.WriteString("\n" + summary + "\n")
	}
	if len(r.Differences) > 0 && r.isFarFromRecord() {
		b.WriteString("\nKnown differences from the recorded schedule:\n")
		for _, difference := range r.Differences {
			b.WriteString("- " + view.Printable(difference) + "\n")
		}
	}
	return b.String()
}

// isFarFromRecord reports whether the simulated mean wait is more than a tenth off the recorded one.
func (r *Report) isFarFromRecord() bool {
	recorded := r.All.Recorded
	return recorded != nil && math.Abs(r.All.Simulated.MeanSeconds-recorded.MeanSeconds) > recorded.MeanSeconds/10
}

func (r *Report) table(d dimension) *view.Table {
	t := view.NewTable(view.Left(strings.ToUpper(d.Title)), view.Right("JOBS"), view.Right("RECORDED"), view.Right("SIMULATED"))
	if r.Changed != "" {
		t.Columns = append(t.Columns, view.Right("CHANGED"), view.Right("CHANGE"), view.Left("NOTE"))
	}
	for _, g := range d.Groups[:min(len(d.Groups), shownGroups)] {
		cells := []string{g.Title(), fmt.Sprint(g.Jobs), g.MeanOf(g.Recorded), g.MeanOf(&g.Simulated)}
		if r.Changed != "" {
			cells = append(cells, g.MeanOf(g.Changed), g.ChangeText(), strings.Trim(g.Outcome()+", "+g.StartsText(), ", "))
		}
		t.Add(cells...)
	}
	return t
}

// Title returns the group's name for a reader.
func (g Group) Title() string { return cmp.Or(g.Name, "(none)") }

// MeanOf formats one of the group's mean waits.
func (g Group) MeanOf(w *Waits) string {
	if w == nil || w.NotStarted == g.Jobs {
		return "-"
	}
	return shortDuration(w.MeanSeconds)
}

// ChangeText formats the change of the mean wait.
func (g Group) ChangeText() string {
	if g.Change == nil {
		return "-"
	}
	return signedDuration(g.Change.Seconds)
}

// The values of Group.Outcome.
const (
	gains  = "gains"
	loses  = "loses"
	chance = "chance"
)

// Outcome says in a word what the change means for the group's waits. It is empty if they stay, or after one run.
func (g Group) Outcome() string {
	switch c := g.Change; {
	case c == nil || c.Seconds == 0 || c.BeyondChance == nil:
		return ""
	case c.isChance():
		return chance
	case c.Seconds < 0:
		return gains
	}
	return loses
}

// StartsText says how many more or fewer of the group's jobs start under the change.
func (g Group) StartsText() string {
	switch {
	case g.Changed == nil || g.Changed.NotStarted == g.Simulated.NotStarted:
		return ""
	case g.Changed.NotStarted > g.Simulated.NotStarted:
		return fmt.Sprintf("%d fewer start", g.Changed.NotStarted-g.Simulated.NotStarted)
	}
	return fmt.Sprintf("%d more start", g.Simulated.NotStarted-g.Changed.NotStarted)
}

// Summary returns the answers of an assessment in a few lines.
func (r *Report) Summary() string {
	var b strings.Builder
	counts := map[slurmimport.Kind]int{}
	for _, note := range r.Settings {
		counts[note.Kind]++
	}
	fmt.Fprintf(&b, "Settings: %d access rules and limits to review, %d with a different meaning, %d not supported.\n",
		counts[slurmimport.Restriction], counts[slurmimport.Changed], counts[slurmimport.Unsupported])
	fmt.Fprintf(&b, "Rowel would accept %d of %s.\n", r.Acceptance.Accepted, counted(r.Acceptance.Submissions, "submission"))
	for _, hidden := range r.Hidden {
		b.WriteString("Not read: " + view.Printable(hidden) + "\n")
	}
	return b.String()
}
