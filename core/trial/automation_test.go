package trial

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func counterModule(t *testing.T) []byte {
	testenv.Slow(t)
	return testguest.Module(t, "core/trial/testdata/counter")
}

func TestCheckCarriesAnAutomationThroughTheStream(t *testing.T) {
	c := config(t)
	c.Feeds = map[string][]byte{"note": []byte("hi")}
	report, err := Check(t.Context(), "counter", counterModule(t), c)
	if err != nil || len(report.Problems) > 0 {
		t.Fatalf("%v, %+v", err, report)
	}
	if want := (Action{"jobs fail on one node", `run tag="3" command="log" stdin="hi"`}); report.Actions[2] != want {
		t.Errorf("got %+v, want %+v", report.Actions[2], want)
	}
	answers := map[string]string{}
	for _, call := range report.Calls {
		answers[call.Question] = call.Answer
	}
	if answers["commands fail"] != "actions: 0, state writes: 6" || answers["a node goes down"] == "" || answers["jobs start"] != "" {
		t.Errorf("the answers are %q", answers)
	}
}

func TestCheckFindsTheMistakesOfAnAutomation(t *testing.T) {
	module := counterModule(t)
	for way, want := range map[string]string{
		"trap": "wrong on purpose", "hold": `requires the grant "action:hold"`, "remember": "nondeterministic",
	} {
		report, err := Check(t.Context(), "counter", module, configWith(t, `{"way":"`+way+`"}`))
		must(t, err)
		if p := report.Problems; len(p) == 0 || p[0].Question != "jobs end" || !strings.Contains(p[0].Text, want) {
			t.Errorf("%s: got %+v, want %q", way, p, want)
		}
	}
	c := configWith(t, `{"way":"hold"}`)
	c.ExtraGrants = []string{"action:hold"}
	if report, err := Check(t.Context(), "counter", module, c); err != nil || len(report.Problems) > 0 {
		t.Errorf("with an extra grant: %v, %+v", err, report)
	}
}

// recordCounter records four calls of an instance that has been called before. The third fails.
func recordCounter(t *testing.T, module []byte) []byte {
	t.Helper()
	p, err := config(t).Host.Load(t.Context(), "counter", module, plugin.Limits{})
	must(t, err)
	defer p.Close(context.Background())
	must(t, p.Configure(t.Context(), plugin.Settings{Grants: []string{"command:log"}}))
	var recorder recording.Recorder
	data := new(abi.Data).PutFeed("secret", []byte("x"), 1)
	react := func(note string) {
		events := []abi.Event{{Kind: abi.EventEnded, Job: &abi.JobInfo{ID: 7, Name: "<\xff>"}}}
		request := &abi.AutomationRequest{Now: 1000, Events: events, Data: data.PutFeed("note", []byte(note), 1)}
		answer, fault, err := recorder.React(t.Context(), p, request)
		if err != nil || (fault != nil) != (note == "trap") || fault == nil && answer.Actions[0].Stdin != note {
			t.Fatalf("%s: %+v, %v, %v", note, answer, fault, err)
		}
	}
	react("before")
	var listeners []*recording.Listener
	for _, name := range []string{"counter", "other", ""} {
		listener, err := recorder.ListenToAutomation(name)
		must(t, err)
		defer listener.Close()
		listeners = append(listeners, listener)
	}
	var file bytes.Buffer
	writer, err := recording.NewAutomationWriter(&file)
	must(t, err)
	for _, note := range []string{"a", "a", "trap", "b"} {
		react(note)
		call, err := listeners[0].Next(t.Context())
		must(t, err)
		must(t, writer.Write(call))
	}
	must(t, writer.Close())
	done, cancel := context.WithCancel(t.Context())
	cancel()
	for _, listener := range listeners[1:] {
		if call, _ := listener.Next(done); call != nil {
			t.Errorf("a listener of other plugins gets %v", call)
		}
	}
	return file.Bytes()
}

func TestReplayOfAnAutomation(t *testing.T) {
	module := counterModule(t)
	file := recordCounter(t, module)
	r := replay(t, module, "", bytes.NewReader(file))
	if !r.Exact || len(r.Differences) > 0 || r.EqualFuel != 4 || r.EqualFaults != 1 || r.Faults[1].FirstCycle != 3 {
		t.Errorf("with the same module: %+v", r)
	}
	otherVersion := bytes.ReplaceAll(module, []byte("0.0.1"), []byte("0.0.2"))
	r = replay(t, otherVersion, `{"way":"hold"}`, bytes.NewReader(file))
	want := []ActionDifference{{Job: 7, Now: "hold job=7: why not"}}
	if d := r.Differences; r.Same || len(d) != 3 || d[2].Cycle != 4 || !slices.Equal(d[2].Actions, want) || d[2].StateKeys != nil {
		t.Errorf("with another version: %+v", r)
	}
	_, err := Replayed(t.Context(), config(t).Host, "backfill", plugin.Embedded(), nil, bytes.NewReader(file))
	if err == nil || !strings.Contains(err.Error(), "the recording has calls of kind automation") {
		t.Errorf("with a policy: %v", err)
	}

	path := filepath.Join(t.TempDir(), "calls.bin")
	must(t, os.WriteFile(path, file, 0o600))
	calls := slices.Collect(sdktest.AutomationRecording(t, path))
	if len(calls) != 4 || calls[2].Answer != nil || !strings.Contains(calls[2].Fault, "wrong on purpose") {
		t.Fatalf("sdktest loads %+v", calls)
	}
	subject, err := NewSubject(t.Context(), "counter", module, config(t))
	must(t, err)
	defer subject.Close(t.Context())
	server := httptest.NewServer(subject)
	defer server.Close()
	t.Setenv(HostVariable, server.URL)
	got := calls[3].Replay(t, sdk.Automation{Inputs: []string{abi.InputJobEnds}})
	got.Does(abi.Action{Kind: abi.ActionRun, Command: "log", Tag: "4", Stdin: "b"}).Does(calls[3].Answer.Actions...)
	if !reflect.DeepEqual(got.State, calls[3].State) || len(calls[3].Request.Data.Feeds()) != 1 {
		t.Errorf("under rowel plugin test it writes %q, recorded was %+v", got.State, calls[3])
	}
}

