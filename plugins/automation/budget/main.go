// Budget is an automation that enforces the budgets of the specification, which are Slurm's GrpTRESMins and GrpWall, and
// the CPU, GPU and billing hours that its own configuration gives to accounts.
// A job reserves its size times its time limit when it starts, and gets back what it has not used when it ends.
package main

import (
	_ "embed"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/ledger"
)

//go:embed schema.json
var schema string

// budget is an entry of the configuration: what an account and its sub-accounts may use of one resource in a period.
type budget struct {
	account, resource string
	seconds           int64
}

// key is where the state has the resource-seconds that finished jobs have used in this period.
func (b budget) key() string { return "used/" + b.account + "/" + b.resource }

// holder and tres name the budget in the ledger.
func (b budget) holder() string { return "account:" + b.account }

func (b budget) tres() string {
	if b.resource == abi.ResourceGPU {
		return "gres/gpu"
	}
	return b.resource
}

var settings struct {
	period    string
	decays    bool
	budgets   []budget
	byAccount map[string][]budget
}

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "budget", Version: "0.3.2", ConfigSchema: schema,
		Description: "Limits the time that accounts, users and QOS spend on each resource.",
	},
	Inputs: []string{abi.InputJobEnds, abi.InputAllowances, abi.InputBudgets, abi.InputState}, Grants: []string{"action:allow"},
	Configure: configure, React: react,
}

func init() { sdk.Register(automation) }

func main() {}

func configure(v json.Value) error {
	settings.period, settings.decays = v.Get("period").Text("never"), v.Get("decay").Bool(true)
	if v.Get("accounts").Exists() {
		settings.period, settings.decays = v.Get("period").Text("month"), v.Get("decay").Bool(false)
	}
	settings.budgets, settings.byAccount = nil, map[string][]budget{}
	for account, hours := range v.Get("accounts").Fields() {
		for _, resource := range []string{abi.ResourceCPU, abi.ResourceGPU, abi.ResourceBilling} {
			if amount := hours.Get(resource + "_hours"); amount.Exists() {
				b := budget{account, resource, int64(amount.Float(0)*3600 + 0.5)}
				settings.budgets, settings.byAccount[account] = append(settings.budgets, b), append(settings.byAccount[account], b)
			}
		}
	}
	return nil
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	noteDecay(r.Data)
	spent := ledger.Open(r.Data)
	for _, e := range r.Events {
		start := begin(r.Data, spent, e.At)
		switch {
		case e.Kind == abi.EventEnded || e.Kind == abi.EventRequeued:
			settle(r.Data, e.Job, start)
			if e.Job.Charge != nil {
				spent.Charge(e.Job.Charge, e.Job.RunSeconds, e.Job.End)
			}
		case e.Kind == abi.EventUsageReset:
			reset(r.Data, spent, e.Reset, e.At)
		}
	}
	if r.More { // the allowances reflect ends that are not settled yet
		spent.Save()
		answer.Wake(r.Now)
		return
	}
	begin(r.Data, spent, r.Now)
	for i := 0; r.Timer && i < len(settings.budgets); i++ { // the ledger lacks what an earlier version has counted
		b := settings.budgets[i]
		spent.Raise(b.holder(), b.tres(), float64(number(r.Data, b.key())), r.Now)
	}
	fund(r, spent, answer)
	spent.Save()
	adjust(r, answer)
	_, end := periodOf(r.Now)
	answer.Wake(min(end, r.Now+60_000)) // usage decays, and an operator may have changed a time limit or cleared the state
}

// begin forgets the usage if a new period has begun by a time, and returns the start of the current one.
func begin(data *abi.Data, spent *ledger.Ledger, at int64) int64 {
	start, _ := periodOf(at)
	if start > number(data, ledger.PeriodKey) {
		for _, key := range data.Keys("used/") {
			data.Delete(key)
		}
		spent.Begin(start)
	}
	return start
}

// reset changes the ledger, and the usage of the configuration's budgets by as much.
func reset(data *abi.Data, spent *ledger.Ledger, change *abi.UsageReset, at int64) {
	before := make([]float64, len(settings.budgets))
	for i, b := range settings.budgets {
		spent.Raise(b.holder(), b.tres(), float64(number(data, b.key())), at)
		before[i] = spent.Spent(b.holder(), at)[b.tres()]
	}
	spent.Reset(change, at)
	for i, b := range settings.budgets {
		if after := spent.Spent(b.holder(), at)[b.tres()]; after != before[i] {
			data.Set(b.key(), strconv.AppendInt(nil, int64(after+0.5), 10))
		}
	}
}

// settle charges a job's accounts for the part of its run time that lies in the period.
func settle(data *abi.Data, job *abi.JobInfo, start int64) {
	seconds := min(int64(job.RunSeconds), max(job.End-start, 0)/1000)
	for _, account := range append([]string{job.Account}, job.Parents...) {
		for _, b := range settings.byAccount[account] {
			thousandths := 1000 * job.CPUs
			switch b.resource {
			case abi.ResourceGPU:
				thousandths = 1000*job.GPUs + job.SharedMilliGPUs
			case abi.ResourceBilling:
				thousandths = 1000 * job.Billing
			}
			data.Set(b.key(), strconv.AppendInt(nil, number(data, b.key())+(int64(thousandths)*seconds+999)/1000, 10))
		}
	}
}

// adjust makes each allowance the budget, less what is used and what is reserved.
func adjust(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	do := func(action abi.Action) {
		if action.Kind = abi.ActionAllow; len(answer.Actions) < abi.MaxActions {
			answer.Do(action)
		} else {
			answer.Wake(r.Now)
		}
	}
	exists := map[string]bool{}
	for _, a := range r.Allowances {
		own := settings.byAccount[a.Account]
		at := slices.IndexFunc(own, func(b budget) bool { return b.resource == a.Resource })
		if at < 0 {
			do(abi.Action{Account: a.Account, Resource: a.Resource, Remove: true})
			continue
		}
		exists[own[at].key()] = true
		if change := own[at].seconds - number(r.Data, own[at].key()) - a.Reserved - a.Left; change != 0 {
			do(abi.Action{Account: a.Account, Resource: a.Resource, Seconds: change})
		}
	}
	for _, b := range settings.budgets {
		if r.Timer && !exists[b.key()] { // not on the event of a refusal, which would repeat at once
			do(abi.Action{Account: b.account, Resource: b.resource, Seconds: b.seconds - number(r.Data, b.key())})
			if r.Now-number(r.Data, "created") > 3600_000 { // the next call sees what running jobs have reserved
				r.Data.Set("created", strconv.AppendInt(nil, r.Now, 10))
				answer.Wake(r.Now)
			}
		}
	}
}

// periodOf returns the bounds of the period that holds a time, in UTC.
func periodOf(at int64) (start, end int64) {
	t := time.UnixMilli(at).UTC()
	year, month, day := t.Date()
	months, days := 0, 0
	switch settings.period {
	case "day":
		days = 1
	case "week":
		day, days = day-(int(t.Weekday())+6)%7, 7
	case "month":
		day, months = 1, 1
	case "quarter":
		month, day, months = month-(month-1)%3, 1, 3
	case "year":
		month, day, months = 1, 1, 12
	default:
		return 0, abi.Never
	}
	first := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	return first.UnixMilli(), first.AddDate(0, months, days).UnixMilli()
}

func number(data *abi.Data, key string) int64 {
	n, _ := strconv.ParseInt(string(data.Get(key)), 10, 64)
	return n
}
