package automation

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	recipes "github.com/rowelhq/rowel/examples/cookbook/automation"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
)

func allGrants() (grants []string) {
	for _, kind := range abi.GrantedActions() {
		grants = append(grants, "action:"+kind)
	}
	return grants
}

func (s *site) recipe(a sdk.Automation) { s.native(a.Name, a.Inputs, a.Grants, a.React) }

func after(id core.JobID) func(*core.JobSpec) {
	return func(spec *core.JobSpec) {
		spec.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: id}}}}
	}
}

func TestJobIsRetriedBeforeItsDependentsLearnOfItsEnd(t *testing.T) {
	s := newSite(t, 2)
	s.recipe(recipes.MoreMemory)
	job := s.submit(1, func(spec *core.JobSpec) { spec.MemoryMiB = 200 })
	dependent := s.submit(1, after(job))
	s.pass(0)
	s.end(job, core.JobOutOfMemory)
	s.wants(job, core.JobCompleting)
	s.failover()
	s.pass(time.Minute)
	s.wants(job, core.JobRunning)
	if j := s.job(job); j.Attempt != 2 || j.Placements[0].MemoryMiB != 400 || s.job(dependent).Reason != core.ReasonDependency {
		t.Fatalf("%+v, and its dependent waits for %s", j, s.job(dependent).Reason)
	}
	exited, usage := s.now.Add(time.Minute), core.Usage{CPUTime: time.Second}
	s.now = exited
	s.must(core.ReportJobs{Reports: []core.JobReport{{Job: job, Attempt: 2, State: core.JobCompleted, Usage: usage}}})
	s.pass(time.Second)
	s.wants(dependent, core.JobRunning)
	if j := s.job(job); j.State != core.JobCompleted || j.Usage != usage || !j.EndedAt.Equal(exited) {
		t.Errorf("the job has lost its report: %+v", j)
	}
}

func TestHeldEndIsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		answer  []abi.Action // to the event
		silent  bool
		release func(*site, *machine, core.JobID)
		lasts   time.Duration
		want    core.JobState
	}{
		"no answer": {silent: true, lasts: 30 * time.Second},
		"extended":  {answer: []abi.Action{{Kind: abi.ActionHoldEnd, Seconds: 90}}, lasts: 90 * time.Second},
		"cancelled": {answer: []abi.Action{{Kind: abi.ActionCancel, Reason: "bad output"}}, want: core.JobCancelled},
		"operator cancels": {silent: true, release: func(s *site, _ *machine, id core.JobID) {
			s.must(core.CancelJobs{JobSelection: core.SelectionOf(s.job(id)), By: "root"})
		}},
		"operator skips": {silent: true, release: func(s *site, m *machine, _ core.JobID) {
			s.must(core.ControlRuns{Verb: core.SkipRuns, IDs: m.inState(core.RunWaiting)})
		}},
		"not running": {silent: true, release: func(_ *site, m *machine, _ core.JobID) {
			m.Stopped = func() map[string]bool { return map[string]bool{"test": true} }
			m.pass(0)
		}},
		"deactivated": {silent: true, release: func(s *site, _ *machine, _ core.JobID) { s.must(core.DeactivatePlugin{Name: "test"}) }},
		"node lost":   {silent: true, release: func(s *site, _ *machine, _ core.JobID) { s.lose("n0") }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			job := s.submit(1, requeueable)
			s.native("test", nil, allGrants(), func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
				for _, a := range c.answer {
					a.Job = uint64(job)
					if len(r.Events) > 0 {
						answer.Do(a)
					}
				}
			})
			m := s.machine()
			m.pass(0)
			if c.silent {
				s.runners = nil
			}
			s.end(job, core.JobCompleted)
			m.pass(0)
			if c.release != nil {
				s.wants(job, core.JobCompleting)
				c.release(s, m, job)
			}
			if c.lasts > 0 {
				m.pass(c.lasts - time.Second)
				s.wants(job, core.JobCompleting)
				m.pass(time.Second)
			}
			s.wants(job, cmp.Or(c.want, core.JobCompleted))
			if runs := m.Runs(); len(runs) != 0 || s.node("n0").Jobs != 0 {
				t.Errorf("left behind: %+v, %+v", runs, s.node("n0"))
			}
		})
	}
}