func TestActionDifferences(t *testing.T) {
	a, b := abi.Action{Kind: "a"}, abi.Action{Kind: "b"}
	then := abi.AutomationAnswer{Actions: []abi.Action{a, b}}
	for _, test := range []struct {
		now  abi.AutomationAnswer
		want []ActionDifference
	}{
		{then, nil},
		{abi.AutomationAnswer{Actions: []abi.Action{b, b}}, []ActionDifference{{Then: "a"}, {Now: "b"}}},
		{abi.AutomationAnswer{Actions: []abi.Action{b, a}}, []ActionDifference{{0, "a", "b"}, {0, "b", "a"}}},
		{abi.AutomationAnswer{Actions: then.Actions, WakeAt: 2000}, []ActionDifference{{Now: "timer in 1s"}}},
	} {
		if got := actionDifferences(1000, then, test.now); !slices.Equal(got, test.want) {
			t.Errorf("got %+v, want %+v", got, test.want)
		}
	}
}

// mirrorsEveryField checks the Rust SDK's codec, state and feeds with testdata/mirror.rs.
func mirrorsEveryField(t *testing.T, module []byte) {
	t.Helper()
	needOtherFields := map[string]abi.Action{
		"Set":     {Kind: abi.ActionUpdate, Job: 1, Reason: "r", Set: &abi.Amendment{Comment: new(`"ü`), Nice: new(uint32(0))}},
		"User":    {Kind: abi.ActionSubmit, Reason: "r", User: "ada", Set: &abi.Amendment{WorkDir: new("/"), Argv: &[]string{"true"}}},
		"Signal":  {Kind: abi.ActionSignal, Job: 1, Reason: "r", Signal: 10},
		"Scope":   {Kind: abi.ActionSignal, Job: 1, Reason: "r", Signal: 10, Scope: abi.ScopeAll},
		"Undrain": {Kind: abi.ActionPower, Nodes: []string{"n"}, Reason: "r", Power: abi.PoweringDown},
		"Split":   {Kind: abi.ActionRun, Command: "c", Retry: true},

		"Reservation": {Kind: abi.ActionEndReservation, Reason: "r"},
		"Cause":       {Kind: abi.ActionBlame, Job: 1, Nodes: []string{"n"}, Reason: "r"},
	}
	var want []abi.Action
	for i := range reflect.TypeFor[abi.Action]().NumField() {
		action := abi.Action{Kind: abi.ActionRun, Command: "c", Nodes: []string{"n"}}
		if own, found := needOtherFields[reflect.TypeFor[abi.Action]().Field(i).Name]; found {
			action = own
		}
		switch field := reflect.ValueOf(&action).Elem().Field(i); {
		case !field.IsZero():
		case field.CanInt():
			field.SetInt(-1 << 60)
		case field.CanUint():
			field.SetUint(1<<64 - 1)
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		default:
			field.SetString(`"ü`)
		}
		want = append(want, action)
	}
	feed, err := json.Marshal(want)
	must(t, err)
	p, err := config(t).Host.Load(t.Context(), "mirror", module, plugin.Limits{})
	must(t, err)
	defer p.Close(t.Context())
	data := new(abi.Data).PutFeed("actions", feed, 1)
	got, fault, err := p.React(t.Context(), &abi.AutomationRequest{Now: 5, Data: data})
	must(t, cmp.Or(err, fault))
	if !reflect.DeepEqual(got.Actions, want) || got.WakeAt != 9 || string(data.Get("request")) != `{"now":5}` {
		t.Errorf("got %+v and the state %q, want %+v", got, data.Changes(), want)
	}
}

func TestStreamHasTheInputsAndEventsThatAnAutomationCanGet(t *testing.T) {
	for _, grants := range [][]string{nil, {"action:hold_end"}} {
		manifest := abi.Manifest{Kind: abi.KindAutomation, Inputs: abi.AutomationInputs(), Grants: grants}
		ending, pending, tried := false, false, &trial{report: Report{Manifest: manifest}}
		for _, step := range streamSteps(4, 4) {
			r := tried.visible(step.request(nil))
			pending = pending || len(r.Pending) > 0 && r.Pending[0].Request != nil
			for _, e := range r.Events {
				ending = ending || e.Kind == abi.EventEnding
				if e.Job != nil && e.Job.Request == nil {
					t.Errorf("%s: job %d has no request", step.name, e.Job.ID)
				}
			}
		}
		if !pending || ending != (grants != nil) {
			t.Errorf("with the grants %q: pending jobs %t, held ends %t", grants, pending, ending)
		}
	}
	if text := actionText(abi.Action{Kind: abi.ActionUpdate, Set: &abi.Amendment{Nice: new(uint32(1))}}); text != `update set={"nice":1}` {
		t.Error(text)
	}
}
