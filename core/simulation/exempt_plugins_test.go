package simulation

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestRuleSeesTheRecordedPartitions(t *testing.T) {
	type names = []string
	for name, c := range map[string]struct {
		job         testJob
		exemption   exemption
		given, want abi.GateJob
	}{
		"twins": {
			job: testJob{partition: "one,two"}, exemption: fromLimits,
			given: abi.GateJob{ID: 1, Partition: "one-waived", Partitions: names{"one-waived", "two-exempt"}},
			want:  abi.GateJob{ID: 1, Partition: "one", Partitions: names{"one", "two"}},
		},
		"array on all nodes": {
			job: testJob{indices: []uint32{1, 2}}, exemption: fromNodes,
			given: abi.GateJob{ID: 1, Partition: allNodesPartition},
			want:  abi.GateJob{ID: 1, Partition: "main"},
		},
	} {
		s := exemptSimulation(t, workloadOf(c.job), twoPartitions, c.exemption)
		request := func(j abi.GateJob, partitions ...string) *abi.GateRequest {
			return &abi.GateRequest{
				Jobs:    []abi.GateJob{j, {ID: 99, Partition: "main"}},
				Running: []abi.GateJob{j},
				Nodes:   []abi.GateNode{{Partitions: partitions}},
			}
		}
		given := request(c.given, c.given.Partition, "main")
		expect(t, name, s.withoutTwins(given), request(c.want, "main"))
		expect(t, name+": the scheduler's nodes", given.Nodes[0].Partitions, names{c.given.Partition, "main"})
		expect(t, name+": the scheduler's job", given.Jobs[0].Partition, c.given.Partition)
	}
}

func TestPolicyThatReadsNamesSeesTheRecordedOnes(t *testing.T) {
	picture := &abi.Picture{StringBytes: []byte("main-exemptann"), StringEnds: []uint32{11, 14}}
	for input, want := range map[string]string{
		abi.InputJobs:    "main",
		abi.InputRunning: "main",
		abi.InputShares:  "main-exempt",
	} {
		got := originals{"main-exempt": "main"}.inPicture(picture, []string{input})
		expect(t, input, []string{got.String(0), got.String(1)}, []string{want, "ann"})
	}
}

func TestOnlyTheBaselinesRulesReleaseAnExemptJob(t *testing.T) {
	s := exemptSimulation(t, workloadOf(testJob{}, testJob{}), "", fromRules)
	s.workload.exemptions.rules = []string{"today"}
	answerFor := func(jobs ...uint64) *abi.GateAnswer {
		return &abi.GateAnswer{
			Deferred: []abi.Deferral{{Jobs: append([]uint64{}, jobs...)}},
			Excluded: []abi.Exclusion{{Jobs: append([]uint64{}, jobs...)}},
		}
	}
	for rule, want := range map[string]*abi.GateAnswer{"today": answerFor(2, 99), "new": answerFor(1, 2, 99)} {
		got := answerFor(1, 2, 99)
		s.releaseExempt(rule, got)
		expect(t, rule, got, want)
	}
}

// admissionRule returns a function that gives a site the one instance of a rule, with some settings.
func admissionRule(t *testing.T, dir string) func(site Config, settings string) Config {
	testenv.Slow(t)
	rule := loadPolicy(t, testguest.Module(t, dir), "")
	return func(site Config, settings string) Config {
		must(t, rule.Configure(t.Context(), plugin.Settings{Config: []byte(settings)}))
		site.Admissions = []*plugin.Plugin{rule}
		return site
	}
}

func TestAdmissionRuleBindsAJobThatRanOnlyWhereItHasChanged(t *testing.T) {
	const refuses, amends = `{"refuse": "ann"}`, `{"nodes": 2}`
	with, site := admissionRule(t, "test/testdata/admissions/gate"), siteOf(t, "")
	for name, c := range map[string]struct {
		today, changed string
		want           waits // of ann's job, and of bob's, which can start beside it only if it has one node
	}{
		"refuses as before":       {today: refuses, changed: refuses, want: waits{0, 0}},
		"still refuses":           {today: refuses, changed: `{"refuse": "ann", "mark": "x"}`, want: waits{0, 0}},
		"amends as before":        {today: amends, changed: amends, want: waits{0, 0}},
		"still amends":            {today: amends, changed: `{"nodes": 2, "mark": "x"}`, want: waits{0, 0}},
		"amends, and now refuses": {today: amends, changed: `{"nodes": 2, "refuse": "ann"}`, want: waits{Refused, 0}},
		"now amends":              {changed: amends, want: waits{0, week}},
		"now refuses":             {changed: refuses, want: waits{Refused, 0}},
	} {
		w := workloadOf(testJob{cpus: 4, memoryMiB: 3000, run: week}, testJob{user: "bob", cpus: 4, memoryMiB: 3000})
		got := replay(t, exempted(t, w, with(site, c.today)), with(site, c.changed))
		expect(t, name, got.Waits, c.want)
		expect(t, name+": refused by a rule", got.RefusedByRules[0], c.want[0] == Refused)
	}
}

func TestAdmissionRuleSeesTheRecordedPartitions(t *testing.T) {
	with := admissionRule(t, "plugins/admission/limits")
	site := siteOf(t, mainPartition(`max_time = "24h"`)+twoPartitions)
	for _, partition := range []string{"main", "main,main"} {
		w := exempted(t, workloadOf(testJob{partition: partition, cpus: 2, limit: week}), site)
		expect(t, "within its limit",
			replay(t, w, with(site, `{"partitions": {"main": {"max": {"cpus": 2}}}}`)).Waits, waits{0})
		expect(t, "beyond it",
			replay(t, w, with(site, `{"partitions": {"main": {"max": {"cpus": 1}}}}`)).Waits, waits{Refused})
	}
}

func TestAdmissionRuleJudgesTheAcceptanceOnlyOfWhatWasSeenWhole(t *testing.T) {
	with := admissionRule(t, "test/testdata/admissions/gate")
	w := workloadOf(testJob{}, testJob{}, testJob{})
	w.Requests[1].Submitted = []*core.Submission{testJob{}.submission()}
	w.Requests[2].Submitted = []*core.Submission{testJob{}.submission()}
	w.Requests[2].Submitted[0].Spec.Name = "poison"
	got, err := Refusals(t.Context(), w, with(siteOf(t, ""), `{"poison": "poison"}`))
	must(t, err)
	expect(t, "the refused requests", positionsOf(got), []int{2})
	expect(t, "it names the rule", strings.Contains(got[2], "gate"), true)
}
