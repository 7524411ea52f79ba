package sdktest

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// Runner calls an automation as the leader does: with the inputs that it declares, and with the state that its earlier
// calls have left. A malformed answer fails the test. So does an action without its grant, or one that the cluster would
// refuse for a job or node as the test has described it. Actions do not change the fields below: the test sets them.
type Runner struct {
	Now    int64     // the clock, in Unix milliseconds
	WakeAt int64     // when the timer is due; 0: it is not set
	Data   *abi.Data // state and feeds

	Nodes      []abi.NodeInfo // for timer calls
	Running    []abi.JobInfo  // for timer calls
	Pending    []abi.JobInfo  // for timer calls
	Allowances []abi.Allowance

	// AllowRefusals puts the actions that the cluster would refuse in Reaction.Refused, and lets the test continue.
	AllowRefusals bool

	refusals   plancheck.Refusals
	t          testing.TB
	automation sdk.Automation
	config     string
	grants     []string
}

// Automate returns a Runner with an empty state at the time [Now]. The configuration is JSON, or "" for none. The
// automation has the grants of its manifest, and extraGrants as if an operator had added them.
func Automate(t testing.TB, automation sdk.Automation, config string, extraGrants ...string) *Runner {
	if automation.Configure != nil {
		config = cmp.Or(config, "{}") // another test may have configured it
	}
	return &Runner{
		Now: Now, Data: new(abi.Data),
		t: t, automation: automation, config: config, grants: slices.Concat(automation.Grants, extraGrants),
	}
}

// Send makes one call with events. An event without a time happens now.
func (r *Runner) Send(events ...abi.Event) *Reaction {
	r.t.Helper()
	return r.Call(abi.AutomationRequest{Events: events})
}

// Timer makes a timer call now, as the leader does when it has loaded the automation.
func (r *Runner) Timer() *Reaction {
	r.t.Helper()
	return r.Call(abi.AutomationRequest{Timer: true})
}

// Advance moves the clock, and makes one timer call if WakeAt has come. Otherwise the reaction is empty.
func (r *Runner) Advance(d time.Duration) *Reaction {
	r.t.Helper()
	if r.Now += d.Milliseconds(); r.WakeAt == 0 || r.WakeAt > r.Now {
		return &Reaction{t: r.t}
	}
	return r.Timer()
}

// Call makes one call. The runner supplies the state and the feeds, and the time, nodes, jobs and allowances
// that the request omits. If the automation declares none of the events and no timer is due, it is not called.
func (r *Runner) Call(request abi.AutomationRequest) *Reaction {
	r.t.Helper()
	r.Now = cmp.Or(request.Now, r.Now)
	request.Now, request.Timer = r.Now, request.Timer || r.WakeAt != 0 && r.WakeAt <= r.Now
	request.Nodes, request.Running = orElse(request.Nodes, r.Nodes), orElse(request.Running, r.Running)
	request.Allowances, request.Pending = orElse(request.Allowances, r.Allowances), orElse(request.Pending, r.Pending)
	declared := synthetic.Granted(synthetic.Declared(request, r.automation.Inputs), r.grants)
	if len(declared.Events) > abi.MaxEvents {
		r.t.Fatalf("too many events for one call: %d, the limit is %d", len(declared.Events), abi.MaxEvents)
	}
	if len(declared.Events)+len(declared.Budgets) == 0 && !declared.Timer {
		for _, e := range request.Events {
			r.t.Logf("not called: the event %s requires %q", e.Kind, cmp.Or(synthetic.EventInput(e.Kind), "action:hold_end"))
		}
		return &Reaction{t: r.t}
	}
	for i := range declared.Events {
		declared.Events[i].At = cmp.Or(declared.Events[i].At, r.Now)
	}
	reaction := r.react(declared)
	reaction.Refused = r.refusals.For(r.automation.Name, &request)(reaction.Actions)
	if len(reaction.Refused) > 0 && !r.AllowRefusals {
		r.t.Errorf("the cluster would refuse an action: %s", reaction.Refused[0].Reason)
	}
	timer := abi.AutomationAnswer{WakeAt: reaction.WakeAt}
	if !declared.Timer && r.WakeAt != 0 {
		timer.Wake(r.WakeAt)
	}
	r.WakeAt = timer.WakeAt
	return reaction
}

func orElse[T any](list, otherwise []T) []T {
	if list == nil {
		return otherwise
	}
	return list
}

func (r *Runner) react(request *abi.AutomationRequest) *Reaction {
	r.t.Helper()
	text, err := json.Marshal(request)
	if err != nil {
		r.t.Fatal(err)
	}
	said, changes := answer(r.t, r.automation, r.config, text, r.Data)
	if len(said) > abi.MaxAnswerBytes {
		r.t.Fatalf("answer too large: %d bytes, the limit is %d", len(said), abi.MaxAnswerBytes)
	}
	reaction := &Reaction{State: changes, t: r.t}
	if err := json.Unmarshal(said, &reaction.AutomationAnswer); err != nil {
		r.t.Fatalf("the answer is not JSON: %v", err)
	}
	if err := plancheck.Actions(reaction.Actions); err != nil {
		r.t.Fatalf("the controller would reject this answer: %v", err)
	}
	if err := plancheck.Granted(reaction.Actions, r.grants); err != nil {
		r.t.Fatalf("%v: add it to the automation's Grants, or pass it to Automate", err)
	}
	r.Data.Commit(changes)
	return reaction
}

// withAutomationData returns an automation whose requests have data.
func withAutomationData(a sdk.Automation, data *abi.Data) sdk.Automation {
	react := a.React
	a.React = func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		r.Data = data
		react(r, answer)
	}
	return a
}

// Reaction is the result of one call of an automation.
type Reaction struct {
	abi.AutomationAnswer
	State []abi.Entry // the call's writes

	// Refused has the events that the automation would get for refused actions; see Runner.AllowRefusals.
	Refused []abi.Event

	t testing.TB
}

// Does asserts that the automation proposes exactly these actions, in this order. A wanted Reason need only be a part
// of the actual one.
func (r *Reaction) Does(want ...abi.Action) *Reaction {
	r.t.Helper()
	matches := func(got, want abi.Action) bool {
		if strings.Contains(got.Reason, want.Reason) {
			got.Reason = want.Reason
		}
		return reflect.DeepEqual(got, want)
	}
	if !slices.EqualFunc(r.Actions, want, matches) {
		got, _ := json.Marshal(append([]abi.Action{}, r.Actions...)) // actions always encode
		wanted, _ := json.Marshal(append([]abi.Action{}, want...))
		r.t.Errorf("the actions are %s, expected %s", got, wanted)
	}
	return r
}

// DoesNothing asserts that the automation proposes no action.
func (r *Reaction) DoesNothing() *Reaction {
	r.t.Helper()
	return r.Does()
}
