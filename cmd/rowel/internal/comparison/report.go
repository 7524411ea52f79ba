// Package comparison sets the recorded, the simulated and the changed waits of a workload side by side, as data, as text
// and as an HTML page.
package comparison

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/core/simulation"
)

// Input is the replays of one workload.
type Input struct {
	Workload    *simulation.Workload
	Assessment  *sitedir.Assessment // nil: the workload is from elsewhere
	Differences []string            // known reasons why the record's scheduler decides otherwise
	Shift       time.Duration       // of the submissions in each run but the first

	Simulated Side
	Changed   *Side // nil: there is no change
	Paced     *Side // the baseline with Slurm's timing; nil: that is unknown

	SpecDiff string // from the baseline's specification to the changed one
}

// Side is the runs under one configuration. The first has the recorded submission times.
type Side struct {
	Name string
	Runs []*simulation.Replayed
}

// Report is the comparison.
type Report struct {
	Cluster string     `json:"cluster,omitempty"` // name of the assessed Slurm cluster
	Start   *time.Time `json:"start"`             // of the replay; null: the workload has no dates
	End     *time.Time `json:"end"`               // the last submission

	TimeZone string `json:"time_zone"` // of the site, as a POSIX TZ rule; empty: UTC

	Simulated    string  `json:"simulated"`           // the configuration of the baseline
	Changed      string  `json:"changed,omitempty"`   // that of the change
	SpecDiff     string  `json:"spec_diff,omitempty"` // the blocks that the change has changed, as apply shows them
	Runs         int     `json:"runs"`                // of each configuration
	ShiftSeconds float64 `json:"shift_seconds"`       // the most by which a run but the first moves a submission

	All        Group   `json:"all"`        // all jobs
	Accounts   []Group `json:"accounts"`   // by account, the largest changes first
	Users      []Group `json:"users"`      // by user
	Partitions []Group `json:"partitions"` // by the partition of the record
	QOS        []Group `json:"qos"`        // by QOS
	Sizes      []Group `json:"sizes"`      // by GPUs, or else by CPUs

	Paced *Waits `json:"paced,omitempty"` // the baseline's waits with the backfill interval and limits and the requeue delay of Slurm

	Gains  []JobWaits `json:"gains"`  // the jobs whose waits the change shortens most
	Losses []JobWaits `json:"losses"` // those whose waits it lengthens most

	Series Series `json:"series"` // the values of the plots

	Acceptance        Acceptance  `json:"acceptance"`                   // of the submissions, under the baseline
	ChangedAcceptance *Acceptance `json:"changed_acceptance,omitempty"` // likewise under the change

	Assumptions []Count            `json:"assumptions"`           // what the input cannot tell
	Differences []string           `json:"differences,omitempty"` // known reasons why the baseline differs from the record
	Hidden      []string           `json:"hidden,omitempty"`      // what the assessment could not read
	Settings    []slurmimport.Note `json:"settings,omitempty"`    // Slurm's settings that do not carry over unchanged
}

// Group is the waits of some jobs.
type Group struct {
	Name     string  `json:"name"`      // such as an account's; empty: the jobs have none
	Jobs     int     `json:"jobs"`      // that ran to their end in the record
	CPUHours float64 `json:"cpu_hours"` // of those

	Recorded  *Waits  `json:"recorded"`          // null: the workload has no start times
	Simulated Waits   `json:"simulated"`         // under the baseline
	Changed   *Waits  `json:"changed,omitempty"` // under the change
	Change    *Change `json:"change,omitempty"`  // absent if no job started under both
}

// Waits sums up the waits of the jobs that started.
type Waits struct {
	MeanSeconds    float64 `json:"mean_seconds"`         // mean wait, averaged over the runs
	LeastSeconds   float64 `json:"least_mean_seconds"`   // the lowest mean wait of a run
	HighestSeconds float64 `json:"highest_mean_seconds"` // the highest
	LongestSeconds float64 `json:"longest_seconds"`      // longest wait of the first run
	NotStarted     int     `json:"not_started"`          // jobs that were refused or never started in the first run
}

// Change compares the jobs that started under both configurations.
type Change struct {
	Seconds      float64 `json:"seconds"`       // of the mean wait; negative: the jobs gain
	BeyondChance *bool   `json:"beyond_chance"` // the ranges of both sides' runs do not overlap; null: there was one run
}

// JobWaits is one job with its waits.
type JobWaits struct {
	ID        string    `json:"id"`        // as recorded, such as 12_3; of a trace without IDs, its position
	User      string    `json:"user"`      // user name
	Account   string    `json:"account"`   // account name
	Partition string    `json:"partition"` // as recorded
	CPUs      uint64    `json:"cpus"`      // as recorded
	Submit    time.Time `json:"submit"`    // submission time

	RecordedSeconds  *float64 `json:"recorded_seconds"`          // recorded wait; null: unknown
	SimulatedSeconds *float64 `json:"simulated_seconds"`         // mean wait in the baseline's runs; null: it did not start
	ChangedSeconds   *float64 `json:"changed_seconds,omitempty"` // likewise under the change
}

