package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

const budgeted = `"qos":[{"name":"free"},{"name":"normal","limits":{"budget_minutes":"cpu=1"}},{"name":"physics","limits":{"budget_minutes":"cpu=2"}}],
	"accounts":[{"name":"science"},{"name":"physics","parent":"science","limits":{"budget_minutes":"cpu=3"}}],
	"users":[{"name":"ann","accounts":[{"account":"physics","limits":{"budget_minutes":"cpu=4"}},{"account":"science"}]},
		{"name":"bob","accounts":[{"account":"physics","limits":{"budget_minutes":"cpu=5"}}]}]`

func TestBudgetOfEachHolder(t *testing.T) {
	rules := ruled(t, budgeted)
	for holder, want := range map[string]core.Budget{
		core.QOSHolder + "normal": "cpu=1", core.QOSHolder + "gone": "", core.AccountHolder + "physics": "cpu=3", "physics": "",
		core.HolderOf("physics", "ann", ""): "cpu=4", core.HolderOf("physics", "ann", "cpu"): "",
	} {
		expect(t, holder, rules.Holder(holder).Minutes, want)
	}
	var all []core.Budget
	for h := range rules.Budgeted() {
		all = append(all, h.Minutes)
	}
	expect(t, "only holders with a budget", fmt.Sprint(all), "[cpu=1 cpu=2 cpu=3 cpu=4 cpu=5]")
	count, account := CountOf(core.HolderOf("physics", "ann", "cpu"))
	expect(t, "a member's count", fmt.Sprint(count.Scope, " ", count.Name, " ", count.User, " ", account), "member physics:cpu ann physics")
	expect(t, "a job whose partition is gone", len(rules.BudgetsOf(asking(t, `"partition":"gone"`))), 3)
	expect(t, "its class", rules.Class(Key{"gone", "physics", "normal", "ann"}).Limited(ask()), false)
}

func TestPathOfAnAccount(t *testing.T) {
	rules := ruled(t, `"accounts":[{"name":"a"},{"name":"b","parent":"a"},{"name":"c","parent":"b"}]`)
	for name, want := range map[string]string{"": "", "gone": "gone", "a": "a", "c": "c b a"} {
		path := slices.Collect(rules.AccountPath(name))
		expect(t, name, fmt.Sprint(len(path), strings.Join(path, " ")), fmt.Sprint(len(strings.Fields(want)), want))
	}
	for _, last := range []string{"c", "b"} {
		for name := range rules.AccountPath("c") {
			if name == last {
				break // the iterator must stop
			}
		}
	}
	for name, want := range map[string]bool{"cpu": true, "gpu": true, "billing": true, "mem": false} {
		expect(t, "an allowance of "+name, IsAllowanceResource(name), want)
	}
}

func TestBudgetsThatBoundOneJob(t *testing.T) {
	const denies, waits = `"deny_on_limit":true,`, `"deny_on_limit":false,`
	budget := func(minutes string) string { return `"limits":{"budget_minutes":"` + minutes + `"}` }
	for spec, want := range map[string]core.Reason{
		normal(denies + budget("cpu=59")):  "QOSGrpCPUMinutesLimit",
		normal(denies + budget("cpu=60")):  "",
		normal(waits + budget("cpu=59")):   "",
		normal(denies + budget("wall=59")): "QOSGrpWallLimit",
		normal(budget("wall=59")):          "QOSGrpWallLimit",

		normal(denies+`"priority":1`) + `,"accounts":[{"name":"physics",` + budget("cpu=59") + `}]`: "AssocGrpCPUMinutesLimit",
	} {
		expect(t, spec, classOf(t, spec).Standing(ask(), 1).Reason, want)
	}
	expect(t, "a huge budget is no time limit", classOf(t, normal(denies+budget("wall=4000000000"))).shortestWall(), 0)
}

func TestWhatAStartDrawsFromAnAllowance(t *testing.T) {
	rules, size := ruled(t, normal(`"usage_factor_percent":200`)), &Demand{CPUs: 1}
	holder := core.QOSHolder + "normal"
	expect(t, "a budget counts the usage factor", rules.Draws(ask(), size, &core.Allowance{Holder: holder, Resource: "cpu"}), 7200)
	expect(t, "a plugin's allowance does not", rules.Draws(ask(), size, &core.Allowance{Resource: "cpu"}), 3600)
	expect(t, "no time limit", rules.Draws(ask(endlessly), size, &core.Allowance{Holder: holder, Resource: "cpu"}), 0)
	for left, want := range map[int64]core.Code{3600: "budget_not_counted", 3599: "budget_spent"} {
		_, v := rules.Affords(ask(), size, []*core.Allowance{{Holder: holder, Resource: "cpu", Budget: left}})
		expect(t, "a budget without a slot", codeOf(v), want)
	}
	_, v := rules.Affords(ask(exclusive), &Demand{Gres: "gpu:1"}, []*core.Allowance{{Holder: holder, Resource: "gres/gpu", Slot: "s"}})
	expect(t, "GPUs that come with a node", codeOf(v), "budget_spent")
	for keys, want := range map[string]uint64{`"priority":1`: 1000, `"free":true`: 0, `"usage_factor_percent":50`: 500} {
		expect(t, keys, ruled(t, normal(keys)).Rate(ask(), size), want)
	}
}

func TestUsageDecaysUnlessTheHalfLifeIsTheLongest(t *testing.T) {
	bill := Bill{Cost: 1000, Rate: 1, At: noon}
	forever := withHalfLife(t, core.MaxTimeLimit)
	expect(t, "no decay", forever.BillAtSecond(bill, noon.AddDate(0, 0, 100)).Cost, 1000+100*86400)
	expect(t, "an earlier time", forever.BillAtSecond(bill, noon.Add(-time.Hour)), bill)
	expect(t, "the same time", withHalfLife(t, time.Hour).BillAtSecond(bill, noon), bill)
	bill.Rate = 0
	expect(t, "decay", withHalfLife(t, time.Hour).BillAtSecond(bill, noon.Add(time.Hour)).Cost < 501, true)
}
