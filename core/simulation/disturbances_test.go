package simulation

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

// A job has half of the nodes for 20 days, in which nodes fail 8 times.
func TestHealDrainsNoHealthyNodeAndKeepsALargeJobUseful(t *testing.T) {
	const day = 24 * time.Hour
	heal := shipped(t, "heal", "")
	for seed, size := range []struct{ nodes, outage int }{{4, 0}, {12, 0}, {40, 10}, {40, 2}} {
		ops := Operations{
			Automations: heal, Seed: uint64(seed), FailingJobs: 150, Outages: 4, OutageNodes: size.outage, OutageTime: 2 * time.Hour,
			Checkpoint: time.Hour, Restart: 10 * time.Minute, Boot: 5 * time.Minute,
		}
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		for i := range time.Duration(8) {
			start := 2*i*day + randomTime(rng, day)
			ops.Faults = append(ops.Faults, Fault{string(rune('a' + rng.IntN(4))), start, start + 6*time.Hour})
		}
		got, err := operate(t, size.nodes, ops, minutesJob("ada", 0, 20*24*60, uint32(size.nodes/2)))
		if err != nil {
			t.Fatal(err)
		}
		o := got.Operations
		if o.HealthyDrained != 0 || o.UsefulTime["ada"] < 0.98 || o.Interrupted > 0 && size.outage != 2 ||
			o.Outages != 4 || o.Failed != 150 || o.Restarts == 0 || got.Jobs != 1 {
			t.Errorf("seed %d, %+v: %d jobs, %+v", seed, size, got.Jobs, o)
		}
	}
}

// reactor is an automation with all grants, which calls a function for each event.
type reactor func(e *abi.Event) []abi.Action

func (reactor) Manifest() abi.Manifest {
	m := abi.Manifest{Name: "reactor", Version: "1.0.0", Inputs: []string{abi.InputJobStarts, abi.InputJobEnds, abi.InputHealth}}
	for _, kind := range abi.GrantedActions() {
		m.Grants = append(m.Grants, abi.GrantActionPrefix+kind)
	}
	return m
}

func (react reactor) React(_ context.Context, r *abi.AutomationRequest) (answer abi.AutomationAnswer, _, _ error) {
	for i := range r.Events {
		answer.Actions = append(answer.Actions, react(&r.Events[i])...)
	}
	return answer, nil, nil
}

func TestHarmOfARashAutomationIsCounted(t *testing.T) {
	rash := reactor(func(e *abi.Event) []abi.Action {
		switch {
		case e.Kind == abi.EventEnded && e.Job.State == "FAILED":
			return []abi.Action{{Kind: abi.ActionDrain, Nodes: e.Job.Nodes}}
		case e.Kind == abi.EventUnhealthy && len(e.Node.Jobs) > 0:
			return []abi.Action{{Kind: abi.ActionRequeue, Job: e.Node.Jobs[0]}}
		}
		return nil
	})
	job := minutesJob("ada", 0, 100_000, 1)
	got, err := operate(t, 2, Operations{Automations: []Automation{rash}, FailingJobs: 1}, job)
	if err != nil {
		t.Fatal(err)
	}
	if got.Operations.HealthyDrained != 1 || got.Operations.Failed != 1 || got.Jobs != 1 {
		t.Errorf("a failing job: %+v", got.Operations)
	}
	got, err = operate(t, 1, Operations{Automations: []Automation{rash}, Outages: 1, OutageTime: time.Hour, Restart: time.Minute}, job)
	if err != nil {
		t.Fatal(err)
	}
	if o := got.Operations; o.HealthyDrained != 0 || o.Interrupted != 1 || o.InterruptedWork != o.Allocated-got.Busy {
		t.Errorf("an outage: %+v", o)
	}
}

