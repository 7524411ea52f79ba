package simulation

import (
	"math"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// lastWeek is what is left of the seconds of the week that has just ended, under a half-life of a week.
const lastWeek = float64(week/time.Second) / 2 / math.Ln2

func TestDecayHalvesUsageInEachHalfLife(t *testing.T) {
	for name, c := range map[string]struct {
		from, until, at float64 // days
		halfLife        time.Duration
		want            float64
	}{
		"just ended":      {until: 7, at: 7, halfLife: week, want: lastWeek},
		"two weeks later": {until: 7, at: 21, halfLife: week, want: lastWeek / 4},
		"still running":   {until: 70, at: 14, halfLife: week, want: lastWeek + lastWeek/2},
		"not yet started": {from: 14, until: 21, at: 7, halfLife: week},
		"without decay":   {from: 7, until: 21, at: 70, want: 2 * week.Seconds()},
	} {
		expect(t, name, decayed(onDay(c.from), onDay(c.until), onDay(c.at), c.halfLife), c.want, nearly)
	}
}

func TestUsageAtTheStartUndoesTheDecayOfWhatNoRecordExplains(t *testing.T) {
	recorded := seconds{ended: 50, counted: 988}
	for name, c := range map[string]struct {
		usageAt  time.Time
		counted  float64
		recorded seconds
		halfLife time.Duration
		want     float64
	}{
		"unknown usage":   {counted: 2000, recorded: recorded, want: 50},
		"noise":           {usageAt: onDay(14), counted: 1000, recorded: recorded, halfLife: week, want: 50},
		"more than noise": {usageAt: onDay(14), counted: 1001, recorded: recorded, halfLife: week, want: 50 + 4*13},
		"without decay":   {usageAt: onDay(14), counted: 1001, recorded: recorded, want: 50 + 13},
		"six half-lives": {
			usageAt:  onDay(42),
			counted:  1001,
			recorded: recorded,
			halfLife: week,
			want:     50 + 64*13,
		},
		"noise of six half-lives": {usageAt: onDay(42), counted: 1, halfLife: week},
		"longer":                  {usageAt: onDay(43), counted: 1001, recorded: recorded, halfLife: week, want: 50},
		"longer, without an earlier record": {
			usageAt: onDay(43), counted: 1000, recorded: seconds{counted: 1000}, halfLife: week, want: 1000,
		},
	} {
		h := History{UsageAt: c.usageAt}
		expect(t, name, h.atStart(c.counted, c.recorded, epoch, c.halfLife), c.want, nearly)
	}
}

// The period begins on day 7, and the cluster has counted a half-life later.
func TestEarlierUsageCombinesRecordsAndBills(t *testing.T) {
	ann, bob := testJob{account: "lab"}.submission(), testJob{user: "bob", account: "lab", qos: "dear"}.submission()
	h := historyOf(
		Record{ID: 1, Request: ann, Started: epoch, Ended: onDay(7), CPUs: 1},
		Record{ID: 2, Request: ann, Started: epoch, Ended: onDay(7), CPUs: 1},
		Record{ID: 3, Request: ann, Started: epoch, Ended: onDay(14), CPUs: 4, Nodes: "n1"},                                  // the replay bills it
		Record{ID: 4, Request: ann, Started: epoch, Elapsed: week, CPUs: 8, Nodes: "n2"},                                     // likewise
		Record{ID: 7, Request: testJob{user: "fay", account: "lab"}.submission(), Started: epoch, Ended: onDay(14), CPUs: 1}, // but not without nodes
		Record{ID: 5, Request: ann, Submit: onDay(7), Ran: true, State: core.JobCompleted, Elapsed: week, CPUs: 16},
		Record{ID: 6, Request: bob, Started: epoch, Ended: onDay(7), CPUs: 1, Partition: "big"},
	)
	explained := math.Round((2*0.5 + 4*1.5 + 8*0.5) * lastWeek)
	h.Since, h.UsageAt = onDay(7), onDay(14)
	h.Usage.Bills = []core.ImportedBill{
		{Account: "lab", User: "ann", Seconds: uint64(explained)},
		{Account: "lab", User: "cy", Seconds: 1000},
		{Account: "lab", User: "dee", Seconds: 2}, // noise
		{Account: "lab", User: "eve", Seconds: core.MaxAmount},
	}
	w := h.Rebuild(specOf(t, `
		account "lab" {}
		qos "dear" { usage_factor_percent = 300 }
		partition "big" {
			billing { cpu = 2000 }
		}`))
	expect(t, "the usage", w.Usage, core.ImportUsage{Bills: []core.ImportedBill{
		{Account: "lab", User: "ann", Seconds: uint64(math.Floor(2 * lastWeek))},
		{Account: "lab", User: "bob", Seconds: uint64(math.Floor(3 * 2 * lastWeek))},
		{Account: "lab", User: "cy", Seconds: 2 * 1000},
		{Account: "lab", User: "eve", Seconds: core.MaxAmount},
		{Account: "lab", User: "fay", Seconds: uint64(math.Floor(lastWeek))},
	}})
}

func TestSpentBudgetsCombineRecordsAndCounts(t *testing.T) {
	request := testJob{account: "lab", qos: "grant", terms: core.Terms{Licenses: "sim:5"}}.submission()
	h := historyOf(Record{
		Request: request, Started: epoch, Ended: onDay(7), NodeCount: 2, CPUs: 3, MemoryMiB: 4, Gres: "gpu:6",
	})
	h.Since, h.UsageAt = onDay(7), onDay(14)
	h.Usage.Budgets = []core.ImportedBudget{
		{Holder: "account:other", Seconds: core.Budget("cpu=1000").With("mem", core.MaxAmount)},
		{Holder: "account:idle", Seconds: "cpu=1"},
	}
	const all = `budget_minutes = "cpu=1,gres/gpu=1,license/sim=1,mem=1,node=1"`
	w := h.Rebuild(specOf(t, `licenses = "sim:5"`+"\n"+
		block(`account "lab"`, limits(`budget_minutes = "cpu=1"`))+
		block(`qos "grant"`, "no_decay = true", "usage_factor_percent = 200", limits(all))))
	const billed = 2 * int64(week/time.Second)
	grant := core.Budget("").With("node", 2*billed).With("cpu", 3*billed).With("mem", 4*billed)
	expect(t, "the budgets", w.Usage.Budgets, []core.ImportedBudget{
		{Holder: "account:lab", Seconds: core.Budget("").With("cpu", int64(math.Floor(2*3*lastWeek)))},
		{Holder: "account:other", Seconds: core.Budget("cpu=2000").With("mem", core.MaxAmount)},
		{Holder: "qos:grant", Seconds: grant.With("license/sim", 5*billed).With("gres/gpu", 6*billed)},
	})
}

func TestUnknownUsageIsAGapWhereItMatters(t *testing.T) {
	const gap = "the usage before the first record is unknown, so fair share and budgets count from there"
	for name, c := range map[string]struct {
		spec    string
		usageAt time.Time
		want    string
	}{
		"fair share": {spec: "priority { fair_share = 1 }", want: gap},
		"budget":     {spec: block(`account "lab"`, limits(`budget_minutes = "cpu=1"`)), want: gap},
		"neither":    {},
		"known":      {spec: "priority { fair_share = 1 }", usageAt: onDay(7)},
	} {
		h := History{UsageAt: c.usageAt}
		expectGap(t, name, h.Rebuild(specOf(t, c.spec)), c.want, 0)
	}
}

func TestBudgetThatAChangeAddsHasTheEarlierUsage(t *testing.T) {
	h := historyOf(Record{Request: testJob{account: "lab"}.submission(), Started: epoch, Ended: onDay(7), CPUs: 3})
	h.Since = onDay(7)
	w := h.Rebuild(specOf(t, block(`account "lab"`)))
	got := w.earlier.spentBudgets(cluster.New(specOf(t, block(`account "lab"`, limits(`budget_minutes = "cpu=1"`)))))
	want := core.Budget("").With("cpu", int64(math.Floor(3*lastWeek)))
	expect(t, "the budgets", got, []core.ImportedBudget{{Holder: "account:lab", Seconds: want}})
}
