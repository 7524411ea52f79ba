package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// roster is a specification with further keys in the blocks that bob's job uses.
type roster struct {
	partition, qos, account, member string
	without                         string // the names of removed blocks
}

func (r roster) hcl() (text string) {
	for _, b := range []struct{ name, text string }{
		{name: "two", text: block(`partition "two"`, `nodes = "n2"`)},
		{name: "old", text: block(`partition "old"`, `nodes = "n2"`, r.partition)},
		{name: "normal", text: block(`qos "normal"`)},
		{name: "long", text: block(`qos "long"`, r.qos)},
		{name: "lab", text: block(`account "lab"`)},
		{name: "guests", text: block(`account "guests"`, r.account)},
		{name: "ann", text: block(`user "ann"`, block(`account "lab"`))},
		{name: "bob", text: block(`user "bob"`, block(`account "guests"`, r.member))},
	} {
		if !slices.Contains(strings.Fields(r.without), b.name) {
			text += b.text
		}
	}
	return text
}

// queueOfThree has three jobs that need n2, one after another. The second is bob's.
func queueOfThree() *Workload {
	return workloadOf(
		testJob{account: "lab", partition: "two", qos: "normal", run: week},
		testJob{
			user: "bob", account: "guests", partition: "old", qos: "long", cpus: 4, memoryMiB: 3000, nodes: "n2",
			submit: day, run: week, limit: 2 * week,
		},
		testJob{account: "lab", partition: "two", qos: "normal", cpus: 4, submit: 2 * day, run: day},
	)
}

var asRecorded = waits{0, 6 * day, 12 * day}

func exempted(t *testing.T, w *Workload, baseline Config) *Workload {
	t.Helper()
	must(t, w.Exempt(t.Context(), baseline))
	return w
}

const oneDay, twoCPUs = `per_job { wall = "24h" }`, "per_user { cpus = 2 }"

func TestOnlyADifferenceFromTheBaselineStopsAJobThatRan(t *testing.T) {
	for name, c := range map[string]struct {
		today roster
		want  exemption
	}{
		"deleted user":      {today: roster{without: "bob"}},
		"deleted account":   {today: roster{without: "bob guests"}},
		"deleted QOS":       {today: roster{without: "long"}},
		"deleted partition": {today: roster{without: "old"}},
		"QOS taken away":    {today: roster{member: `qos = ["normal"]`}},
		"partition down":    {today: roster{partition: `state = "down"`}},
		"shorter partition": {today: roster{partition: `max_time = "24h"`}, want: fromLimits},
		"denied account":    {today: roster{partition: `deny { accounts = ["guests"] }`}, want: fromLimits},
		"shorter QOS":       {today: roster{qos: limits(oneDay)}, want: fromLimits},
		"queued for ever":   {today: roster{qos: limits(twoCPUs) + "deny_on_limit = false"}, want: fromLimits},
		"reserved QOS":      {today: roster{qos: "requires_reservation = true"}, want: fromLimits},
		"locked account":    {today: roster{account: limits("group { submitted = 0 }")}, want: fromLimits},
		"locked user":       {today: roster{member: limits("max { jobs = 0 }")}, want: fromLimits},
		"user locked in the partition": {
			today: roster{member: limits("max { jobs = 0 }") + `partition = "old"`},
			want:  fromLimits,
		},
	} {
		t.Run(name, func(t *testing.T) {
			today := siteOf(t, c.today.hcl())
			w := exempted(t, queueOfThree(), today)
			expect(t, "the exemptions", w.exemptions.granted, map[int]exemption{1: c.want})
			expect(t, "the waits in the baseline", replay(t, w, today).Waits, asRecorded)

			w = exempted(t, queueOfThree(), siteOf(t, roster{}.hcl()))
			expect(t, "the exemptions from an intact baseline", w.Exempted(), nil)
			expect(t, "it starts under the change alone", replay(t, w, today).Waits[1] >= 0, false)
		})
	}
}

