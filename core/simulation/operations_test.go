package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// operate simulates jobs on nodes of one CPU.
func operate(t *testing.T, nodes int, ops Operations, jobs ...Job) (*Result, error) {
	t.Helper()
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := host.LoadNative(plugin.Limits{})
	if err == nil {
		err = policy.Configure(t.Context(), plugin.Settings{})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = policy.Close(context.Background()) })
	return Run(t.Context(), &Trace{Jobs: jobs}, Config{
		Nodes: []Nodes{{nodes, core.Resources{CPUs: 1, MemoryMiB: 1}}}, Policy: policy, Fallback: policy, Operations: &ops,
	})
}

func shipped(t *testing.T, name, config string) []Automation {
	t.Helper()
	testenv.Slow(t)
	return []Automation{loadPolicy(t, testguest.Module(t, "plugins/automation/"+name), config)}
}

func minutesJob(user string, submit, run time.Duration, nodes uint32) Job {
	return Job{Submit: submit * time.Minute, Run: run * time.Minute, Tasks: nodes, CPUsPerTask: 1, User: user, Account: "lab"}
}

// The job's first node fails after 50 minutes, 20 after a checkpoint, and is repaired after 200.
func TestFaultCostsTheWorkSinceTheCheckpoint(t *testing.T) {
	for name, test := range map[string]struct {
		nodes       int
		crash, heal bool
		limit, end  time.Duration // in minutes
	}{
		"a crash moves the job to a spare node":  {nodes: 3, crash: true, end: 50 + 5 + 70},
		"a crash without a spare node":           {nodes: 2, crash: true, end: 200 + 5 + 70},
		"the job hangs until the repair":         {nodes: 3, end: 200 + 5 + 70},
		"the job hangs until its limit":          {nodes: 3, limit: 120, end: 120 + 5 + 70},
		"heal moves the job":                     {nodes: 3, heal: true, end: 51 + 5 + 70},
		"a node that heal has given up is fixed": {nodes: 2, heal: true, end: 200 + 5 + 70},
	} {
		t.Run(name, func(t *testing.T) {
			ops := Operations{
				Faults: []Fault{{"n000001", 50 * time.Minute, 200 * time.Minute}}, Crash: test.crash,
				Checkpoint: 30 * time.Minute, Restart: 5 * time.Minute, Boot: 5 * time.Minute,
			}
			if test.heal {
				ops.Automations = shipped(t, "heal", `{"settle_seconds": 59}`) // and a second to see its drain
			}
			job := minutesJob("ada", 0, 100, 2)
			job.Limit = test.limit * time.Minute
			got, err := operate(t, test.nodes, ops, job)
			if err != nil {
				t.Fatal(err)
			}
			o := got.Operations
			if got.Makespan != test.end*time.Minute || got.Busy != 2*6000 || o.Restarts != 1 || o.Faults != 1 ||
				o.UsefulTime["ada"] != 100/float64(test.end) || (o.Boots == 1) != test.heal {
				t.Errorf("makespan %v, %v useful CPU seconds, %+v", got.Makespan, got.Busy, o)
			}
		})
	}
}

func TestPreemptedJobContinuesFromItsCheckpoint(t *testing.T) {
	ops := Operations{PreemptingUsers: []string{"bob"}, Checkpoint: 10 * time.Minute, Restart: time.Minute}
	got, err := operate(t, 1, ops, minutesJob("ada", 0, 60, 1), minutesJob("bob", 25, 10, 1))
	if err != nil {
		t.Fatal(err)
	}
	if o := got.Operations; got.Makespan != 76*time.Minute || o.Allocated-got.Busy != 6*60 || o.UsefulTime["bob"] != 1 {
		t.Errorf("makespan %v, %v useful CPU seconds, %+v", got.Makespan, got.Busy, o)
	}
}

// Both nodes are idle for 10 minutes and take one to power down. The second job waits for a third node, and one
// boots for the third job.
func TestPowerSavesNodeHoursAndDelaysAJob(t *testing.T) {
	ops := Operations{Automations: shipped(t, "power", `{"suspend_seconds": 60}`), Boot: 5 * time.Minute}
	got, err := operate(t, 2, ops, minutesJob("ada", 0, 10, 2), minutesJob("ada", 100, 1, 3), minutesJob("ada", 100, 10, 1))
	if err != nil {
		t.Fatal(err)
	}
	o := got.Operations
	if got.Wait.Most != 5*time.Minute || got.Unfit != 1 || got.Backfilled > 1 ||
		o.Powered != (2*21+15)*60 || o.Idle != (2*11+5)*60 || o.Boots != 1 {
		t.Errorf("waits %+v, %d never started, %+v", got.Wait, got.Unfit, o)
	}
}

