package comparison

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"math"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/console"
	"github.com/rowelhq/rowel/core"
)

var (
	//go:embed page.html
	pageText string

	//go:embed page.css
	pageStyles string
)

// page is what the template reads.
type page struct {
	*Report
	Workload   string
	Styles     template.CSS
	Dimensions []pageDimension
	Plots      []plot
	Sections   []settingSection

	PredictExplanation string // empty: the change is another
}

// pageDimension is a dimension whose smaller changes are folded.
type pageDimension struct {
	Title       string
	First, Rest []pageGroup
}

// pageGroup is a group with the bar of its change, in percent of half the column.
type pageGroup struct {
	Group
	Bar float64
}

type settingSection struct {
	Title string
	Open  bool
	Count int
	Notes []settingNote
}

// settingNote stands for all settings with one key and explanation.
type settingNote struct {
	slurmimport.Note
	Alike int // the others
}

func sectionOf(kind slurmimport.Kind, all []slurmimport.Note) settingSection {
	s := settingSection{Title: kind.Heading(), Open: kind != slurmimport.Unneeded}
	positions := map[[2]string]int{}
	for _, note := range all {
		if note.Kind != kind {
			continue
		}
		s.Count++
		key := [2]string{note.Key, note.Reason}
		if at, known := positions[key]; known {
			s.Notes[at].Alike++
			continue
		}
		positions[key], s.Notes = len(s.Notes), append(s.Notes, settingNote{Note: note})
	}
	return s
}

type diffLine struct{ Class, Text string }

// DiffLines returns the lines of the specification's change.
func (p page) DiffLines() (lines []diffLine) {
	classes := map[byte]string{'+': "good", '-': "bad"}
	for line := range strings.Lines(p.SpecDiff) {
		lines = append(lines, diffLine{Class: classes[line[0]], Text: strings.TrimSuffix(line, "\n")})
	}
	return lines
}

// HTML returns the report as a page that loads nothing and has no script. workload names the source of the jobs. The
// page of BeforeReplay says that it is not complete.
func (r *Report) HTML(workload string) ([]byte, error) {
	p := page{Report: r, Workload: workload, Styles: template.CSS(string(console.Styles()) + pageStyles)}
	if r.Runs > 0 {
		p.Plots = r.plots()
	}
	if r.Optional || strings.HasSuffix(r.Changed, " with predict") {
		p.PredictExplanation = predictExplanation
	}
	for _, d := range r.dimensions() {
		groups := withBars(d.Groups)
		split := min(len(groups), shownGroups)
		p.Dimensions = append(p.Dimensions, pageDimension{Title: d.Title, First: groups[:split], Rest: groups[split:]})
	}
	for _, kind := range slurmimport.Kinds() {
		if section := sectionOf(kind, r.Settings); section.Count > 0 {
			p.Sections = append(p.Sections, section)
		}
	}
	t, err := template.New("page").Funcs(template.FuncMap{
		"duration": shortDuration, "signed": signedDuration, "counted": counted, "base": filepath.Base,
		"amount": amount, "wait": optionalDuration, "local": r.local, "tone": toneOf, "totals": r.totalsRows,
		"list": func(values ...any) []any { return values },
	}).Parse(pageText)
	var out bytes.Buffer
	if err == nil {
		err = t.Execute(&out, p)
	}
	return out.Bytes(), err
}

// toneOf returns the class that colours an outcome.
func toneOf(outcome string) string {
	switch outcome {
	case gains:
		return "good"
	case loses:
		return "bad"
	case mixed:
		return "warn"
	}
	return "plain"
}

func (r *Report) local(at time.Time) time.Time { return at.In(core.ZoneRule(r.TimeZone).Location()) }

func withBars(groups []Group) (all []pageGroup) {
	largest := 0.0
	for _, g := range groups {
		if g.Change != nil {
			largest = max(largest, math.Abs(g.Change.EligibleSeconds))
		}
	}
	for _, g := range groups {
		if all = append(all, pageGroup{Group: g}); g.Change != nil && largest > 0 {
			all[len(all)-1].Bar = math.Round(100 * g.Change.EligibleSeconds / largest)
		}
	}
	return all
}