const denying = "jobs { deny_on_limit = true }\n"

func TestOtherChangesBindAnExemptJob(t *testing.T) {
	const short = `max_time = "24h"` + "\n"
	wall, both := limits(oneDay), limits(oneDay, twoCPUs)
	for name, c := range map[string]struct{ today, changed roster }{
		"new limit of its QOS": {today: roster{qos: wall}, changed: roster{qos: both}},
		"lower limit of its QOS": {
			today:   roster{qos: limits(oneDay, "per_user { cpus = 8 }")},
			changed: roster{qos: both},
		},
		"same limit of its account": {today: roster{qos: wall}, changed: roster{qos: wall, account: wall}},
		"its QOS needs reservations": {
			today:   roster{qos: wall},
			changed: roster{qos: wall + "requires_reservation = true"},
		},
		"new limit of its partition": {
			today:   roster{partition: short},
			changed: roster{partition: short + `deny { users = ["bob"] }`},
		},
		"its partition is closed": {
			today:   roster{partition: short},
			changed: roster{partition: short + `state = "drain"`},
		},
		"its partition is removed": {today: roster{partition: short}, changed: roster{without: "old"}},
		"its user is removed":      {today: roster{account: wall}, changed: roster{account: wall, without: "bob"}},
	} {
		w := exempted(t, queueOfThree(), siteOf(t, denying+c.today.hcl()))
		expect(t, name+": the exemptions", w.exemptions.granted, map[int]exemption{1: fromLimits})
		expect(t, name, replay(t, w, siteOf(t, denying+c.changed.hcl())).Waits, waits{0, Refused, 5 * day})
	}
}

func TestJobGetsTheSmallestExemptionWithWhichItRuns(t *testing.T) {
	const allNodes = "they get a partition of all nodes, and lose their constraints, node lists, licenses and reservations"
	short := mainPartition(`max_time = "24h"`)
	for name, c := range map[string]struct {
		spec  string
		job   testJob
		want  exemption
		loses string
	}{
		"removed feature": {
			job:  testJob{terms: core.Terms{Constraint: "gone"}},
			want: fromConstraints, loses: "they lose their constraints and node lists",
		},
		"temporary space": {
			job:  testJob{terms: core.Terms{TmpMiB: 1}},
			want: fromConstraints, loses: "they lose their constraints and node lists",
		},
		"removed license": {
			job:   testJob{terms: core.Terms{Licenses: "gone:1"}},
			want:  fromLicenses,
			loses: "they lose their licenses",
		},
		"larger than its partition": {
			spec: mainPartition(`nodes = "n1"`), job: testJob{cpus: 8},
			want: fromLimits | fromNodes, loses: allNodes,
		},
		"removed feature of a component": {
			job:  testJob{components: []testJob{{terms: core.Terms{Constraint: "gone"}}}},
			want: fromConstraints, loses: "they lose their constraints and node lists",
		},
		"shorter default time":        {spec: mainPartition(`time_limit = "24h"`), want: fromLimits},
		"beyond its own time limit":   {job: testJob{limit: day}, want: fromTimeLimit},
		"beyond both limits":          {spec: short, job: testJob{limit: 2 * day}, want: fromLimits | fromTimeLimit},
		"removed partition in a list": {job: testJob{partition: "gone,main"}, want: fromList},
		"limit in the partition of a list that it ran in": {
			spec: short + twoPartitions, job: testJob{partition: "one,main", limit: week},
			want: fromLimits,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.job.run = week
			site := siteOf(t, c.spec)
			w := exempted(t, workloadOf(c.job), site)
			expect(t, "the exemptions", w.exemptions.granted, map[int]exemption{0: c.want})
			expect(t, "the outcomes", replay(t, w, site).Outcomes, []Outcome{{Fate: FateFinished, End: week}})
			cause := w.exemptions.causes[0]
			expect(t, "it has a cause", cause != "", true)
			expect(t, "the report", w.Exempted(), []Count{{Text: strings.TrimSuffix(cause+"; "+c.loses, "; "), Jobs: 1}})
		})
	}
}

