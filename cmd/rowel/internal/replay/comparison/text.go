package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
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

func optionalDuration(seconds *float64) string {
	if seconds == nil {
		return "-"
	}
	return shortDuration(*seconds)
}

// amount formats a mean count or hours, with a decimal below 10.
func amount(value float64) string {
	if value < 10 {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", value), ".0")
	}
	return fmt.Sprintf("%.0f", value)
}

func percent(part float64) string { return amount(100*part) + "%" }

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

// refusedByChange returns the most frequent causes for which only the change keeps submissions out of the replay.
func (r *Report) refusedByChange() (refusals []Refusal) {
	if r.ChangedAcceptance == nil {
		return nil
	}
	for _, refusal := range r.ChangedAcceptance.Refusals {
		if !refusal.Replayed && !slices.Contains(r.Acceptance.Refusals, refusal) {
			refusals = append(refusals, refusal)
		}
	}
	return refusals[:min(len(refusals), shownGroups)]
}

// Warnings returns the assumptions, the refusals and the jobs that never started, one line each.
func (r *Report) Warnings() (lines []string) {
	for _, c := range r.Assumptions {
		lines = append(lines, c.String())
	}
	for _, refusal := range r.Acceptance.Refusals[:min(len(r.Acceptance.Refusals), shownGroups)] {
		lines = append(lines, fmt.Sprintf("%s refused, such as job %s: %s", counted(refusal.Submissions, "submission"), refusal.FirstJob, refusal.Message))
	}
	for _, refusal := range r.refusedByChange() {
		lines = append(lines, fmt.Sprintf("%s refused under the change, such as job %s: %s",
			counted(refusal.Submissions, "submission"), refusal.FirstJob, refusal.Message))
	}
	for _, c := range r.Exempt[:min(len(r.Exempt), shownGroups)] {
		lines = append(lines, fmt.Sprintf("%s exempt on all sides: %s", counted(c.Jobs, "job"), c.Text))
	}
	for _, c := range r.Acceptance.NeverStarted {
		lines = append(lines, fmt.Sprintf("%s never started: %s", counted(c.Jobs, "job"), c.Text))
	}
	return view.List(lines, view.Printable)
}

// Text returns the conclusion without the Summary, the figures of all jobs and the tables of the groups.
func (r *Report) Text() string {
	var b strings.Builder
	b.WriteString("\n")
	for _, sentence := range slices.Concat(r.Doubts(), r.findings(false)) {
		b.WriteString(view.Printable(sentence) + "\n")
	}
	if len(r.Differences) > 0 && r.Fidelity != nil && r.Fidelity.Far {
		b.WriteString("\nKnown differences from the recorded schedule:\n")
		for _, difference := range r.Differences {
			b.WriteString("- " + view.Printable(difference) + "\n")
		}
	}
	if r.Optional {
		b.WriteString("\n" + predictExplanation + "\n" + view.Printable(r.Verdict()) + "\n")
	}
	b.WriteString("\nMean waits from eligibility")
	if r.Runs > 1 {
		fmt.Fprintf(&b, " in %d runs, with submissions shifted by up to %s", r.Runs, shortDuration(r.ShiftSeconds))
	}
	fmt.Fprintf(&b, ". SIMULATED is the baseline under %s", r.Simulated)
	if r.Changed != "" {
		b.WriteString(", and CHANGED under " + r.Changed)
	}
	b.WriteString(".\n")
	for _, d := range append([]dimension{{Groups: []Group{r.All}}}, r.dimensions()...) {
		b.WriteString("\n" + r.table(d).Text(true))
		if more := len(d.Groups) - shownGroups; more > 0 {
			fmt.Fprintf(&b, "and %d more, which --report and --json have\n", more)
		}
	}
	return b.String() + "\n" + r.totalsTable().Text(true)
}

// predictExplanation introduces the default change of an assessment.
const predictExplanation = "The policy predict is optional, and no part of a move to Rowel. It starts first the jobs that it expects " +
	"to be short, from their users' earlier run times. So it overrides the priorities of QOS and fair share."

func (r *Report) totalsTable() *view.Table {
	t := view.NewTable(view.Left("ALL RUNS"), view.Right("SIMULATED"))
	if r.Changed != "" {
		t.Columns = append(t.Columns, view.Right("CHANGED"))
	}
	for _, row := range r.totalsRows(r.Changed != "") {
		t.Add([]string{row.Title, row.Simulated, row.Changed}[:len(t.Columns)]...)
	}
	return t
}

func (r *Report) table(d dimension) *view.Table {
	t := view.NewTable(view.Left(strings.ToUpper(d.Title)), view.Right("JOBS"), view.Right("RECORDED"), view.Right("SIMULATED"))
	if r.Changed != "" {
		t.Columns = append(t.Columns, view.Right("CHANGED"), view.Right("CHANGE"), view.Left("NOTE"))
	}
	for _, g := range d.Groups[:min(len(d.Groups), shownGroups)] {
		cells := []string{g.Title(), fmt.Sprint(g.Jobs), g.Recorded.Mean(), g.Simulated.Mean()}
		if r.Changed != "" {
			cells = append(cells, g.Changed.Mean(), g.ChangeText(), strings.Trim(g.Outcome+", "+strings.Join(g.Notes(), ", "), ", "))
		}
		t.Add(cells...)
	}
	return t
}

// Title returns the group's name for a reader.
func (g Group) Title() string { return cmp.Or(g.Name, "(none)") }

// ChangeText formats the change of the mean wait from eligibility.
func (g Group) ChangeText() string {
	if g.Change == nil {
		return "-"
	}
	return signedDuration(g.Change.EligibleSeconds)
}

// Notes says what the change does to the group apart from its waits.
func (g Group) Notes() []string {
	var notes []string
	for _, e := range g.workEffects() {
		notes = append(notes, e.text)
	}
	if g.completionDiffers() {
		notes = append(notes, "completion "+signedDuration(g.laterCompletion()))
	}
	return notes
}

// Summary returns the answers of an assessment that need no replay.
func (r *Report) Summary() string {
	var b strings.Builder
	b.WriteString(r.SettingsSentence() + "\n" + r.AcceptanceSentence() + "\n")
	for _, hidden := range r.Hidden {
		b.WriteString("Not read: " + view.Printable(hidden) + "\n")
	}
	return b.String()
}
