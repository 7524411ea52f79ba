package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// onEvent returns an automation that answers each event of a kind with actions on job 1.
func onEvent(kind string, actions ...abi.Action) []Automation {
	return []Automation{reactor(func(e *abi.Event) (all []abi.Action) {
		for _, a := range actions {
			if e.Kind == kind {
				a.Job, a.Reason = 1, "test"
				all = append(all, a)
			}
		}
		return all
	})}
}

// A job needs n1 for two weeks, and saves its work every two days.
func TestInterruptionCostsTheWorkSinceTheCheckpoint(t *testing.T) {
	requeue := onEvent(abi.EventUnhealthy, abi.Action{Kind: abi.ActionRequeue})
	onOther, onOwn := faultOf("n2", 5*day, 6*day), faultOf("n1", 5*day, 6*day)
	for name, c := range map[string]struct {
		ops         Operations
		end         time.Duration
		interrupted int
		lost        time.Duration
	}{
		"requeued while it works": {
			ops: Operations{Automations: requeue, Faults: []Fault{onOther}},
			end: 15*day + hour, interrupted: 1, lost: day + hour,
		},
		"requeued again while it restarts": {
			ops: Operations{
				Automations: requeue,
				Faults:      []Fault{faultOf("n2", 5*day, 5*day+1), faultOf("n2", 5*day+hour/2, 6*day)},
			},
			end: 15*day + hour + hour/2, interrupted: 2, lost: day + hour + hour/2,
		},
		"requeued while it hangs": {ops: Operations{Automations: requeue, Faults: []Fault{onOwn}}, end: 16*day + hour},
		"only notified": {
			ops: Operations{
				Automations: onEvent(abi.EventUnhealthy, abi.Action{Kind: abi.ActionNotify}), Faults: []Fault{onOther},
			},
			end: 14 * day,
		},
		"hangs again while it restarts": {
			ops: Operations{Faults: []Fault{onOwn, faultOf("n1", 6*day+time.Minute, week)}, Restart: 3 * day},
			end: 20 * day,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.ops.Checkpoint, c.ops.Restart = 2*day, max(c.ops.Restart, hour)
			w := workloadOf(testJob{partition: "one", cpus: 2, run: 2 * week})
			got := replay(t, w, siteWith(t, twoPartitions, c.ops))
			expect(t, "the end", got.Makespan, c.end)
			expect(t, "the interruptions", got.Operations.Interrupted, c.interrupted)
			expect(t, "their CPU seconds", got.Operations.InterruptedWork, 2*c.lost.Seconds())
		})
	}
}

func TestJobHangsOnAFaultyNodeThatStaysInService(t *testing.T) {
	site := siteWith(t, "drain_limit { nodes = 0 }", Operations{Faults: []Fault{faultOf("n1", 0, week)}, Checkpoint: day})
	got := replay(t, workloadOf(testJob{cpus: 8, submit: day, run: week}), site)
	expect(t, "the waits", got.Waits, waits{6 * day})
	expect(t, "the restarts", got.Operations.Restarts, 1)
}

// The first job is requeued when n1 fails. It keeps n2 for an hour, although the third could start there.
func TestRequeuedJobKeepsItsNodesForATime(t *testing.T) {
	keep := onEvent(abi.EventUnhealthy, abi.Action{Kind: abi.ActionRequeue, Ahead: true, KeepSeconds: 3600})
	site := siteWith(t, "", Operations{Automations: keep, Faults: []Fault{faultOf("n1", day, week)}})
	site.Nodes[0].Count = 3
	got := replay(t, workloadOf(
		testJob{cpus: 8, run: 2 * day},
		testJob{cpus: 4, submit: hour, run: 2 * week, limit: 2 * week},
		testJob{cpus: 4, submit: hour, run: day, limit: day},
	), site)
	expect(t, "the waits", got.Waits, waits{week, 0, day})
}

