package sdktest

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestRunnerCarriesStateAndKeepsTheEarliestTimer(t *testing.T) {
	r := Automate(t, sdk.Automation{
		Inputs: []string{abi.InputHealth, abi.InputState, "feed:why"}, Grants: []string{"action:reboot"},
		React: func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
			for _, e := range r.Events {
				r.Data.Set(e.Node.Name, []byte{1})
				answer.Wake(e.At + time.Minute.Milliseconds())
			}
			if r.Timer {
				answer.Do(abi.Action{Kind: abi.ActionReboot, Nodes: r.Data.Keys(""), Reason: string(r.Data.ReadFeed("why"))})
			}
		},
	}, "")
	r.Data.PutFeed("why", []byte("it is unhealthy"), Now)
	for _, node := range []string{"n2", "n1"} {
		r.Send(abi.Event{Kind: abi.EventUnhealthy, Node: &abi.NodeInfo{Name: node}}).DoesNothing()
		r.Advance(29 * time.Second).DoesNothing()
	}
	r.Advance(2 * time.Second).Does(abi.Action{Kind: abi.ActionReboot, Nodes: []string{"n1", "n2"}, Reason: "unhealthy"})
	r.Advance(time.Hour).DoesNothing()
}

func TestRunnerSendsOnlyDeclaredInputs(t *testing.T) {
	events := []abi.Event{
		{Kind: abi.EventStarted},
		{Kind: abi.EventEnded},
		{Kind: abi.EventWanted},
		{Kind: abi.EventHealthy},
		{Kind: abi.EventResult},
	}
	for input, want := range map[string]string{
		abi.InputJobStarts:  "started result 0 0 0; 0 0 0; ",
		abi.InputJobEnds:    "ended result 0 0 0; 0 0 0; ended 0 0 0; ",
		abi.InputNodeEvents: "wanted result 0 0 0; 0 0 0; ",
		abi.InputHealth:     "healthy result 0 0 0; 0 0 0; ",
		abi.InputNodes:      "result 0 0 0; 1 0 0; ",
		abi.InputMeasured:   "result 0 0 0; 0 1 0; ",
		abi.InputAllowances: "result 0 0 1; 0 0 1; ",
	} {
		got := ""
		r := Automate(t, sdk.Automation{Inputs: []string{input}, React: func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) {
			for _, e := range r.Events {
				got += e.Kind + " "
			}
			got += fmt.Sprintf("%d %d %d; ", len(r.Nodes), len(r.Running), len(r.Allowances))
		}}, "")
		r.Nodes, r.Running, r.Allowances = make([]abi.NodeInfo, 1), make([]abi.JobInfo, 1), make([]abi.Allowance, 1)
		r.Send(events...)
		r.Call(abi.AutomationRequest{Behind: true})
		r.Send(events[1])
		if got != want {
			t.Errorf("with %s: got %q, want %q", input, got, want)
		}
	}
}

// failureRecorder keeps a test's first failure, and ends its goroutine.
type failureRecorder struct {
	testing.TB
	failure chan string
}

func (f failureRecorder) Errorf(format string, args ...any) { f.Fatalf(format, args...) }

func (f failureRecorder) Fatalf(format string, args ...any) {
	f.failure <- fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestRunnerFailsWhereTheHostWould(t *testing.T) {
	do := func(actions ...abi.Action) func(*abi.AutomationRequest, *abi.AutomationAnswer) {
		return func(_ *abi.AutomationRequest, answer *abi.AutomationAnswer) { answer.Actions = actions }
	}
	run, nodes := abi.Action{Kind: abi.ActionRun, Command: "mail"}, []string{"n1"}
	for want, react := range map[string]func(*abi.AutomationRequest, *abi.AutomationAnswer){
		"a reason is required":      do(abi.Action{Kind: abi.ActionCancel, Job: 1}),
		"too many actions":          do(slices.Repeat([]abi.Action{run}, abi.MaxActions+1)...),
		"answer too large":          do(abi.Action{Kind: abi.ActionRun, Stdin: strings.Repeat("x", abi.MaxAnswerBytes)}),
		`grant "action:hold"`:       do(abi.Action{Kind: abi.ActionHold, Job: 1, Reason: "r"}),
		`grant "node-command:mail"`: do(abi.Action{Kind: abi.ActionRun, Command: "mail", OnNode: true, Nodes: nodes}),
		`grant "command:off"`:       do(abi.Action{Kind: abi.ActionPower, Command: "off", Nodes: nodes, Reason: "r"}),
		`undeclared input "state"`:  func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) { r.Data.Get("k") },

		`the actions are [{"kind":"run","command":"mail"}], expected []`: do(run),
	} {
		f := failureRecorder{t, make(chan string, 2)}
		go func() {
			defer func() { f.failure <- fmt.Sprint(recover()) }()
			Automate(f, sdk.Automation{Grants: []string{"action:power"}, React: react}, "", "command:mail").Timer().DoesNothing()
		}()
		if got := <-f.failure; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// FuzzAutomationRecording reads arbitrary messages from an uncompressed Zstandard block.
func FuzzAutomationRecording(f *testing.F) {
	seed := []byte("\x02\x08\x02\x13\x7a\x11\xd2\x05\x09{\"now\":7}\xda\x05\x02{}")
	f.Add(seed)
	f.Fuzz(func(t *testing.T, messages []byte) {
		frame := binary.LittleEndian.AppendUint32([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, 0x68}, uint32(len(messages))<<3|1)[:9]
		now := int64(0)
		err := readAutomationRecording(append(frame, messages...), func(c *RecordedCall) bool {
			now = c.Request.Now
			return true
		})
		if slices.Equal(messages, seed) && (err != nil || now != 7) {
			t.Errorf("the seed has the time %d: %v", now, err)
		}
	})
}