func TestOnlyAJobThatRanAndFitsIsExempt(t *testing.T) {
	w := workloadOf(
		testJob{partition: "lost", background: true},
		testJob{cpus: 9},
		testJob{partition: "gone", background: true, started: day},
		testJob{limit: day, run: week, background: true, started: day},
		testJob{limit: day, run: week},
	)
	expect(t, "the report before", w.Exempted(), nil)
	expect(t, "the description before", w.Exemptions(), nil)
	site := siteOf(t, "")
	exempted(t, w, site)
	expect(t, "the jobs that fit no nodes", w.exemptions.unfit, map[int]bool{1: true})
	expect(t, "the description", w.Exemptions(), []uint64{2 << 16, 4<<16 | uint64(fromTimeLimit)})
	got := replay(t, w, site)
	expect(t, "the waits", got.Waits, waits{Refused, Refused, 0, 0, 0})
	expect(t, "a lost job is widened", w.ExemptLost(got), false)
}

func TestExemptionsWidenForJobsThatTheBaselineLoses(t *testing.T) {
	const wide = fromAllLimits | fromAdmission | fromRules
	site := siteOf(t, "")
	w := exempted(t, workloadOf(
		testJob{cpus: 4, run: 2 * week, indices: []uint32{1, 2}},
		testJob{run: day, limit: day, terms: core.Terms{End: onDay(7)}},
		testJob{held: true, background: true},
	), site)
	lost := replay(t, w, site)
	expect(t, "the waits with the deadline", lost.Waits, waits{0, 0, NeverStarted, NeverStarted})
	expect(t, "widened", w.ExemptLost(lost), true)
	expect(t, "the exemptions", w.exemptions.granted, map[int]exemption{1: wide})
	expect(t, "the report", w.Exempted(),
		[]Count{{Text: "a limit, a budget, a rule, a reservation or a deadline kept them from starting", Jobs: 1}})
	expect(t, "the waits without it", replay(t, w, site).Waits, waits{0, 0, 2 * week, NeverStarted})
	expect(t, "the objections", w.exemptions.objections, nil, equateEmpty)

	lost.Refusals, w.exemptions.causes[1] = map[int]string{1: "refused"}, "an earlier cause"
	lost.Outcomes[0].Fate = FateKilled
	expect(t, "widened again", w.ExemptLost(lost), true)
	expect(t, "the widest exemptions", w.exemptions.granted, map[int]exemption{1: wide | fromNodes})
	expect(t, "the cause", w.exemptions.causes[1], "an earlier cause")
	expect(t, "the objections after a refusal", w.exemptions.objections, map[int]objection{1: {refused: true}}, unexported)
	expect(t, "widened beyond the widest", w.ExemptLost(lost), false)
}

func TestJobThatRanRunsAfterAnyEndOfItsPrerequisite(t *testing.T) {
	site := siteOf(t, "")
	w := exempted(t, workloadOf(testJob{run: week, fails: true}, testJob{after: dependsOn(core.AfterOK, 0)}), site)
	expect(t, "the waits", replay(t, w, site).Waits, waits{0, week})
}

func TestNodeThatIsStillDownReturnsAfterTheLastRecordedStart(t *testing.T) {
	site := siteOf(t, "")
	w := workloadOf(testJob{cpus: 8, submit: day}, testJob{submit: week, started: 2 * week})
	w.Outages = []core.Outage{{Node: "n1", Start: epoch}}
	expect(t, "the waits", replay(t, exempted(t, w, site), site).Waits, waits{13 * day, 0})
	w.Outages[0].End = onDay(3)
	expect(t, "the waits if it has returned", replay(t, w, site).Waits, waits{2 * day, 0})
}

