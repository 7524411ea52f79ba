// Package comparison sets the record, the baseline and the change of a workload side by side, as data, as text and as an
// HTML page. Means that stand beside each other have the same jobs.
package comparison

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core/simulation"
)

// Input is the replays of one workload.
type Input struct {
	Workload    *simulation.Workload
	Assessment  *sitedir.Assessment // nil: the workload is from elsewhere
	Differences []string            // known reasons why the record's scheduler decides otherwise
	Shift       time.Duration       // of the submissions in each run but the first
	TimeStep    time.Duration       // of all runs

	Simulated Side
	Changed   *Side // nil: there is no change
	Paced     *Side // the baseline with Slurm's timing; nil: that is unknown

	SpecDiff string   // from the baseline's specification to the changed one
	Changes  []string // what else the change has changed
	Optional bool     // the change is an assessment's default, which its user has not asked about

	recorded *Side // as one run; nil: the workload has no start times
}

// Side is the runs under one configuration. The first has the recorded submission times.
type Side struct {
	Name     string
	Runs     []*simulation.Replayed
	Refusals map[int]string // see simulation.Refusals; nil: only those of the runs count
}

// Report is the comparison.
type Report struct {
	Conclusion []string `json:"conclusion"` // a few sentences, beginning with the reasons to distrust the waits

	Assessed bool       `json:"assessed"`          // the workload is that of rowel assess
	Cluster  string     `json:"cluster,omitempty"` // name of the assessed Slurm cluster
	Start    *time.Time `json:"start"`             // of the replay; null: the workload has no dates
	End      *time.Time `json:"end"`               // the last submission

	TimeZone string `json:"time_zone"` // of the site, as a POSIX TZ rule; empty: UTC

	Simulated       string   `json:"simulated"`           // the configuration of the baseline
	Changed         string   `json:"changed,omitempty"`   // that of the change
	SpecDiff        string   `json:"spec_diff,omitempty"` // the blocks that the change has changed, as apply shows them
	Changes         []string `json:"changes,omitempty"`   // the plugins, nodes and feeds that it has changed
	Optional        bool     `json:"optional,omitempty"`  // the change is the default of assess, and no part of a move to Rowel
	Runs            int      `json:"runs"`                // of each configuration
	ShiftSeconds    float64  `json:"shift_seconds"`       // the most by which a run but the first moves a submission
	TimeStepSeconds float64  `json:"time_step_seconds"`   // events were moved to its multiples; 0: times are exact

	All        Group   `json:"all"`        // all jobs
	Accounts   []Group `json:"accounts"`   // by account, the largest changes first
	Users      []Group `json:"users"`      // by user
	Partitions []Group `json:"partitions"` // by the partition of the record
	QOS        []Group `json:"qos"`        // by QOS
	Sizes      []Group `json:"sizes"`      // by GPUs, or else by CPUs

	Totals        Totals  `json:"totals"`                   // of the whole cluster, under the baseline
	ChangedTotals *Totals `json:"changed_totals,omitempty"` // likewise under the change

	Fidelity *Fidelity `json:"fidelity"`        // the baseline beside the record; null: there is no record
	Paced    *Waits    `json:"paced,omitempty"` // the baseline's waits with Slurm's backfill, its requeue delay and its reuse of nodes

	Gains  []JobWaits `json:"gains"`  // the jobs whose waits the change shortens most
	Losses []JobWaits `json:"losses"` // those whose waits it lengthens most

	Series Series `json:"series"` // the values of the plots

	Acceptance        Acceptance  `json:"acceptance"`                   // of the submissions, under the baseline
	ChangedAcceptance *Acceptance `json:"changed_acceptance,omitempty"` // likewise under the change
	Exempt            []Count     `json:"exempt"`                       // jobs that run on both sides although the baseline would not let them, by cause

	RuleErrors        int `json:"rule_errors"`         // jobs for which a scheduling rule has failed in the baseline's first run
	ChangedRuleErrors int `json:"changed_rule_errors"` // likewise under the change

	UnknownDefaults int        `json:"unknown_defaults"`          // jobs that may have relied on a default which the change replaces
	Unfinished      int        `json:"unfinished_jobs,omitempty"` // that were pending or running at the end of the record, and count because the sides differ for them
	Withdrawn       *Withdrawn `json:"withdrawn_jobs,omitempty"`  // absent if there are none

	neverRan []Fates // of those of Unfinished that were pending, in each run of the baseline

	SharingJobs        int `json:"sharing_jobs"`             // jobs that may share their CPUs in the baseline's first run
	ChangedSharingJobs int `json:"changed_sharing_jobs"`     // likewise under the change
	PreemptedJobs      int `json:"preempted_jobs,omitempty"` // jobs that were preempted for good in the record
	MovedTimeouts      int `json:"moved_timeouts"`           // jobs that timed out in the record, and get another time limit from the change

	GuessedRanks []string `json:"guessed_ranks,omitempty"` // removed partitions whose unknown tier or priority may matter

	Assumptions []Count            `json:"assumptions"`           // what the input cannot tell
	Differences []string           `json:"differences,omitempty"` // known reasons why the baseline differs from the record
	Hidden      []string           `json:"hidden,omitempty"`      // what the assessment could not read
	Settings    []slurmimport.Note `json:"settings,omitempty"`    // Slurm's settings that do not carry over unchanged
}

