package plugin

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk/abi"
)

// automationModule always gives one answer. more are fields of its manifest.
func automationModule(answer, more string) []byte {
	module := cold(abi.KindAutomation, "", answer, more)
	module.pages = 32
	return module.set(abi.ExportAlloc, constI32(31<<16)).bytes()
}

func TestReactReturnsActionsWithPrintableReasons(t *testing.T) {
	stdin := strings.Repeat("x", abi.MaxAnswerBytes-200)
	p := load(t, automationModule(`{"wake_at":5,"actions":[{"kind":"cancel","job":7,"reason":"red\u001b[31m"},`+
		`{"kind":"allow"},{"kind":"run","command":"c","stdin":"`+stdin+`"}]}`, ""), Limits{})
	got, fault, err := p.React(t.Context(), &abi.AutomationRequest{})
	want := abi.AutomationAnswer{WakeAt: 5, Actions: []abi.Action{
		{Kind: "cancel", Job: 7, Reason: "red [31m"}, {Kind: "allow"}, {Kind: "run", Command: "c", Stdin: stdin},
	}}
	if fault != nil || err != nil || !cmp.Equal(want, got) {
		t.Errorf("got %.60v, %v, %v", got, fault, err)
	}
}

func TestMalformedActionFailsTheWholeCall(t *testing.T) {
	const good = `{"kind":"run","command":"c"}`
	long := func(n int) string { return `"` + strings.Repeat("x", n) + `"` }
	for action, want := range map[string]string{
		`{"kind":"delete","reason":"r"}`:                                "action 2 (delete): unknown kind",
		`{"kind":"cancel","job":1}`:                                     "a reason is required",
		`{"kind":"hold","reason":"r"}`:                                  "it names no job",
		`{"kind":"reboot","reason":"r"}`:                                "it names no nodes",
		`{"kind":"run","command":"c","on_node":true}`:                   "it names no nodes",
		`{"kind":"run"}`:                                                "it names no command",
		`{"kind":"drain","nodes":["n"],"reason":"r","command":"c"}`:     "only run and power take a command",
		`{"kind":"run","command":"c","argv":[]}`:                        `unknown field "argv"`,
		`{"kind":"cancel","job":-1}`:                                    "invalid JSON",
		`{"kind":"allow","tag":` + long(abi.MaxTagBytes+1) + `}`:        "and a tag 128",
		`{"kind":"allow","reason":` + long(abi.MaxSentence+1) + `}`:     "a reason has at most 1024 bytes",
		`{"kind":"allow","stdin":` + long(abi.MaxAnswerBytes*3/2) + `}`: "guest fault output",
		strings.Repeat(good+",", abi.MaxActions-1) + good:               "too many actions: 1025",
	} {
		p := load(t, automationModule(`{"wake_at":1,"actions":[`+good+`,`+action+`]}`, ""), Limits{Strikes: 1})
		got, fault, err := p.React(t.Context(), &abi.AutomationRequest{})
		if err != nil || fault == nil || !strings.Contains(fault.Error(), want) || got.Actions != nil || got.WakeAt != 0 {
			t.Errorf("%.80s: got %.60v, %v, %v; want %q", action, got, fault, err, want)
		}
		var open *Fault
		if _, fault, _ := p.React(t.Context(), &abi.AutomationRequest{}); !errors.As(fault, &open) || open.Kind != FaultOpen {
			t.Errorf("%.80s: the fault does not count: %v", action, fault)
		}
	}
}

func TestReactRefusesAnotherKind(t *testing.T) {
	_, fault, err := load(t, minimal().bytes(), Limits{}).React(t.Context(), &abi.AutomationRequest{})
	if fault != nil || err == nil || !strings.Contains(err.Error(), "wrong kind") {
		t.Errorf("got %v, %v", fault, err)
	}
}

func TestManifestOfAnAutomation(t *testing.T) {
	for fields, want := range map[string]string{
		`"automation","grants":["action:allow","command:a","node-command:b"],"inputs":["state","feed:x","health"]`: "",

		`"automation","grants":["action:run"]`:                    "names none of the actions",
		`"automation","grants":["command:../sh"]`:                 "not the name of a command block",
		`"automation","grants":["node-command:"]`:                 "not the name of a command block",
		`"automation","grants":["read:/proc"]`:                    "none of action:KIND",
		`"automation","inputs":["labels"]`:                        `unknown input "labels"`,
		`"automation","on_failure":"keep"`:                        "invalid on_failure",
		`"check","on_failure":"keep","grants":["action:drain"]`:   `the grant "action:drain"`,
		`"check","on_failure":"keep","grants":["node-command:a"]`: `the grant "node-command:a"`,
	} {
		_, err := parseManifest([]byte(`{"abi":1,"name":"a","version":"1.0.0","kind":` + fields + `}`))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

func TestAutomationNeedsItsGrantsAndTakesMore(t *testing.T) {
	p := load(t, automationModule(`{}`, `,"grants":["action:drain"]`), Limits{})
	if _, fault, _ := p.React(t.Context(), &abi.AutomationRequest{}); fault == nil {
		t.Error("it was called without its grant")
	}
	for grants, want := range map[string]string{
		"action:drain command:mail": "",
		"action:resume":             `requests the grant "action:drain"`,
		"action:drain read:/etc":    `given the grant "read:/etc"`,
	} {
		err := p.Configure(t.Context(), Settings{Grants: strings.Fields(grants)})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", grants, err, want)
		}
	}
	if _, fault, err := p.React(t.Context(), &abi.AutomationRequest{}); fault != nil || err != nil {
		t.Errorf("with its grant: %v, %v", fault, err)
	}
}