func TestExemptJobCountsTowardTheOtherLimits(t *testing.T) {
	long := testJob{account: "lab", cpus: 4, run: week, limit: week}
	short := testJob{account: "lab", cpus: 4, run: hour, limit: hour}
	for name, spec := range map[string]string{
		"of an account":  block(`account "lab"`, limits(oneDay, "group { cpus = 4 }")),
		"of a partition": mainPartition(`max_time = "24h"`, "max_cpus_per_node = 4", `nodes = "n1"`),
	} {
		site := siteOf(t, spec)
		site.Nodes[0].Capacity.CPUs = 8
		expect(t, name, replay(t, exempted(t, workloadOf(long, short), site), site).Waits, waits{0, week})
	}
}

func TestExemptionFollowsAJobToAnAlternate(t *testing.T) {
	rest := twoPartitions + block(`qos "normal"`, limits(oneDay))
	w := exempted(t, workloadOf(testJob{qos: "normal", limit: week}), siteOf(t, rest))
	closed := siteOf(t, mainPartition(`state = "drain"`, `alternate = "two"`)+rest)
	expect(t, "the waits", replay(t, w, closed).Waits, waits{0})
}

func TestOnlyTheLimitsThatHinderAreLifted(t *testing.T) {
	site := siteOf(t, mainPartition(`max_time = "24h"`, "max_nodes = 1", "min_nodes = 1"))
	w := exempted(t, workloadOf(testJob{cpus: 8, limit: week, run: time.Minute}), site)
	expect(t, "the lifted kinds", len(w.exemptions.lifted), 2)
	expect(t, "the waits", replay(t, w, site).Waits, waits{0})
}

func TestWideExemptionLiftsTheLimitsThatOthersKeep(t *testing.T) {
	site := siteOf(t, block(`qos "long"`, limits(oneDay, "per_user { jobs = 1 }")))
	job := testJob{qos: "long", run: week, limit: week}
	w := exempted(t, workloadOf(job, job), site)
	expect(t, "the waits", replay(t, w, site).Waits, waits{0, week})
	for _, e := range []exemption{fromAllLimits, fromNodes} {
		w.exemptions.grant(1, &w.Requests[1], e)
		expect(t, "the waits with a wide exemption", replay(t, w, site).Waits, waits{0, 0})
	}
}

func TestJobOnAllNodesLiftsNoLimitForOthers(t *testing.T) {
	site := siteOf(t, mainPartition(`max_time = "24h"`)+twoPartitions+block(`qos "unused"`, limits(oneDay)))
	w := exempted(t, workloadOf(testJob{limit: week}, testJob{partition: "one", cpus: 8}), site)
	expect(t, "the lifted kinds", len(w.exemptions.lifted), 1)
	expect(t, "the waits", replay(t, w, site).Waits, waits{0, 0})
}

func TestExemptJobKeepsTheDefaultsOfItsPartition(t *testing.T) {
	member := block(`account "lab"`, `partition = "main"`, `default_qos = "long"`)
	w := workloadOf(testJob{account: "LAB"})
	s := exemptSimulation(t, w, `qos "long" {}`+"\n"+block(`account "lab"`)+block(`user "ann"`, member), fromNodes)
	got := s.submissionsOf(&s.arrivals.all[0])[0].Spec
	expect(t, "the account and the QOS", []string{got.Account, got.QOS}, []string{"lab", "long"})
}

func TestJobIsExemptFromALimitOfItsPartitionsQOS(t *testing.T) {
	site := siteOf(t, mainPartition(`qos = "short"`)+block(`qos "normal"`)+block(`qos "short"`, limits(oneDay)))
	w := exempted(t, workloadOf(testJob{qos: "normal", limit: week}), site)
	expect(t, "the exemptions", w.exemptions.granted, map[int]exemption{0: fromLimits})
	expect(t, "the waits", replay(t, w, site).Waits, waits{0})
}