// Baseline returns the simulated waits with their methods.
func (g pageGroup) Baseline() *Waits { return &g.Simulated }

// Overall returns the group of all jobs.
func (p page) Overall() pageGroup { return pageGroup{Group: p.All} }

// Replayed returns the least number of jobs that a run of the baseline has started.
func (p page) Replayed() int { return p.All.Jobs - p.Missing() }

// SettingsToReview returns the number of settings that need the site's attention.
func (p page) SettingsToReview() int {
	return p.countSettings(slurmimport.Restriction) + p.countSettings(slurmimport.Changed) + p.countSettings(slurmimport.Unsupported)
}

// AcceptanceChanges reports whether other submissions are refused, or other jobs never start, under the change.
func (p page) AcceptanceChanges() bool { return !reflect.DeepEqual(&p.Acceptance, p.ChangedAcceptance) }

// Left returns where the bar begins, from 0 to 200.
func (g pageGroup) Left() float64 { return 100 + min(g.Bar, 0) }

// Width returns the bar's length.
func (g pageGroup) Width() float64 { return math.Abs(g.Bar) }

// plot has a curve for each schedule, in a box of 100 by 100.
type plot struct {
	Title, Top, Half string
	Curves           []curve
	Times            []string
}

type curve struct{ Class, Points string }

func (r *Report) plots() []plot {
	count := func(value float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", value), ".0") }
	return []plot{
		r.plot("CPUs in use", float64(r.Series.CPUs), count, func(c *Course) []float64 { return c.BusyCPUs }),
		r.plot("Pending jobs", 0, count, func(c *Course) []float64 { return c.PendingJobs }),
		r.plot("Mean wait by time of submission", 0, shortDuration, func(c *Course) []float64 { return c.WaitSeconds }),
	}
}

// plot scales to the capacity or, without one, to a round number.
func (r *Report) plot(title string, capacity float64, format func(float64) string, values func(*Course) []float64) plot {
	courses, peak := []*Course{r.Series.Recorded, &r.Series.Simulated, r.Series.Changed}, 1.0
	if r.Optional {
		courses[2] = nil
	}
	for _, c := range courses {
		if c != nil {
			peak = max(peak, slices.Max(values(c)))
		}
	}
	top := capacity
	if math.Floor(peak) > capacity {
		step := 2 * math.Pow(10, math.Floor(math.Log10(max(peak/2, 1))))
		top = step * math.Ceil(peak/step)
	}
	p := plot{Title: title, Top: format(top), Half: format(top / 2), Times: r.timeLabels()}
	for i, class := range []string{"recorded", "simulated", "changed"} {
		if courses[i] == nil {
			continue
		}
		var points strings.Builder
		for step, value := range values(courses[i]) {
			fmt.Fprintf(&points, "%.2f,%.2f ", 100*(float64(step)+0.5)/seriesSteps, 100-100*value/top)
		}
		p.Curves = append(p.Curves, curve{Class: class, Points: points.String()})
	}
	return p
}

// timeLabels returns five for the axis: dates, or the time since the start of a workload that has none.
func (r *Report) timeLabels() (labels []string) {
	span := r.Series.StepSeconds * seriesSteps
	for part := range 5 {
		offset := span * float64(part) / 4
		if r.Start == nil {
			labels = append(labels, shortDuration(offset))
			continue
		}
		labels = append(labels, DateLabel(r.local(*r.Start).Add(time.Duration(offset*float64(time.Second))), time.Duration(span)*time.Second))
	}
	return labels
}

// DateLabel formats a time on an axis of this length.
func DateLabel(at time.Time, span time.Duration) string {
	if span > 10*24*time.Hour {
		return at.Format("2 Jan 2006")
	}
	return at.Format("2 Jan 15:04")
}