func TestHeldEndCountsAsWaitOrAsLoss(t *testing.T) {
	job, hold := workloadOf(testJob{run: week}), abi.Action{Kind: abi.ActionHoldEnd, Seconds: 3600}
	got := replay(t, job, siteWith(t, "", Operations{Automations: onEvent(abi.EventEnding, hold)}))
	expect(t, "the waits", got.Waits, waits{hour})

	cancel := abi.Action{Kind: abi.ActionCancel}
	got = replay(t, job, siteWith(t, "", Operations{Automations: onEvent(abi.EventEnding, cancel)}))
	expect(t, "the outcomes", got.Outcomes, []Outcome{{Fate: FateKilled, End: week, LostCPUSeconds: week.Seconds()}})
	expect(t, "the cancelled jobs", got.Operations.Cancelled, 1)
}

func TestJobThatIsRequeuedAtItsEndRepeatsAllItsWork(t *testing.T) {
	again := reactor(func(e *abi.Event) []abi.Action {
		if e.Kind == abi.EventEnding && e.Job.Attempt == 2 {
			return []abi.Action{{Kind: abi.ActionRequeue, Job: e.Job.ID}}
		}
		return nil
	})
	faults := []Fault{faultOf("n1", 2*day, 3*day), faultOf("n1", 9*day, 10*day)}
	site := siteWith(t, "", Operations{Automations: []Automation{again}, Faults: faults, Checkpoint: day})
	got := replay(t, workloadOf(testJob{cpus: 8, run: week}), site)
	expect(t, "the end", got.Makespan, (1+7)*day+(1+7)*day)
	expect(t, "the interruptions", got.Operations.Interrupted, 0)
}

func TestOperationsMeasureOnlyThePeriod(t *testing.T) {
	w := backfillable()
	w.Start = epoch.Add(hour)
	w.Requests[3].Runs[0].Time = 0
	got := replay(t, w, siteWith(t, "", Operations{}))
	const span = 8 * day
	expect(t, "the result", got.Operations, &OperationsResult{
		Allocated: (4*week + 8*day + hour).Seconds(),
		Powered:   2 * span.Seconds(),
		Idle:      (week - hour).Seconds(),
		UsefulTime: map[string]float64{
			"ann": (4*week + 8*day + hour).Seconds() / (4*(hour+week) + 8*(week+day) + hour).Seconds(),
			"bob": 1,
		},
	}, nearly)
	expect(t, "the backfilled jobs", got.Backfilled, 2)
}

func TestPreemptingUserLeavesAnyPartition(t *testing.T) {
	site := siteWith(t, "", Operations{PreemptingUsers: []string{"bob"}})
	site.Spec = nil
	w := workloadOf(
		testJob{cpus: 8, run: 2 * week},
		testJob{user: "bob", partition: "other," + highPartition, submit: week},
	)
	s := begun(t, w, site)
	spec := s.submissionsOf(&s.arrivals.all[1])[0].Spec
	expect(t, "the partitions", spec.Partitions(), []string{highPartition})
	expect(t, "the preemptions", replay(t, w, site).Preemptions, 1)
}

func TestAutomationOfTheSpecificationActsWithoutFigures(t *testing.T) {
	site := siteOf(t, "")
	site.Automations = onEvent(abi.EventSubmitted, abi.Action{Kind: abi.ActionCancel})
	got := replay(t, workloadOf(testJob{run: week}), site)
	expect(t, "the outcomes", got.Outcomes, []Outcome{{Fate: FateCancelled}})
	expect(t, "the figures", got.Operations, nil)
}

func TestOnlyAnUpdateIsCheckedForItsFields(t *testing.T) {
	grants, nodes := reactor(nil).Manifest().Grants, &abi.Amendment{Nodes: new(uint32(2))}
	must(t, checkSimulated([]abi.Action{{Kind: abi.ActionUpdate}, {Kind: abi.ActionHold, Set: nodes}}, grants))
	expect(t, "an update of the nodes",
		core.KindOf(checkSimulated([]abi.Action{{Kind: abi.ActionUpdate, Set: nodes}}, grants)), core.Invalid)
}

func TestFailedAutomationNamesTheTime(t *testing.T) {
	site := siteWith(t, "", Operations{Automations: []Automation{canceller{}}})
	for dated, want := range map[bool]string{true: "at 2000-01-08 02:00:00: ", false: "at 168h0m0s of the trace: "} {
		w := workloadOf(testJob{user: "zoe", submit: week})
		w.Dated, w.Zone = dated, "EET-2"
		_, err := Replay(t.Context(), w, site)
		expectError(t, err, want)
	}
}