func TestEndCannotBeHeldForMoreThanAnHour(t *testing.T) {
	s := newSite(t, 1)
	job, queue := s.submit(1), s.once(allGrants())
	m := s.machine()
	m.pass(0)
	s.end(job, core.JobFailed)
	for range 3 {
		s.wants(job, core.JobCompleting)
		*queue = []abi.Action{{Kind: abi.ActionHoldEnd, Job: uint64(job), Seconds: abi.MaxEndSeconds}}
		m.pass(0)
		m.pass(20 * time.Minute)
	}
	s.wants(job, core.JobFailed)
}

func TestAutomationActsLikeAnOperator(t *testing.T) {
	s := newSite(t, 1)
	indices, _ := core.ParseArray("5")
	job := s.submit(1, func(spec *core.JobSpec) { spec.Array, spec.UID, spec.WorkDir = indices, 1000, "/home/ann" })
	var signals []string
	queue, m := s.once(slices.DeleteFunc(allGrants(), func(g string) bool { return g == "action:hold_end" || g == "action:blame" })), s.machine()
	m.Signal = func(job *core.Job, signal int32, scope wire.SignalScope) error {
		signals = append(signals, fmt.Sprint(job.ID, signal, scope))
		return nil
	}
	do := func(a abi.Action) {
		a.Job = uint64(job)
		*queue = []abi.Action{a}
		m.pass(time.Second)
	}
	m.pass(0)
	do(abi.Action{Kind: abi.ActionSuspend})
	s.wants(job, core.JobSuspended)
	do(abi.Action{Kind: abi.ActionResumeJob})
	s.wants(job, core.JobRunning)
	do(abi.Action{Kind: abi.ActionUpdate, Set: &abi.Amendment{TimeSeconds: new(uint64(7200))}})
	do(abi.Action{Kind: abi.ActionSignal, Signal: 10, Scope: abi.ScopeScript})
	m.exit(func(call *core.CommandCall) int32 {
		outcome, _ := m.execute(t.Context(), call)
		return outcome.ExitCode
	})
	if want := fmt.Sprint(job, 10, wire.SignalScope_SIGNAL_SCOPE_SCRIPT); s.job(job).Spec.TimeLimit != 2*time.Hour || !slices.Equal(signals, []string{want}) {
		t.Errorf("limit %v, signals %q", s.job(job).Spec.TimeLimit, signals)
	}
	s.end(job, core.JobFailed)
	do(abi.Action{Kind: abi.ActionRequeueFinished})
	s.wants(job, core.JobRunning)
	do(abi.Action{Kind: abi.ActionSubmit, Key: "copy", Value: "1", Set: &abi.Amendment{JobName: new("again")}})
	c := s.job(job + 1)
	if c == nil || c.Spec.Name != "again" || c.Spec.UID != 1000 || c.Spec.Array.Description != "5" || c.Spec.On().Hints[0] != "test.copy=1" ||
		s.store.View().Payload(c.ID).Argv[0] != "true" {
		t.Errorf("the copy is %+v", c)
	}
}

// rules counts the submissions that it sees in its state, and refuses those named "bad".
type rules struct{ seen []byte }

func (r *rules) Admit(view *state.View, user string, a *core.Action) (refusal, err error) {
	r.seen = append(r.seen, a.Submit.Spec.Name[0])
	if a.Submit.Spec.Name == "bad" {
		return core.Errorf(core.Invalid, "no"), nil
	}
	return admitAll{}.Admit(view, user, a)
}

func (r *rules) Changes() []core.StateChange {
	return []core.StateChange{{Plugin: "quota", Entries: []core.StateEntry{{Key: "seen", Value: slices.Clone(r.seen)}}}}
}

func (r *rules) End() {}

