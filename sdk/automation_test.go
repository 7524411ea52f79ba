package sdk

import (
	"bytes"
	stdjson "encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

func TestAutomationReadsEveryFieldThatTheHostWrites(t *testing.T) {
	var want abi.AutomationRequest
	fill(reflect.ValueOf(&want).Elem(), new(uint64))
	encode := func(v any) []byte {
		text, err := stdjson.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	withLater := func(text []byte) []byte {
		return bytes.ReplaceAll(text, []byte(`"at":`), []byte(`"later":[{"at":1}],"at":`))
	}
	for _, job := range []*abi.JobInfo{want.Events[0].Job, want.Events[1].Job, &want.Running[0], &want.Running[1], &want.Pending[0], &want.Pending[1]} {
		job.JSON = string(withLater(encode(job)))
	}
	request := withLater(encode(want))
	var got *abi.AutomationRequest
	Work(Automation{React: func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) { got = r }}, request)
	if diff := cmp.Diff(&want, got); diff != "" {
		t.Error(diff)
	}
}

func TestHostReadsEveryFieldThatAnAutomationWrites(t *testing.T) {
	var full abi.AutomationAnswer
	fill(reflect.ValueOf(&full).Elem(), new(uint64))
	answers := []abi.AutomationAnswer{{}, full}
	for i := range reflect.TypeFor[abi.Action]().NumField() { // each alone, so that swapped booleans show
		var action abi.Action
		fill(reflect.ValueOf(&action).Elem().Field(i), new(uint64))
		answers = append(answers, abi.AutomationAnswer{Actions: []abi.Action{action}})
	}
	for _, want := range answers {
		if diff := cmp.Diff(want, decodedAnswer(t, want), cmpopts.EquateEmpty()); diff != "" {
			t.Error(diff)
		}
	}
}

func TestAutomationCutsALongReasonAtACharacter(t *testing.T) {
	got := decodedAnswer(t, abi.AutomationAnswer{Actions: []abi.Action{{Reason: strings.Repeat("€", 400)}}})
	if reason := got.Actions[0].Reason; reason != strings.Repeat("€", abi.MaxSentence/3) {
		t.Errorf("got %q", reason)
	}
}

func decodedAnswer(t *testing.T, answer abi.AutomationAnswer) (got abi.AutomationAnswer) {
	t.Helper()
	text := Work(Automation{React: func(_ *abi.AutomationRequest, a *abi.AutomationAnswer) { *a = answer }}, []byte("{}"))
	decoder := stdjson.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&got); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return got
}

// FuzzAutomationRequest reads any text, and compares the SDK with encoding/json on what the host would write for it.
func FuzzAutomationRequest(f *testing.F) {
	for _, flag := range []string{`"timer"`, `"behind"`, `"more"`} {
		f.Add([]byte(`{` + flag + `:true,"nodes":[{"down":true},{"wanted":true},{"reboot_pending":true}]}`))
	}
	f.Add([]byte(`{"events":[{"job":{"id":18446744073709551615,"name":"<\u2028>","values":{"a":1e-7,"b":-1e300}}}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		readAutomationRequest(json.NewDecoder(text), new(abi.AutomationRequest))
		var want abi.AutomationRequest
		if stdjson.Unmarshal(text, &want) != nil {
			return
		}
		text, err := stdjson.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		got := decode(text, readAutomationRequest)
		if diff := cmp.Diff(&want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(abi.JobInfo{}, "JSON")); diff != "" {
			t.Error(diff)
		}
	})
}