// Acceptance says which submissions Rowel would accept.
type Acceptance struct {
	Submissions  int       `json:"submissions"`   // an array or a heterogeneous job is one
	Accepted     int       `json:"accepted"`      // by the command and the controller
	Refusals     []Refusal `json:"refusals"`      // the others, by cause
	NeverStarted []Count   `json:"never_started"` // accepted jobs that were still pending at the end, by reason
}

// Refusal is a cause for which submissions are refused.
type Refusal struct {
	Message     string `json:"message"`     // for the first of them
	Submissions int    `json:"submissions"` // how many
	FirstJob    string `json:"first_job"`   // recorded ID of the first
	Replayed    bool   `json:"replayed"`    // only an option is refused, so they were replayed without it
}

// Count is a statement about some jobs.
type Count struct {
	Text string `json:"text"` // the statement
	Jobs int    `json:"jobs"` // how many it concerns; 0: no particular ones
}

// New compares the replays.
func New(in *Input) *Report {
	w := in.Workload
	r := &Report{Simulated: in.Simulated.Name, Runs: len(in.Simulated.Runs), Acceptance: acceptanceOf(w, in.Simulated.Runs[0])}
	end := w.Start
	if len(w.Requests) > 0 {
		end = w.Requests[len(w.Requests)-1].Submit
	}
	if r.Runs > 1 {
		r.ShiftSeconds = in.Shift.Seconds()
	}
	if in.Changed != nil {
		r.Changed, r.SpecDiff = in.Changed.Name, in.SpecDiff
		r.ChangedAcceptance = new(acceptanceOf(w, in.Changed.Runs[0]))
	}
	if a := in.Assessment; a != nil {
		r.Cluster, r.Hidden, r.Settings = a.Cluster, a.Hidden, a.Settings
	}
	if r.TimeZone = string(w.Zone); w.Dated {
		r.Start, r.End = new(w.Start.UTC()), new(end.UTC())
	}
	r.addGroups(in)
	r.addPaced(in)
	r.addExtremes(in)
	r.Series, r.Assumptions, r.Differences = seriesOf(in, end), assumptionsOf(in), slices.Clone(in.Differences)
	if delay := startDelayOf(in); delay != "" {
		r.Differences = append(r.Differences, delay)
	}
	return r
}

func countsOf(list []simulation.Count) []Count {
	counts := []Count{}
	for _, c := range list {
		counts = append(counts, Count(c))
	}
	return counts
}

func assumptionsOf(in *Input) []Count {
	counts := countsOf(slices.Concat(in.Workload.Gaps.List(), in.Simulated.Runs[0].Notes))
	if in.Changed != nil {
		for _, note := range in.Changed.Runs[0].Notes {
			if !slices.Contains(counts, Count(note)) {
				counts = append(counts, Count{Text: "under the change, " + note.Text, Jobs: note.Jobs})
			}
		}
	}
	return counts
}

func acceptanceOf(w *simulation.Workload, run *simulation.Replayed) Acceptance {
	a := Acceptance{Submissions: len(w.Requests), Accepted: len(w.Requests), Refusals: []Refusal{}, NeverStarted: countsOf(run.Stuck)}
	at := map[string]int{}
	for i := range w.Requests {
		message := cmp.Or(run.Refusals[i], w.Requests[i].Unsupported)
		if message == "" {
			continue
		}
		if _, known := at[message]; !known {
			at[message] = len(a.Refusals)
			a.Refusals = append(a.Refusals, Refusal{Message: message, FirstJob: w.Requests[i].Runs[0].ID.String(), Replayed: run.Refusals[i] == ""})
		}
		a.Refusals[at[message]].Submissions++
		a.Accepted--
	}
	slices.SortStableFunc(a.Refusals, func(a, b Refusal) int { return cmp.Compare(b.Submissions, a.Submissions) })
	return a
}

// startDelayOf says how long the record's scheduler took for jobs that the baseline starts at once, if that matters.
func startDelayOf(in *Input) string {
	var delays []time.Duration
	for j := range in.jobs() {
		if recorded, known := j.recordedWait(); known && in.Simulated.Runs[0].Waits[j.number] == 0 {
			delays = append(delays, recorded)
		}
	}
	if slices.Sort(delays); len(delays) == 0 || delays[len(delays)/2] < 2*time.Second {
		return ""
	}
	return fmt.Sprintf("Of the %d jobs that start at once in the replay, half waited %s or more in the record.",
		len(delays), shortDuration(delays[len(delays)/2].Seconds()))
}
