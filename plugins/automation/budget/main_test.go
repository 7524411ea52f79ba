package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestAccountGetsItsBudget(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"accounts": {"physics": {"gpu_hours": 2}}}`)
	run.Timer().Does(abi.Action{Kind: abi.ActionAllow, Account: "physics", Resource: abi.ResourceGPU, Seconds: 7200})
}

var lab = abi.Holder{Name: "account:lab", Parent: "account:", HalfLife: 3600, Budgeted: true}

func allow(seconds int64) abi.Action {
	return abi.Action{Kind: abi.ActionAllow, Holder: lab.Name, Resource: "cpu", Seconds: seconds}
}

// call tells the automation of events, and of a budget of 100 minutes with so many seconds left.
func call(run *sdktest.Runner, left int64, events ...abi.Event) *sdktest.Reaction {
	return run.Call(abi.AutomationRequest{Events: events, Budgets: []abi.Budget{{Holder: lab, Resource: "cpu", Seconds: 6000, Left: left}}})
}

func startingValue(seconds map[string]float64) abi.Event {
	return abi.Event{Kind: abi.EventUsageReset, Reset: &abi.UsageReset{Holders: []abi.Holder{lab}, Seconds: seconds}}
}

func TestBudgetOfTheSpecificationIsRefundedAndRenewed(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"decay": false}`)
	run.Call(abi.AutomationRequest{Budgets: []abi.Budget{{Holder: lab, Resource: "cpu", Seconds: 6000, Left: 6000, New: true}}}).Does(allow(0))
	charge := &abi.Charge{Holders: []abi.Holder{lab}, Resources: map[string]float64{"cpu": 4}}
	ended := abi.Event{Kind: abi.EventEnded, Job: &abi.JobInfo{ID: 1, End: run.Now, RunSeconds: 40, Charge: charge}}
	call(run, 1200, ended).Does(allow(4800 - 120)) // only whole minutes count
	call(run, 5880, startingValue(nil)).Does(allow(120))
}

func TestUsageDecaysByDefault(t *testing.T) {
	run := sdktest.Automate(t, automation, "")
	call(run, 6000, startingValue(map[string]float64{"cpu": 6000})).Does(allow(-6000))
	run.Now += 3600_000
	call(run, 0).Does(allow(3000))
}

func TestUsageOfTheFirstVersionIsKeptUntilItIsReset(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"period": "never", "accounts": {"lab": {"cpu_hours": 1}}}`)
	run.Data.Set("used/lab/cpu", []byte("600"))
	run.Allowances = []abi.Allowance{{Account: "lab", Resource: "cpu", Left: 3000}}
	run.Timer().DoesNothing()
	call(run, 6000).Does(allow(-600)) // the budget has moved to the specification
	run.Send(startingValue(nil)).Does(abi.Action{Kind: abi.ActionAllow, Account: "lab", Resource: "cpu", Seconds: 600})
}