// Two jobs of 10 minutes share one node, and the automation acts on the end of the first attempt of the first.
func TestHeldEndsAreSimulated(t *testing.T) {
	for name, test := range map[string]struct {
		actions        []abi.Action
		jobs           int
		makespan, lost time.Duration // in minutes
	}{
		"no action": {nil, 2, 20, 0},
		"hold_end":  {[]abi.Action{{Kind: abi.ActionHoldEnd, Seconds: 300}}, 2, 25, 5},
		"cancel":    {[]abi.Action{{Kind: abi.ActionCancel}}, 1, 20, 10},
		"requeue and update": {
			[]abi.Action{{Kind: abi.ActionRequeue}, {Kind: abi.ActionUpdate, Set: &abi.Amendment{MemoryMiB: new(uint64(1))}}}, 2, 30, 10,
		},
	} {
		ops := Operations{Checkpoint: time.Minute, Automations: []Automation{reactor(func(e *abi.Event) (actions []abi.Action) {
			for _, a := range test.actions {
				a.Job = e.Job.ID
				if e.Kind == abi.EventEnding && e.Job.User == "ada" && e.Job.Attempt == 1 {
					actions = append(actions, a)
				}
			}
			return actions
		})}}
		got, err := operate(t, 1, ops, minutesJob("ada", 0, 10, 1), minutesJob("bob", 0, 10, 1))
		if err != nil {
			t.Fatal(name, err)
		}
		o := got.Operations
		if got.Jobs != test.jobs || got.Makespan != test.makespan*time.Minute || o.Allocated-got.Busy != float64(60*test.lost) ||
			o.Refused+got.Unfit+o.Interrupted != 0 {
			t.Errorf("%s: %d jobs ran in %v, %+v", name, got.Jobs, got.Makespan, o)
		}
	}
}

func TestActionsWithUnknownEffectsEndASimulation(t *testing.T) {
	for want, action := range map[string]abi.Action{
		"the action submit": {Kind: abi.ActionSubmit}, "the action signal": {Kind: abi.ActionSignal},
		"the action suspend": {Kind: abi.ActionSuspend}, "the action requeue_finished": {Kind: abi.ActionRequeueFinished},
		"an update of nodes": {Kind: abi.ActionUpdate, Set: &abi.Amendment{Nodes: new(uint32(2))}},
		"requeued 101 times": {Kind: abi.ActionRequeue},
	} {
		ops := Operations{Automations: []Automation{reactor(func(e *abi.Event) []abi.Action {
			action.Job = e.Job.ID
			if e.Kind != abi.EventEnding {
				return nil
			}
			return []abi.Action{action}
		})}}
		if _, err := operate(t, 1, ops, minutesJob("ada", 0, 10, 1)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestFailingJobsComeInBurstsWithinTheSpan(t *testing.T) {
	w := workloadOf(testJob{account: "lab", submit: week, run: week})
	more := (&Operations{FailingJobs: 2000}).withFailingJobs(w)
	expect(t, "the requests", []int{len(w.Requests), len(more.Requests)}, []int{1, 2001})
	expect(t, "the span", more.span(), 2*week)
	bursts, following, latest := 0, 0, epoch
	for i, r := range more.Requests[1:] {
		spec, run, before := r.Parts[0].Spec, r.Runs[0], more.Requests[i]
		isTypical := strings.HasPrefix(spec.User, "failing") && spec.Account == "lab" && spec.TimeLimit == 10*time.Minute
		if !isTypical || run.Time < time.Second || run.Time > 10*time.Second || r.Submit.Before(epoch) {
			t.Fatalf("a failing job is %+v, with %+v", r, spec)
		}
		if r.Parts[0] != before.Parts[0] {
			bursts++
		}
		if gap := r.Submit.Sub(before.Submit); gap > 0 && gap < time.Minute {
			following++
		}
		if r.Submit.After(latest) {
			latest = r.Submit
		}
	}
	if bursts < 2000/maxBurst || following < bursts/3 || following > 2*bursts/3 || latest.Before(onDay(12)) {
		t.Errorf("%d of %d bursts follow another, and the last comes at %v", following, bursts, latest)
	}
	expect(t, "those of an empty workload", (&Operations{FailingJobs: 1}).withFailingJobs(workloadOf()).Requests, nil)
}

func TestFailingJobsHaveNoOutcomes(t *testing.T) {
	got := replay(t, workloadOf(testJob{run: week}), siteWith(t, "", Operations{FailingJobs: 3}))
	expect(t, "the outcomes", got.Outcomes, []Outcome{{Fate: FateFinished, End: week}})
	expect(t, "the failed jobs", got.Operations.Failed, 3)
	expect(t, "the restarts", got.Operations.Restarts, 0)
}

func TestSharedOutageReachesEachNodeWithinAMinute(t *testing.T) {
	w, site := workloadOf(testJob{run: week}), siteWith(t, "", Operations{Outages: 1, OutageNodes: 2, OutageTime: hour})
	events := begun(t, w, site).ops.nodes.events
	start := events[0].at
	if len(events) != 5 || start <= 0 || events[2].at-start >= time.Minute || events[4].at-events[2].at != hour {
		t.Errorf("the events are %+v", events)
	}
	expect(t, "the outages", replay(t, w, site).Operations.Outages, 1)
}
