package stepmgr

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

type transport func(*wire.StepMessage)

func (t transport) Post(m *wire.StepMessage) { t(m) }

// fixture is the manager of a job with two CPUs on one node.
type fixture struct {
	*Manager
	t *testing.T

	mu      sync.Mutex
	records []*wire.StepRecord
	toHosts []*wire.StepMessage
	killed  []int32
}

func inBubble(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t}
		f.Manager = New(Config{
			Job: &core.Job{
				ID: 7, Attempt: 1, Spec: &core.JobSpec{},
				Placements: []core.Placement{{Node: "n0", Resources: core.Resources{CPUs: 2}}},
			},
			KillWait: 5 * time.Second,
			Hosts:    transport(func(m *wire.StepMessage) { f.locked(func() { f.toHosts = append(f.toHosts, m) }) }),
			Kill:     func(sessions []int32) { f.locked(func() { f.killed = sessions }) },
			Record:   func(r *wire.StepRecord) { f.locked(func() { f.records = append(f.records, r) }) },
		})
		defer f.Close()
		test(f)
	})
}

func (f *fixture) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fixture) wantStates(want ...wire.JobState) {
	f.t.Helper()
	var got []wire.JobState
	f.locked(func() {
		for _, r := range f.records {
			got = append(got, r.GetState())
		}
	})
	if !slices.Equal(got, want) {
		f.t.Errorf("recorded %v, want %v", got, want)
	}
}

// caller is a scripted srun.
type caller struct {
	f       *fixture
	link    *steplink.Link
	replies chan *wire.StepMessage
}

func (f *fixture) srun(name string, request *wire.StepRequest) *caller {
	c := &caller{f: f, replies: make(chan *wire.StepMessage, 1000)}
	reply := transport(func(m *wire.StepMessage) { c.replies <- m })
	c.link = steplink.New(transport(func(m *wire.StepMessage) { f.Take(m, reply) }), &wire.StepMessage{Job: 7, Caller: name, Manager: true})
	c.link.Send(&wire.StepBody{Kind: &wire.StepBody_Request{Request: request}})
	return c
}

// last returns the newest message that has come since the last call, or nil.
func (c *caller) last() (last *wire.StepBody) {
	for synctest.Wait(); len(c.replies) > 0; {
		if body := c.link.Take(<-c.replies); body != nil {
			last = body
		}
	}
	return last
}

func (c *caller) exit(state wire.JobState) {
	c.last()
	c.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{State: state}}})
}

func exact(tasks uint32) *wire.StepRequest {
	return &wire.StepRequest{Exact: true, Asked: &wire.StepShape{Tasks: tasks}}
}

const (
	completed = wire.JobState_JOB_STATE_COMPLETED
	cancelled = wire.JobState_JOB_STATE_CANCELLED
)

func TestWaitingStepStartsWhenAnotherEnds(t *testing.T) {
	inBubble(t, func(f *fixture) {
		first, gaveUp, next := f.srun("a", exact(2)), f.srun("b", exact(1)), f.srun("c", exact(2))
		if !next.last().GetGrant().GetWaiting() || f.srun("d", exact(3)).last().GetGrant().GetRefusal() == "" {
			t.Error("want one step waiting and the oversized one refused")
		}
		gaveUp.exit(cancelled)
		first.exit(completed)
		if grant := next.last().GetGrant(); grant.GetContext().GetStep() != 1 || len(grant.GetNodes()) != 1 {
			t.Errorf("the waiting step gets %v, want ID 1", grant)
		}
		f.wantStates(completed)
	})
}

func TestGrantTellsThePreviousReleaseTheClustersMode(t *testing.T) {
	for _, strict := range []bool{false, true} {
		inBubble(t, func(f *fixture) {
			f.config.Slurm = &wire.SlurmSettings{Strict: strict}
			got := f.srun("a", exact(1)).last().GetGrant().GetContext()
			if got.GetStrict() != strict || !got.GetReportInterrupt() || !got.GetKillAfterTerm() {
				t.Errorf("with strict=%t: got %v", strict, got)
			}
		})
	}
}

func TestRepeatedRequestStartsOneStep(t *testing.T) {
	inBubble(t, func(f *fixture) {
		f.srun("a", exact(1))
		f.srun("a", exact(1))
		if steps := f.Query(&wire.StepQuery{}).GetSteps(); len(steps) != 1 {
			t.Errorf("running steps: %v", steps)
		}
	})
}