func TestRulesKeepNoStateOfARefusedSubmission(t *testing.T) {
	s := newSite(t, 0)
	s.activate(core.PluginAdmission, "quota")
	submit := func(name string) abi.Action {
		return abi.Action{Kind: abi.ActionSubmit, User: "ann", Set: &abi.Amendment{JobName: &name, WorkDir: new("/"), Argv: &[]string{"true"}}}
	}
	s.once(allGrants(), submit("a"), submit("bad"), submit("c"))
	var last *rules
	s.runners[0].BeginAdmission = func(context.Context) (Admission, error) {
		last = &rules{}
		return last, nil
	}
	s.pass(0)
	if jobs := slices.Collect(s.store.View().Jobs()); len(jobs) != 2 || string(last.seen) != "ac" || s.store.View().PluginState("quota").Version == 0 {
		t.Errorf("%d jobs, and the rule has seen %q", len(jobs), last.seen)
	}
}

func TestPendingJobsAreListedInParts(t *testing.T) {
	s := newSite(t, 0)
	for range abi.MaxPending + 1 {
		s.submit(1)
	}
	var sizes []int
	s.native("test", []string{abi.InputPending, abi.InputRequests}, nil, func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) {
		sizes = append(sizes, len(r.Pending), int(r.Pending[0].Request.CPUsPerTask))
	})
	for range 3 {
		s.pass(time.Second)
	}
	if !slices.Equal(sizes, []int{abi.MaxPending, 4, 1, 4}) {
		t.Error(sizes)
	}
}

func TestInstallationRemovesForgedAnnotations(t *testing.T) {
	s := newSite(t, 0)
	job := s.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{Hints: core.Hints{"approve.ok=1", "approver=1"}} })
	s.activate(core.PluginAutomation, "approve")
	if hints := s.job(job).Spec.On().Hints; !slices.Equal(hints, core.Hints{"approver=1"}) || s.store.View().Annotator("approve.ok=1") != "approve" {
		t.Error(hints)
	}
}

func TestEveryUpdatableFieldBecomesAChange(t *testing.T) {
	texts := map[string]string{"dependency": "afterok:1", "gres": "gpu:1", "gres_per_job": "gpu:1", "gres_per_task": "gpu:1", "licenses": "a:1"}
	var found []string
	for field := range reflect.TypeFor[abi.Amendment]().Fields() {
		var set abi.Amendment
		name, value := strings.TrimSuffix(field.Tag.Get("json"), ",omitempty"), reflect.New(field.Type.Elem())
		if texts[name] != "" {
			value.Elem().SetString(texts[name])
		}
		reflect.ValueOf(&set).Elem().FieldByIndex(field.Index).Set(value)
		if changes, err := plugin.JobChanges(&set); err == nil && !changes.Empty() {
			found = append(found, name)
		}
	}
	if want := slices.Sorted(slices.Values(plancheck.UpdatableFields())); !slices.Equal(slices.Sorted(slices.Values(found)), want) {
		t.Errorf("changes follow from %q, want %q", found, want)
	}
}