// Count is a statement about some jobs.
type Count struct {
	Text string `json:"text"` // the statement
	Jobs int    `json:"jobs"` // how many it concerns; 0: no particular ones
}

// BeforeReplay returns the parts of the report that need no run: the settings and the acceptance.
func BeforeReplay(in *Input) *Report {
	w := in.Workload
	r := &Report{
		Simulated: in.Simulated.Name, TimeZone: string(w.Zone),
		Acceptance: acceptanceOf(w, &in.Simulated), Exempt: countsOf(w.Exempted()),
	}
	if a := in.Assessment; a != nil {
		r.Cluster, r.Hidden, r.Settings, r.Assessed = a.Cluster, a.Hidden, a.Settings, true
	}
	if w.Dated {
		r.Start, r.End = new(w.Start.UTC()), new(lastSubmission(w).UTC())
	}
	return r
}

func lastSubmission(w *simulation.Workload) time.Time {
	if len(w.Requests) == 0 {
		return w.Start
	}
	return w.Requests[len(w.Requests)-1].Submit
}

// New compares the replays.
func New(in *Input) *Report {
	r, jobs := BeforeReplay(in), slices.Collect(in.jobs())
	in.readRecord(jobs)
	r.Runs, r.TimeStepSeconds, r.Totals = len(in.Simulated.Runs), in.TimeStep.Seconds(), in.Simulated.totals()
	if r.Runs > 1 {
		r.ShiftSeconds = in.Shift.Seconds()
	}
	if in.Changed != nil {
		r.Changed, r.SpecDiff, r.Changes, r.Optional = in.Changed.Name, in.SpecDiff, in.Changes, in.Optional
		r.ChangedAcceptance, r.ChangedTotals = new(acceptanceOf(in.Workload, in.Changed)), new(in.Changed.totals())
		first := in.Changed.Runs[0]
		r.ChangedRuleErrors, r.UnknownDefaults, r.ChangedSharingJobs = first.RuleErrors, first.UnknownDefaults, first.SharingJobs
		r.MovedTimeouts, r.GuessedRanks = first.MovedTimeouts, first.GuessedRanks
	}
	if guessed := in.Simulated.Runs[0].GuessedRanks; len(guessed) > 0 {
		r.GuessedRanks = guessed
	}
	r.RuleErrors, r.SharingJobs = in.Simulated.Runs[0].RuleErrors, in.Simulated.Runs[0].SharingJobs
	for _, j := range jobs {
		if j.run.Preempted {
			r.PreemptedJobs++
		}
	}
	affected := in.affectedJobs()
	r.addGroups(in, slices.Concat(affected, jobs))
	r.Withdrawn = in.withdrawnJobs()
	unfinished := slices.DeleteFunc(affected, in.ranAtStart)
	r.Unfinished = len(unfinished)
	neverRan := slices.DeleteFunc(unfinished, func(j job) bool { return !j.run.Started.IsZero() })
	for _, run := range in.Simulated.Runs {
		r.neverRan = append(r.neverRan, fatesOf(run, neverRan))
	}
	r.Fidelity = fidelityOf(in, jobs)
	if in.Paced != nil {
		selected := in.selectFrom(jobs, &in.Simulated, in.Paced)
		r.Paced = new(in.Paced.waitsOf(selected, selected.compared))
	}
	r.addExtremes(in)
	r.Series, r.Assumptions, r.Differences = seriesOf(in, lastSubmission(in.Workload)), assumptionsOf(in), slices.Clone(in.Differences)
	if delay := startDelayOf(in); delay != "" {
		r.Differences = append(r.Differences, delay)
	}
	r.Conclusion = slices.Concat(r.Doubts(), r.Findings())
	return r
}

// readRecord makes the record a side, if it has the start of any of the jobs.
func (in *Input) readRecord(jobs []job) {
	run := &simulation.Replayed{}
	run.Waits, run.Outcomes = in.Workload.RecordedOutcomes()
	if slices.ContainsFunc(jobs, func(j job) bool { return starts(run, j) }) {
		in.recorded = &Side{Runs: []*simulation.Replayed{run}}
	}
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
	if in.TimeStep > 0 {
		counts = append(counts, Count{Text: fmt.Sprintf("to save time, submissions and ends are moved to multiples of %s, which keeps "+
			"the mean run time; --time-step 0 gives exact times", shortDuration(in.TimeStep.Seconds()))})
	}
	return counts
}

// startDelayOf says how long the record's scheduler took for jobs that the baseline starts at once, if that matters.
func startDelayOf(in *Input) string {
	var delays []time.Duration
	for j := range in.jobs() {
		if recorded, known := j.recordedWait(); known && in.Simulated.Runs[0].Waits[j.number] == 0 {
			delays = append(delays, recorded)
		}
	}
	slices.Sort(delays)
	if len(delays) == 0 || delays[len(delays)/2] < 2*time.Second {
		return ""
	}
	return fmt.Sprintf("Of the %d jobs that start at once in the replay, half waited %s or more in the record.",
		len(delays), shortDuration(delays[len(delays)/2].Seconds()))
}
