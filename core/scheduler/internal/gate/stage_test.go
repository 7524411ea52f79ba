package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// bench runs the stage on the synthetic cluster, whose pending jobs are 2 to 7. Job 3 needs all four nodes, and job 7 is
// an array that may start four times.
type bench struct {
	t       *testing.T
	cluster *synthetic.Cluster
	now     time.Time
	size    int // of the window
	stage   Stage
	queue   eligible.Queue
	window  window.Window
	calls   []string // of the last run, each as the gate's name and the jobs
	changes []core.StateChange
}

func newBench(t *testing.T) *bench {
	now := time.Unix(1000, 0)
	return &bench{t: t, cluster: synthetic.New(now), now: now, size: 10}
}

func (b *bench) gate(name string, answer func(*abi.GateRequest, *abi.GateAnswer) error) Gate {
	return Gate{Name: name, Call: func(_ context.Context, r *abi.GateRequest) (a abi.GateAnswer, err error) {
		call := name + ":"
		for _, job := range r.Jobs {
			call += fmt.Sprint(job.ID)
		}
		b.calls = append(b.calls, call)
		err = answer(r, &a)
		return a, err
	}}
}

func deferring(ids ...uint64) func(*abi.GateRequest, *abi.GateAnswer) error {
	return func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		for _, id := range ids {
			a.Defer(id, "not now")
		}
		return nil
	}
}

// run checks the calls of one Select, and the jobs that it leaves in the window.
func (b *bench) run(wantCalls, wantJobs string, gates ...Gate) {
	b.t.Helper()
	b.calls = nil
	b.queue.Update(eligible.Scope{Source: b.cluster, Now: b.now})
	changes, err := b.stage.Select(b.t.Context(), Cycle{Gates: gates, View: state.New().View()}, &b.queue, &b.window, window.Options{Size: b.size})
	jobs := ""
	for _, c := range b.window.Jobs {
		jobs += c.ID.String()
	}
	if calls := strings.Join(b.calls, " "); err != nil || calls != wantCalls || jobs != wantJobs {
		b.t.Fatalf("calls %q and jobs %q, want %q and %q; %v", calls, jobs, wantCalls, wantJobs, err)
	}
	b.changes = changes
}

func (b *bench) wantReason(id core.JobID, message string) {
	b.t.Helper()
	want := core.Wait{Job: id, Reason: core.ReasonPolicy, Message: message, Coded: core.NewMessage("gate_deferred", message)}
	if !slices.Contains(b.queue.Waits, want) {
		b.t.Errorf("job %d does not wait with %q: %+v", id, message, b.queue.Waits)
	}
}

func TestLaterGateSeesOnlyTheJobsThatPassed(t *testing.T) {
	b := newBench(t)
	b.run("a:234567 b:34567", "4567", b.gate("a", deferring(2)), b.gate("b", deferring(2, 3)))
	b.wantReason(2, "a: not now")
	b.wantReason(3, "b: not now")
	if !b.stage.Restricts || len(b.stage.Deferred) != 2 || !b.queue.Next.Equal(b.now.Add(verdictLife)) {
		t.Errorf("stage %+v, next cycle at %v", b.stage, b.queue.Next)
	}
}

func TestGateRestrictsNodesAndArrayElements(t *testing.T) {
	b := newBench(t)
	b.run("a:234567", "24567", b.gate("a", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Exclude([]string{"drill-2", "unknown"}, "too hot", 2, 3)
		a.DeferAfter(7, 1, "one at a time")
		return nil
	}))
	b.wantReason(3, "a: too hot")
	rows := func(job int) []int { return slices.Collect(b.queue.Match.Sets.Nodes(b.window.Jobs[job].Set).All()) }
	if !slices.Equal(rows(0), []int{0, 2, 3}) || len(rows(1)) != 4 || b.window.Jobs[4].Count != 1 {
		t.Errorf("job 2 has rows %v, job 4 %v, and the array %d starts", rows(0), rows(1), b.window.Jobs[4].Count)
	}
}

func TestVerdictsAreReusedUntilAnInputChanges(t *testing.T) {
	b := newBench(t)
	plain, counting := b.gate("a", deferring(2)), b.gate("b", deferring())
	counting.Inputs = []string{abi.InputRunning}
	b.run("a:234567 b:34567", "34567", plain, counting)
	b.run("", "34567", plain, counting)

	updated := *b.cluster.Queue[3]
	updated.Spec = new(*updated.Spec)
	b.cluster.Queue[3] = &updated
	b.run("a:5 b:34567", "34567", plain, counting)
	b.cluster.Running = nil
	b.run("b:34567", "34567", plain, counting)
	plain.Edition[0]++
	b.run("a:234567", "34567", plain, counting)
	b.now = b.now.Add(verdictLife)
	b.run("a:234567 b:34567", "34567", plain, counting)
	b.stage.Forget()
	b.run("a:234567 b:34567", "34567", plain, counting)
}

func TestFailedGateFollowsItsOnFailureAndWritesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		fault   error
		deny    bool
		jobs    string
		changes int
	}{
		"no fault": {nil, true, "234567", 1},
		"allow":    {errors.New("trap"), false, "234567", 0},
		"deny":     {errors.New("trap"), true, "", 0},
	} {
		b := newBench(t)
		g := b.gate("a", func(r *abi.GateRequest, _ *abi.GateAnswer) error {
			r.Data.Set("calls", []byte("1"))
			return test.fault
		})
		g.Deny, g.Inputs = test.deny, []string{abi.InputState}
		calls := "a:234567"
		if test.fault != nil {
			calls += " a:" // shows that no job is the cause
		}
		b.run(calls, test.jobs, g)
		if len(b.changes) != test.changes {
			t.Errorf("%s: state changes %+v", name, b.changes)
		}
	}
}

func TestShadowGateOnlyReportsChangedVerdicts(t *testing.T) {
	b := newBench(t)
	var deferred []string
	g := b.gate("a", deferring(4))
	g.Shadow = func(f core.ShadowFinding) {
		if f.Outcome == "defer" {
			deferred = append(deferred, f.Subject)
		}
	}
	for range 2 {
		b.run("a:234567", "234567", g)
		b.now = b.now.Add(verdictLife)
	}
	if !slices.Equal(deferred, []string{"job 4"}) || b.stage.Restricts {
		t.Errorf("reported %q, restricts %v", deferred, b.stage.Restricts)
	}
}

func TestDeferredJobsOfALongQueueHideNoOthers(t *testing.T) {
	b := newBench(t)
	b.size = 2
	for _, job := range b.cluster.Queue {
		job.Spec.Nodes, job.Spec.Tasks, job.Spec.CPUsPerTask, job.Spec.TimeLimit = 1, 1, 1, time.Hour
	}
	g := b.gate("a", deferring(2, 3))
	b.run("a:23", "", g)
	if !b.queue.Next.Equal(b.now.Add(refillInterval)) {
		t.Errorf("the next cycle is at %v", b.queue.Next)
	}
	b.run("a:45", "45", g)
	g = b.gate("a", deferring())
	g.Edition[0]++
	b.run("a:2345", "45", g)
	b.run("", "23", g)
}
