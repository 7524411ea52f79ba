package automation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestEachEventTakesEffectOnce(t *testing.T) {
	for seed := range uint64(10) {
		random, s := rand.New(rand.NewPCG(seed, 0)), newSite(t, 2)
		inputs := []string{abi.InputJobStarts, abi.InputJobEnds, abi.InputState}
		s.native("log", inputs, nil, func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) {
			for _, e := range r.Events {
				key := fmt.Sprint(e.Job.ID)
				r.Data.Set(key, append(r.Data.Get(key), " "+e.Kind...))
			}
		})
		want := map[string]string{}
		for range 12 {
			id := s.submit(1, func(spec *core.JobSpec) { spec.Requeue = true })
			want[id.String()] = " submitted started ended"
			for _, result := range []core.JobState{core.JobNodeFail, core.JobCompleted}[random.IntN(2):] {
				switch s.pass(2 * time.Second); random.IntN(3) {
				case 0:
					s.failover()
				case 1:
					s.refuse = core.Errorf(core.Unknown, "outcome unknown")
				}
				if s.end(id, result); result == core.JobNodeFail {
					want[id.String()] = " submitted started requeued started ended"
				}
			}
		}
		s.pass(time.Minute)
		s.pass(time.Minute)
		for entry := range s.store.View().StateEntries("log") {
			if string(entry.Value) != want[entry.Key] {
				t.Errorf("seed %d: job %s had%s, want%s", seed, entry.Key, entry.Value, want[entry.Key])
			}
			delete(want, entry.Key)
		}
		if view := s.store.View(); len(want) > 0 || view.ConsumedIndex() != view.Index() {
			t.Errorf("seed %d: no events of %v, or some are kept", seed, want)
		}
	}
}

func TestActionsOnJobs(t *testing.T) {
	s := newSite(t, 1)
	running, pending := s.submit(1), s.submit(1)
	var next []abi.Action
	var refusals []string
	grants := []string{"action:hold", "action:release", "action:annotate", "action:notify", "action:requeue", "command:x"}
	s.native("site", nil, grants, func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		for _, e := range r.Events {
			refusals = append(refusals, e.Reason)
		}
		answer.Actions, next = next, nil
		answer.Wake(r.Now)
	})
	do := func(refusal string, action abi.Action) {
		t.Helper()
		action.Reason, refusals = "a test", nil
		next = []abi.Action{action}
		s.pass(time.Second)
		if got := strings.Join(refusals, ";"); !strings.Contains(got, refusal) || refusal == "" && got != "" {
			t.Fatalf("%s: refused with %q, want %q", action.Kind, got, refusal)
		}
	}
	do("--grant action:cancel", abi.Action{Kind: "cancel", Job: uint64(running)})
	do("--grant command:y", abi.Action{Kind: "run", Command: "y"})
	do("--grant node-command:x", abi.Action{Kind: "run", Command: "x", OnNode: true, Nodes: []string{"n0"}})
	do("does not exist", abi.Action{Kind: "run", Command: "x", Nodes: []string{"; rm"}})
	do("has started again", abi.Action{Kind: "requeue", Job: uint64(running), Attempt: 7})
	do("not held by this automation", abi.Action{Kind: "release", Job: uint64(pending)})
	do("", abi.Action{Kind: "hold", Job: uint64(pending)})
	do("", abi.Action{Kind: "annotate", Job: uint64(running), Key: "seen", Value: "yes"})
	do("", abi.Action{Kind: "notify", Job: uint64(running)})
	held, noted := s.job(pending), s.job(running)
	if held.Message != "held by plugin:site: a test" || noted.Message != "site: a test" || noted.Spec.On().Hints[0] != "site.seen=yes" {
		t.Errorf("the jobs are %+v and %+v", held, noted)
	}
	do("", abi.Action{Kind: "release", Job: uint64(pending)})
	s.wantCalls("", core.MailCommand+" ")
	last := s.store.View().AuditEvents(1, func(*core.AuditEvent) bool { return true })[0]
	if s.job(pending).Held != core.NotHeld || last.User != "plugin:site" || last.Target != "job 2: a test" {
		t.Errorf("the last audit event is %+v", last)
	}
}