// Each situation ends with an event about job 1 and node n0. Every pair of actions is then proposed to both.
func TestSDKTestRefusesWhatTheClusterRefuses(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	run := func(s *site, edits ...func(*core.JobSpec)) {
		s.submit(1, edits...)
		s.pass(0)
	}
	selection := core.JobSelection{Refs: []core.JobRef{{ID: 1}}}
	situations := map[string]func(*site){
		"pending":    func(s *site) { s.submit(2) },
		"held":       func(s *site) { s.submit(1, func(spec *core.JobSpec) { spec.Hold = true }) },
		"running":    func(s *site) { run(s) },
		"no requeue": func(s *site) { run(s, func(spec *core.JobSpec) { spec.NoRequeue = true }) },
		"suspended": func(s *site) {
			run(s)
			s.must(core.SuspendJobs{JobSelection: selection, By: "root"})
		},
		"ending": func(s *site) {
			run(s)
			s.end(1, core.JobFailed)
		},
		"finished": func(s *site) {
			run(s)
			s.must(core.DrainNode{Name: "n0", Drain: true, Down: true, Reason: "disk", By: "root"})
		},
	}
	var actions []abi.Action
	for _, kind := range []string{"cancel", "requeue", "hold", "release", "notify", "annotate", "signal", "suspend", "resume_job", "submit", "requeue_finished", "hold_end"} {
		actions = append(actions, abi.Action{Kind: kind, Job: 1, Key: "k", Signal: 1})
	}
	for _, set := range []abi.Amendment{{Comment: new("c")}, {AdminComment: new("c")}, {TimeSeconds: new(uint64(60))}, {MemoryMiB: new(uint64(1))}} {
		actions = append(actions, abi.Action{Kind: abi.ActionUpdate, Job: 1, Set: &set})
	}
	var onNodes []abi.Action
	for _, step := range []string{"drain", "resume", "reboot", "power powering_down", "power powered_down", "power powering_up"} {
		kind, power, _ := strings.Cut(step, " ")
		onNodes = append(onNodes, abi.Action{Kind: kind, Nodes: []string{"n0"}, Power: power})
	}
	for name, arrange := range situations {
		for _, group := range [][]abi.Action{actions, onNodes} {
			for _, first := range group {
				for _, second := range group {
					first.Tag, first.Reason, second.Tag, second.Reason = "first", "r", "second", "r"
					if real, modelled := refusals(t, arrange, first, second); !slices.Equal(real, modelled) {
						t.Errorf("%s, %s %s then %s %s: the cluster refuses %q, sdktest %q", name, first.Kind, first.Power, second.Kind, second.Power, real, modelled)
					}
				}
			}
		}
	}
}

func refusals(t *testing.T, arrange func(*site), actions ...abi.Action) (real, modelled []string) {
	s := newSite(t, 1)
	var request *abi.AutomationRequest
	r := s.native("test", abi.AutomationInputs(), allGrants(), func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		if request == nil {
			request, answer.Actions = r, actions
		}
		for _, e := range r.Events {
			if e.Kind == abi.EventRefused {
				real = append(real, e.Tag)
			}
		}
	})
	s.runners = nil
	arrange(s)
	for range 2 {
		if _, err := r.Step(t.Context(), s.now); err != nil {
			t.Fatal(err)
		}
	}
	model := sdktest.Automate(t, sdk.Automation{
		Info: sdk.Info{Name: "test", Version: "1.0.0"}, Grants: allGrants(),
		React: func(_ *abi.AutomationRequest, answer *abi.AutomationAnswer) { answer.Actions = actions },
	}, "")
	model.AllowRefusals = true
	for _, e := range model.Call(*request).Refused {
		modelled = append(modelled, e.Tag)
	}
	return real, modelled
}

func TestJoinedActionsAreRefusedTogether(t *testing.T) {
	for name, c := range map[string]struct {
		partition string
		joined    bool
		attempt   uint32
	}{"accepted": {"main", true, 2}, "refused": {"none", true, 1}, "not joined": {"none", false, 2}} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			s.specify(func(spec *core.ClusterSpec) { spec.Partitions = []core.Partition{{Name: "main", Default: true}} })
			job := s.submit(1, requeueable)
			s.native("test", nil, allGrants(), func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
				for _, e := range r.Events {
					if e.Kind == abi.EventEnding {
						answer.Do(abi.Action{Kind: abi.ActionRequeue, Job: e.Job.ID, Reason: "again"})
						answer.Do(abi.Action{Kind: abi.ActionUpdate, Job: e.Job.ID, Set: &abi.Amendment{Partition: &c.partition}, Reason: "there", WithPrevious: c.joined})
					}
				}
			})
			s.pass(0)
			s.end(job, core.JobFailed)
			s.pass(time.Minute)
			s.pass(time.Hour / 2)
			if got := s.job(job); got.Attempt != c.attempt || (got.State == core.JobFailed) != (c.attempt == 1) {
				t.Errorf("attempt %d is %s", got.Attempt, got.State)
			}
		})
	}
}
