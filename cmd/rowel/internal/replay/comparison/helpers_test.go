package comparison

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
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

// compare reports on a workload under the configurations "old" and "new", whose runs are given as to sideOf.
func compare(w *simulation.Workload, before, after string) *Report {
	return New(&Input{Workload: w, Simulated: *sideOf("old", before), Changed: sideOf("new", after)})
}

// fiveWeeks is an assessment with a change that is better for ann and worse for bob, and refuses a job of cy.
// The site's summer time begins before the last submission.
func fiveWeeks() *Input {
	in := &Input{
		Workload:    weekly("ann ann bob cy cy", 11*hour, 21*hour, 31*hour, 41*hour, 51*hour),
		Differences: []string{"Slurm backfills every 30 s."},
		Shift:       time.Minute,
		Simulated:   *sideOf("old", "9 13 3 25 w, 11 15 5 49 7"),
		Changed:     sideOf("new", "2 4 30 r 9, 2 6 32-6 r 9"),
		Paced:       sideOf("", "11 21 31 37 51"),
		SpecDiff:    " partition \"main\" {\n-  max_time = \"48h\"\n+  max_time = \"24h\"\n }\n",
		Changes:     []string{"2 more nodes"},
		Assessment: &sitedir.Assessment{
			Cluster: "site",
			Hidden:  []string{"the usage of other users"},
			Settings: []slurmimport.Note{
				{Kind: slurmimport.Unneeded, File: "slurm.conf", Line: 3, Key: "SlurmdPort", Value: "1", Reason: "none"},
				{Kind: slurmimport.Unsupported, File: "etc/slurm.conf", Key: "MaxJobs", Value: "9", Reason: "no limit"},
			},
		},
	}
	in.Workload.Zone = "CET-1CEST,M3.5.0,M10.5.0/3"
	in.Workload.Gaps.Add("the memory is unknown", 2)
	in.Simulated.Runs[0].Curve = simulation.Curve{Step: week, Busy: []float64{4}, Queued: []float64{3}}
	return in
}

var update = flag.Bool("update", false, "rewrite the files in testdata")

func expectGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, path+", which -update rewrites", got, string(want))
}