func TestCancellingTheLastElementSparesItsArray(t *testing.T) {
	s := newSite(t, 2)
	array, _ := core.ParseArray("0-1")
	id := s.submit(1, func(spec *core.JobSpec) { spec.Array = array })
	s.pass(0)
	s.native("site", nil, []string{"action:cancel"}, func(_ *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		answer.Do(abi.Action{Kind: "cancel", Job: uint64(id), Reason: "a test"})
	})
	s.pass(0)
	s.wants(id, core.JobCompleting)
	s.wants(id+1, core.JobRunning)
}

func TestFloodIsSlowedAndEvictsNoAuditEvent(t *testing.T) {
	s := newSite(t, 1)
	s.must(core.RecordEvents{Events: []core.AuditEvent{{User: "root", Call: "Test"}}})
	actions := 0
	s.native("flood", nil, nil, func(_ *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		answer.Actions = slices.Repeat([]abi.Action{{Kind: "cancel", Job: 1, Reason: "flood"}}, 1000)
		actions += 1000
	}).PerMinute = 600
	for range 20 {
		s.pass(time.Minute)
	}
	if actions <= core.MaxAuditEvents || actions > 21*600+1000 {
		t.Errorf("%d actions in 20 minutes", actions)
	}
	if len(s.store.View().AuditEvents(1, func(e *core.AuditEvent) bool { return e.User == "root" })) == 0 {
		t.Error("the operator's audit event is gone")
	}
}

func TestAutomationIsToldThatItIsBehind(t *testing.T) {
	s := newSite(t, 100)
	behind := 0
	s.native("slow", []string{abi.InputNodes}, nil, func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) {
		if r.Behind && len(r.Nodes) == 100 {
			behind++
		}
	})
	for round := range core.MaxAutomationEvents/100 + 5 {
		var command core.MarkNodes
		for n := range 100 {
			command.Marks = append(command.Marks, core.NodeMark{Name: fmt.Sprint("n", n), Down: round%2 == 0})
		}
		s.must(command)
	}
	s.pass(0)
	s.failover()
	if s.pass(0); behind != 1 {
		t.Errorf("it was told %d times", behind)
	}
}

func TestDeactivationDropsWhatIsPending(t *testing.T) {
	s := newSite(t, 1)
	s.specify(func(spec *core.ClusterSpec) { spec.Accounts = []core.Account{{Name: "lab"}} })
	s.native("site", nil, []string{"action:allow", "command:x"}, func(_ *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		answer.Actions = []abi.Action{{Kind: "allow", Account: "lab", Resource: "cpu"}, {Kind: "run", Command: "x"}}
	})
	id := s.submit(1, func(spec *core.JobSpec) { spec.Account = "lab" })
	s.pass(0)
	s.wants(id, core.JobPending)
	s.must(core.DeactivatePlugin{Name: "site", By: "root"})
	s.pass(0)
	s.wants(id, core.JobRunning)
	s.wantCalls("")
}

func TestCoreAndABIAgreeOnKinds(t *testing.T) {
	for _, kind := range append(abi.GrantedActions(), abi.ActionRun) {
		s := newSite(t, 1)
		id := s.submit(1)
		s.native("site", nil, (&core.Action{Kind: kind}).Grants(), func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
			if r.Timer {
				answer.Do(abi.Action{Kind: kind, Job: uint64(id), Set: &abi.Amendment{Comment: new("")}})
			}
			for _, e := range r.Events {
				if e.Kind != abi.EventRefused || strings.Contains(e.Reason, "unknown action") {
					t.Errorf("%s: %+v", kind, e)
				}
			}
		})
		s.pass(0)
	}
}