func TestBudgetDelaysAJobUntilTheNextPeriod(t *testing.T) {
	job := minutesJob("ada", 1, 60, 1)
	job.Limit = time.Hour
	ops := Operations{Automations: shipped(t, "budget", `{"period": "day", "accounts": {"lab": {"cpu_hours": 1}}}`)}
	got, err := operate(t, 2, ops, job, job)
	if err != nil {
		t.Fatal(err)
	}
	if got.Jobs != 2 || got.Makespan != 25*time.Hour {
		t.Errorf("%d jobs ran in %v", got.Jobs, got.Makespan)
	}
}

// canceller cancels bob's jobs when they start and cy's when they come. It may not hold eve's, and fails on zoe's.
type canceller struct{}

func (canceller) Manifest() abi.Manifest {
	return abi.Manifest{Name: "canceller", Version: "1.0.0", Inputs: []string{abi.InputJobStarts}, Grants: []string{"action:cancel"}}
}

func (canceller) React(_ context.Context, r *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, _ error) {
	for _, e := range r.Events {
		switch e.Kind + " " + e.Job.User {
		case abi.EventStarted + " bob", abi.EventSubmitted + " cy":
			answer.Do(abi.Action{Kind: abi.ActionCancel, Job: e.Job.ID})
		case abi.EventSubmitted + " eve":
			answer.Do(abi.Action{Kind: abi.ActionHold, Job: e.Job.ID})
		case abi.EventSubmitted + " zoe":
			fault = errors.New("trap")
		}
	}
	return answer, fault, nil
}

func TestCancelledJobsAndRefusedActionsAreCounted(t *testing.T) {
	ops := Operations{Automations: []Automation{canceller{}}}
	got, err := operate(t, 1, ops, minutesJob("bob", 0, 9, 1), minutesJob("cy", 0, 9, 1), minutesJob("eve", 0, 5, 1))
	if err != nil {
		t.Fatal(err)
	}
	if o := got.Operations; got.Jobs != 1 || got.Unfit != 0 || got.Makespan != 5*time.Minute || o.Cancelled != 2 || o.Refused != 1 {
		t.Errorf("%d jobs ran in %v, %+v", got.Jobs, got.Makespan, o)
	}
}

func TestOperationsFailWithTheCause(t *testing.T) {
	for want, ops := range map[string]Operations{
		"automation canceller failed: trap": {Automations: []Automation{canceller{}}},
		"the faults name 2 nodes":           {Faults: []Fault{{Node: "a"}, {Node: "b"}}},
		`user "ann" has no job`:             {PreemptingUsers: []string{"ann"}},
	} {
		if _, err := operate(t, 1, ops, minutesJob("zoe", 0, 1, 1)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

const someFaults = `[{"node_id": "a", "event_time": 2, "event_type": "fault_end", "fault_type": {"Class": "GPU"}},
	{"node_id": "a", "event_time": 0.5, "event_type": "fault_start"}, {"node_id": "b", "event_time": 1, "event_type": "fault_start"}]`

func TestReadFaults(t *testing.T) {
	got, err := ReadFaults(strings.NewReader(someFaults))
	if want := []Fault{{"a", 12 * time.Hour, 48 * time.Hour}, {"b", 24 * time.Hour, 48 * time.Hour}}; !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	for text, want := range map[string]string{
		`{}`: "expected a JSON array", `[]`: "no fault", `[{}]`: "event 1 has no node_id", `[{"node_id": "a"}]`: "invalid event_time",
		`[{"node_id": "a", "event_time": 1}]`:                            "invalid event_type",
		`[{"node_id": "a", "event_time": 1, "event_type": "fault_end"}]`: "without a fault_start",
	} {
		if _, err := ReadFaults(strings.NewReader(text)); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func FuzzReadFaults(f *testing.F) {
	f.Add(someFaults)
	f.Fuzz(func(t *testing.T, text string) {
		faults, _ := ReadFaults(strings.NewReader(text))
		for _, fault := range faults {
			if fault.Start < 0 || fault.End < fault.Start {
				t.Errorf("invalid fault %+v", fault)
			}
		}
	})
}

func TestFaultEndsTheOldestOfItsNodeWithinTheBounds(t *testing.T) {
	event := func(kind string, days int) string {
		return fmt.Sprintf(`{"node_id": "a", "event_time": %d, "event_type": "fault_%s"}`, days, kind)
	}
	read := func(events ...string) ([]Fault, error) {
		return ReadFaults(strings.NewReader("[" + strings.Join(events, ",") + "]"))
	}
	got, err := read(event("start", 0), event("start", 7), event("end", 14), event("end", maxFaultDays))
	must(t, err)
	expect(t, "the faults", got, []Fault{faultOf("a", 0, 2*week), faultOf("a", week, maxFaultDays*day)})
	for _, days := range []int{-1, maxFaultDays + 1} {
		_, err = read(event("start", days))
		expectError(t, err, "invalid event_time")
	}
	_, err = read(event("start", 0), "")
	expectError(t, err, "trailing comma")
	_, err = ReadFaults(iotest.ErrReader(errors.New("broken pipe")))
	expectError(t, err, "broken pipe")
}
