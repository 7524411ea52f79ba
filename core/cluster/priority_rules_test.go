package cluster

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// flatSite gives every job one priority.
type flatSite uint32

func (s flatSite) Priority(*core.Job, string) (uint32, float64, bool) { return uint32(s), 1, true }

func prioritiesOf(t *testing.T, members string) *Priorities {
	return ruled(t, members).Priorities(noon.Add(time.Hour), slices.Values(nodesOf("", 1, 1, 1, 1)), maps.All(map[Payer]Bill{}))
}

func TestPriorityAndWeightAgree(t *testing.T) {
	const aging = `"priority":{"age":100,"max_age":"2h"}`
	set := pendingJob(1, ask())
	set.Priority = 7
	for rule, c := range map[string]struct {
		priorities *Priorities
		job        *core.Job
		want       uint32
		follows    bool
	}{
		"no factors":             {prioritiesOf(t, ""), pendingJob(1, ask()), core.BasePriority, false},
		"age":                    {prioritiesOf(t, aging), pendingJob(1, ask()), core.BasePriority + 50, true},
		"an operator's priority": {prioritiesOf(t, aging), set, 7, false},
		"size":                   {prioritiesOf(t, `"priority":{"job_size":100}`), pendingJob(1, ask()), core.BasePriority + 25, true},
		"small jobs first":       {prioritiesOf(t, `"priority":{"job_size":100,"favor_small":true}`), pendingJob(1, ask()), core.BasePriority + 75, true},
		"a site's rule":          {prioritiesOf(t, "").With(flatSite(9)), pendingJob(1, ask()), 9, false},
	} {
		p := c.priorities
		expect(t, rule, p.Of(c.job), c.want)
		expect(t, rule+", by its factors", p.Factors(c.job).Priority(), c.want)
		expect(t, rule+", by its weight", p.At(p.Weigh(c.job), p.OfClass(c.job.Spec)), c.want)
		expect(t, rule+": it follows the factors", p.Follows(c.job), c.follows)
		expect(t, rule+": it ages", p.AgesAt(p.Weigh(c.job)) != math.MaxInt64, rule == "age")
	}
	p := prioritiesOf(t, normal(`"priority":1`)+`,"priority":{"qos":100}`)
	expect(t, "an operator's priority has no factors", p.At(p.Weigh(set), p.OfClass(set.Spec)), 7)
	expect(t, "a rule does not score running jobs", p.With(flatSite(9)).Factors(runningJob(1, ask(), 1)).Site, 0)
	waiting := pendingJob(1, ask())
	waiting.Awaits = &core.Awaits{List: []core.Awaited{{}}}
	expect(t, "a job has not waited while it depends on another", p.Waited(waiting), 0)
	stopped := pendingJob(1, ask())
	stopped.SetPause(core.Pause{NotAccruing: true})
	expect(t, "a job ages again once the limit is gone", p.Waited(stopped), time.Hour)
}

func TestFairTreeOfMembershipsAndStrayBills(t *testing.T) {
	rules := ruled(t, `"accounts":[{"name":"a"},{"name":"b","parent":"a"},{"name":"z"}],"users":[
		{"name":"zoe","accounts":[{"account":"a","partition":"cpu","shares":2},{"account":"a","shares":3},{"account":"b","partition":"cpu","shares":4}]},
		{"name":"ann","accounts":[{"account":"a"}]}]`)
	bills := maps.All(map[Payer]uint64{{"gone", "ann"}: 9, {"a", "ann"}: 1})
	var rows []string
	for _, f := range rules.FairShares(bills) {
		rows = append(rows, fmt.Sprintf("%s/%s:%d", f.Account, f.User, f.Shares))
		expect(t, "the part used is a number", math.IsNaN(f.PartUsed), false)
	}
	expect(t, "users come before accounts, and the general membership has the shares", strings.Join(rows, " "),
		"/:1 a/:1 a/ann:1 a/zoe:3 b/:1 b/zoe:4 z/:1")
	tree := rules.newFairTree(maps.All(map[Payer]uint64{{"b", "zoe"}: 9}))
	rank, of := tree.rankOf(Payer{"b", "new"})
	expect(t, "a new user ranks with the account", [2]uint32{rank, of}, [2]uint32{1, 3})
}

func TestWhatTheSpecificationSaysOfNodes(t *testing.T) {
	cloud := core.CloudNode{CPUs: 1}
	rules := New(&core.ClusterSpec{Nodes: []core.NodeSpec{{Nodes: "n1", Weight: 5, Cloud: cloud}, {Nodes: "n[1-2]"}}})
	for node, want := range map[string]string{"n1": "5 true", "n2": "1 false", "n3": "1 false"} {
		expect(t, node, fmt.Sprint(rules.Weight(node), rules.IsCloud(node)), want)
	}
}

func TestDefaultsThatAnUpgradeKeeps(t *testing.T) {
	for _, c := range []struct{ strict, kept, denies bool }{{true, true, true}, {true, false, false}, {false, true, false}} {
		spec := ruled(t, fmt.Sprintf(`"slurm":{"strict":%t}`, c.strict)).Spec()
		rules := NewLegacy(spec, c.kept)
		expect(t, fmt.Sprintf("%+v", c), rules.Denies(), c.denies)
	}
	expect(t, "ten names", list(strings.Split("abcdefghij", "")), "a, b, c, d, e, f, g, h, i, j")
	expect(t, "more names", list(strings.Split("abcdefghijk", "")), "a, b, c, d, e, f, g, h, i, j and more")
}

func TestClassesForgetInventedNames(t *testing.T) {
	rules := ruled(t, "")
	for unbounded, want := range map[bool]int{true: maxClasses + 2, false: 1} {
		classes := Classes{Unbounded: unbounded}
		expect(t, "a job without names has a class", classes.Of(rules, &core.JobSpec{}) != nil, true)
		for i := range maxClasses + 1 {
			classes.Of(rules, &core.JobSpec{User: fmt.Sprint(i)})
		}
		expect(t, "classes kept", len(classes.known), want)
	}
}