func TestTimeLimitLeavesOutSuspensions(t *testing.T) {
	inBubble(t, func(f *fixture) {
		c := f.srun("a", &wire.StepRequest{TimeLimitSeconds: 60})
		time.Sleep(30 * time.Second)
		f.Suspend(true)
		time.Sleep(10 * time.Minute)
		f.Suspend(false)
		time.Sleep(29 * time.Second)
		if order := c.last().GetOrder(); order != nil {
			t.Errorf("after 59 s of running: %v", order)
		}
		time.Sleep(2 * time.Second)
		if order := c.last().GetOrder(); !order.GetTerminate() || order.GetCause() != "DUE TO TIME LIMIT" {
			t.Errorf("after 61 s of running: %v", order)
		}
		c.exit(completed)
		f.wantStates(wire.JobState_JOB_STATE_TIMEOUT)
	})
}

func TestStepWithoutItsCallerIsEnded(t *testing.T) {
	for name, lose := range map[string]func(f *fixture){
		"it exits": func(f *fixture) { f.Take(&wire.StepMessage{Caller: "a", Undelivered: "gone", Final: true}, nil) },
		"it stays away": func(f *fixture) {
			f.Take(&wire.StepMessage{Caller: "a", Undelivered: "away"}, nil)
			f.wantStates()
			time.Sleep(steplink.CallerTimeout)
			f.Take(&wire.StepMessage{Caller: "a", Undelivered: "away"}, nil)
		},
		"it ignores a cancel": func(f *fixture) {
			f.Query(&wire.StepQuery{Signal: &wire.StepSignal{}})
			time.Sleep(stopGrace + 6*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(f *fixture) {
				c, next := f.srun("a", exact(2)), f.srun("b", exact(2))
				c.last()
				c.link.Send(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: &wire.StepProgress{Sessions: []int32{42}}}})
				c.link.Close() // it would repeat that
				lose(f)
				f.wantStates(cancelled)
				f.locked(func() {
					if len(f.toHosts) != 1 || !f.toHosts[0].GetFinal() || !slices.Equal(f.killed, []int32{42}) {
						t.Errorf("hosts are told %v, and sessions %v killed", f.toHosts, f.killed)
					}
				})
				if len(next.last().GetGrant().GetNodes()) != 1 {
					t.Error("the next step did not get the resources")
				}
			})
		})
	}
}

func TestEndOfTheJobEndsItsSteps(t *testing.T) {
	inBubble(t, func(f *fixture) {
		if f.Signal(unix.SIGUSR1) {
			t.Error("a job without steps claims to have some")
		}
		running, waiting := f.srun("a", exact(2)), f.srun("b", exact(2))
		if !f.Signal(unix.SIGUSR1) || running.last().GetOrder().GetSignal() != int32(unix.SIGUSR1) {
			t.Error("the signal does not reach the running step")
		}
		f.Stop(core.JobReport{State: core.JobCancelled}, wire.KillCause_KILL_CAUSE_UNSPECIFIED)
		if !running.last().GetOrder().GetTerminate() || waiting.last().GetGrant().GetRefusal() == "" ||
			f.srun("c", exact(1)).last().GetGrant().GetRefusal() == "" {
			t.Error("want the running step terminated and the others refused")
		}
		f.Close()
		f.wantStates(cancelled)
	})
}

func TestChangedTimeLimitCountsFromTheStart(t *testing.T) {
	inBubble(t, func(f *fixture) {
		c := f.srun("a", &wire.StepRequest{TimeLimitSeconds: 2})
		set := func(step, seconds uint32) bool {
			return f.Query(&wire.StepQuery{TimeLimit: &wire.StepTimeLimit{Step: step, Seconds: seconds}}).GetApplied()
		}
		if set(1, 60) || !set(0, 60) {
			t.Fatal("want only the running step changed")
		}
		if time.Sleep(5 * time.Second); c.last().GetOrder() != nil {
			t.Fatal("the old limit still applies")
		}
		set(0, 4)
		if time.Sleep(time.Second); !c.last().GetOrder().GetTerminate() {
			t.Fatal("the step runs on")
		}
		c.exit(cancelled)
		f.wantStates(wire.JobState_JOB_STATE_TIMEOUT)
	})
}
