package simulation

import (
	"math"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// joined returns a job with these components.
func joined(components ...Job) Job {
	for i := 1; i < len(components); i++ {
		components[i-1].Next = &components[i]
	}
	return components[0]
}

// The heterogeneous job waits 10 minutes for all three nodes. Its second component ends after 20 more, and frees two.
func TestHeterogeneousJobCountsOnce(t *testing.T) {
	trace := &Trace{Jobs: []Job{
		minutesJob("ada", 0, 10, 1), joined(minutesJob("bob", 0, 60, 1), minutesJob("", 0, 20, 2)), minutesJob("eve", 0, 5, 2),
	}}
	trace.Jobs[0].Limit = 10 * time.Minute
	got := simulate(t, trace, 3, 1, "")
	if got.Jobs != 3 || got.Unfit != 0 || got.Heterogeneous != 1 || got.HeterogeneousWait.Most != 10*time.Minute ||
		got.Wait.Most != 30*time.Minute || got.Makespan != 70*time.Minute || got.Busy != 60*(10+60+2*20+2*5) {
		t.Errorf("got %+v", *got)
	}
	if bob := got.Users[0]; bob.Name != "bob" || bob.Jobs != 1 || bob.CPUSeconds != 60*(60+2*20) {
		t.Errorf("the first user is %+v", bob)
	}
	busy := 0.0
	for _, cpus := range got.Curve.Busy {
		busy += cpus * got.Curve.Step.Seconds()
	}
	if math.Abs(busy-got.Busy) > 0.01 {
		t.Errorf("the curve has %v CPU seconds, want %v", busy, got.Busy)
	}
}

// The node of the last component is lost after 50 minutes, 20 after a checkpoint. A fourth node is spare.
func TestLossOfOneComponentRestartsAll(t *testing.T) {
	for name, test := range map[string]struct {
		crash, heal, preempt bool
		end                  time.Duration // in minutes
	}{
		"crash":      {crash: true, end: 50 + 5 + 70},
		"hang":       {end: 200 + 5 + 70},
		"heal":       {heal: true, end: 51 + 5 + 70},
		"preemption": {preempt: true, end: 60 + 5 + 70},
	} {
		t.Run(name, func(t *testing.T) {
			ops := Operations{
				Faults: []Fault{{"n000003", 50 * time.Minute, 200 * time.Minute}}, Crash: test.crash,
				Checkpoint: 30 * time.Minute, Restart: 5 * time.Minute, Boot: 5 * time.Minute,
			}
			part := minutesJob("ada", 0, 100, 1)
			jobs, preemptions := []Job{joined(part, part, part)}, 0
			if test.heal {
				ops.Automations = shipped(t, "heal", `{"settle_seconds": 59}`)
			}
			if test.preempt {
				ops.Faults, ops.PreemptingUsers = nil, []string{"bob"}
				jobs, preemptions = append(jobs, minutesJob("bob", 50, 10, 2)), 1
			}
			got, err := operate(t, 4, ops, jobs...)
			if err != nil {
				t.Fatal(err)
			}
			if got.Makespan != test.end*time.Minute || got.Jobs != len(jobs) || got.Operations.Restarts != 1 ||
				got.Preemptions != preemptions || got.Users[0].CPUSeconds != 3*100*60 {
				t.Errorf("makespan %v, %d jobs, %d preemptions, %+v, %+v", got.Makespan, got.Jobs, got.Preemptions, got.Users, got.Operations)
			}
		})
	}
}

func TestHeterogeneousJobWaitsForOneBoot(t *testing.T) {
	ops := Operations{Automations: shipped(t, "power", `{"idle_seconds": 60}`), Boot: 5 * time.Minute}
	got, err := operate(t, 4, ops, minutesJob("ada", 0, 1, 1), joined(minutesJob("bob", 120, 10, 1), minutesJob("", 120, 10, 2)))
	if err != nil {
		t.Fatal(err)
	}
	if got.Jobs != 2 || got.HeterogeneousWait.Most != ops.Boot || got.Operations.Boots != 3 {
		t.Errorf("%d jobs ran; it waited %v for %d boots", got.Jobs, got.HeterogeneousWait.Most, got.Operations.Boots)
	}
}

// starvationTrace overloads eight nodes of 4 CPUs for 12 hours with small jobs of up to an hour. After two hours, a job
// asks for all nodes in three components.
func starvationTrace() *Trace {
	trace := &Trace{}
	for i := range time.Duration(180) {
		job := minutesJob("ada", 4*i, 20+i*7%40, 3+uint32(i%2))
		job.Limit, job.Account = time.Hour, ""
		trace.Jobs = append(trace.Jobs, job)
		if i == 30 {
			part := func(tasks uint32) Job { return Job{Run: time.Hour, Limit: time.Hour, Tasks: tasks, CPUsPerTask: 1} }
			large := joined(part(4), part(20), part(8))
			large.Submit, large.User = job.Submit, "bob"
			trace.Jobs = append(trace.Jobs, large)
		}
	}
	return trace
}

func TestLargeHeterogeneousJobDoesNotStarve(t *testing.T) {
	testenv.Slow(t)
	fallback := backfill(t, "")
	for _, path := range []string{
		"plugins/policy/backfill", "plugins/policy/fair", "plugins/policy/fifo", "plugins/policy/pack-gpu", "plugins/policy/predict",
		"plugins/policy/priority", "plugins/policy/topology",
		"test/testdata/policies/mode", // it does not declare the input "components"
	} {
		t.Run(path, func(t *testing.T) {
			config := Config{
				Nodes:  []Nodes{{8, core.Resources{CPUs: 4, MemoryMiB: 1}}},
				Policy: loadPolicy(t, testguest.Module(t, path), ""), Fallback: fallback,
			}
			for n := range 8 {
				config.Identities = append(config.Identities, Identity{Labels: map[string]string{"rack": string(rune('a' + n/4))}})
			}
			got, err := Run(t.Context(), starvationTrace(), config)
			if err != nil {
				t.Fatal(err)
			}
			if got.Heterogeneous != 1 || got.HeterogeneousWait.Most > 4*time.Hour || got.Unfit+int(got.Fallbacks) > 0 {
				t.Errorf("it waited %v; %d jobs never started, and %d cycles failed", got.HeterogeneousWait.Most, got.Unfit, got.Fallbacks)
			}
		})
	}
}

func TestSplitJobsKeepTheirWork(t *testing.T) {
	testenv.Slow(t)
	nodes := []Nodes{{16, core.Resources{CPUs: 1, MemoryMiB: 1}}}
	whole, split := Synthetic(1, 200, 16, 0.9), Synthetic(1, 200, 16, 0.9)
	split.SplitJobs(nodes, 0.5, 1)
	want, got := simulate(t, whole, 16, 1, ""), simulate(t, split, 16, 1, "")
	if got.Heterogeneous == 0 || got.Jobs != want.Jobs || got.Busy != want.Busy || got.Wait != want.Wait {
		t.Errorf("%d of %d jobs are split, and use %v CPU seconds, not %v; waits %+v, not %+v",
			got.Heterogeneous, got.Jobs, got.Busy, want.Busy, got.Wait, want.Wait)
	}
}

func TestHistoryJoinsTheComponentsOfEachAttempt(t *testing.T) {
	record := func(id core.JobID, attempt, tasks uint32) *core.Job {
		return &core.Job{
			ID: id, Attempt: attempt, State: core.JobCompleted, SubmittedAt: epoch, StartedAt: epoch, EndedAt: epoch.Add(time.Hour),
			Spec: &core.JobSpec{Nodes: 1, Tasks: tasks, Terms: &core.Terms{HetOffset: uint32(id - 7), HetSize: 2}},
		}
	}
	jobs := FromHistory([]*core.Job{record(8, 2, 4), record(7, 2, 3), record(7, 1, 1), record(8, 1, 2)}).Jobs
	if len(jobs) != 2 || jobs[0].Next.Tasks != 4 || jobs[1].Next.Tasks != 2 || jobs[0].Next.Next != nil {
		t.Errorf("got %+v", jobs)
	}
}
