package comparison

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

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
