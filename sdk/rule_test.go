package sdk_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

var info = sdk.Info{Name: "a", Version: "1.0.0"}

func TestRuleDeclaresWhatItsFunctionsNeed(t *testing.T) {
	score := func(*sdk.Job, *sdk.Cluster) float64 { return 0 }
	for want, rule := range map[string]sdk.Rule{
		"scoring only-scoring": {Score: score},
		"scoring":              {Score: score, Defer: func(*sdk.Job, *sdk.Cluster) string { return "" }},
		"running nodes":        {Inputs: []string{abi.InputRunning}, Prefer: func(*sdk.Job, *sdk.Node, *sdk.Cluster) float64 { return 0 }},
	} {
		if got := strings.Join(rule.Gate().Inputs, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRuleAnswersThroughTheABI(t *testing.T) {
	calls := 0
	rule := sdk.Rule{
		Info: info, Inputs: []string{abi.InputRequests},
		Score: func(job *sdk.Job, _ *sdk.Cluster) float64 {
			return (job.Priority + float64(job.WaitedSeconds+uint64(job.Factors.QOS)+uint64(job.Request.Nice))) / float64(job.CPUs)
		},
		Defer: func(job *sdk.Job, _ *sdk.Cluster) string { return job.Comment },
		Exclude: func(job *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
			calls++
			return map[bool]string{true: "yours"}[node.Name == job.User]
		},
		Prefer: func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 { return math.Log2(float64(node.CPUs)) },
		Class:  func(job *sdk.Job) string { return job.User },
	}
	got := sdktest.Rule(t, rule, "", sdk.Cluster{
		Nodes: []sdk.Node{{Name: "a", CPUs: 8}, {Name: "b"}},
		Jobs: []sdk.Job{
			{ID: 1, User: "a", CPUs: 2, Priority: -0.5, WaitedSeconds: 1, Factors: abi.PriorityFactors{QOS: 10}, Request: &abi.Submission{Nice: 100}},
			{ID: 2, Comment: "later"},
			{ID: 3, User: "b", Priority: 1},
			{ID: 4, User: "a"},
		},
	})
	want := abi.GateAnswer{
		Scores: []float64{55.25, 0, math.MaxFloat64, 0}, Deferred: []abi.Deferral{{Jobs: []uint64{2}, Reason: "later"}},
		Excluded:  []abi.Exclusion{{Jobs: []uint64{1, 4}, Nodes: []string{"a"}, Reason: "yours"}, {Jobs: []uint64{3}, Nodes: []string{"b"}, Reason: "yours"}},
		Preferred: []abi.Preference{{Jobs: []uint64{1, 3, 4}, Scores: []float64{3, -math.MaxFloat64}}},
	}
	if diff := cmp.Diff(want, got); diff != "" || calls%4 != 0 {
		t.Errorf("%d calls for two classes and two nodes: %s", calls, diff)
	}
}

func TestOnlyAPolicyWithTheSDKsAlgorithmHandlesEveryKindOfJob(t *testing.T) {
	for _, input := range []string{abi.InputShares, abi.InputComponents, abi.InputAlternatives} {
		if !slices.Contains(sdk.Policy{}.AllInputs(), input) || slices.Contains(sdk.Policy{Schedule: func(*sdk.Cycle) {}}.AllInputs(), input) {
			t.Error(input)
		}
	}
}

func TestReadingAnUndeclaredInputNamesIt(t *testing.T) {
	picture := sdktest.New().Nodes(1, 1, 0).Queue(sdktest.Job{ID: 1}).Picture()
	for want, read := range map[string]func(*sdk.Cycle, uint32) string{
		`undeclared input "jobs"`:   func(c *sdk.Cycle, job uint32) string { return c.Hint(job, "a") },
		`undeclared input "labels"`: func(c *sdk.Cycle, _ uint32) string { return c.Label(0, "a") },
		"undeclared inputs: jobs,":  func(c *sdk.Cycle, job uint32) string { return c.String(c.Jobs.Account[job]) },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			}()
			sdk.Policy{Defer: read}.Run(picture)
		}()
	}
}

func TestRuleWithoutClassJudgesTheNodesForEachJob(t *testing.T) {
	rule := sdk.Rule{
		Info: info,
		Exclude: func(job *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
			return job.Hint(node.Name)
		},
		Prefer: func(job *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 {
			return float64(job.GPUs * uint64(node.GPUs))
		},
	}
	got := sdktest.Rule(t, rule, "", sdk.Cluster{
		Nodes: []sdk.Node{{Name: "a", GPUs: 1}, {Name: "b", GPUs: 2}, {Name: "c", GPUs: 2}},
		Jobs: []sdk.Job{
			{ID: 1, GPUs: 1, Hints: []string{"a=old", "b=hot", "c=old"}},
			{ID: 2, Hints: []string{"ab=other key", "b"}},
			{ID: 3, GPUs: 2, Hints: []string{"b=old"}},
			{ID: 4, GPUs: 1, Hints: []string{"b=hot"}},
		},
	})
	want := abi.GateAnswer{
		Excluded: []abi.Exclusion{
			{Jobs: []uint64{1}, Nodes: []string{"a", "c"}, Reason: "old"},
			{Jobs: []uint64{1, 4}, Nodes: []string{"b"}, Reason: "hot"},
			{Jobs: []uint64{3}, Nodes: []string{"b"}, Reason: "old"},
		},
		Preferred: []abi.Preference{{Jobs: []uint64{1, 4}, Scores: []float64{1, 2, 2}}, {Jobs: []uint64{3}, Scores: []float64{2, 4, 4}}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestRuleIsCalledOnceForAClassAndNotForADeferredJob(t *testing.T) {
	var calls []uint64
	rule := sdk.Rule{
		Defer: func(job *sdk.Job, _ *sdk.Cluster) string { return job.Comment },
		Exclude: func(job *sdk.Job, _ *sdk.Node, _ *sdk.Cluster) string {
			calls = append(calls, job.ID)
			return ""
		},
		Class: func(job *sdk.Job) string { return job.User },
	}
	jobs := []sdk.Job{{ID: 1, User: "a", Comment: "later"}, {ID: 2, User: "a"}, {ID: 3, User: "b"}, {ID: 4, User: "a"}}
	rule.Gate().Judge(&sdk.Cluster{Nodes: []sdk.Node{{}}, Jobs: jobs}, new(abi.GateAnswer))
	if !slices.Equal(calls, []uint64{2, 3}) {
		t.Errorf("it was called for the jobs %v", calls)
	}
}

func TestScoringCallGivesOnlyFiniteScores(t *testing.T) {
	rule := sdk.Rule{
		Score: func(job *sdk.Job, _ *sdk.Cluster) float64 { return job.Priority },
		Defer: func(*sdk.Job, *sdk.Cluster) string { return "always" },
	}
	jobs := []sdk.Job{{Priority: math.NaN()}, {Priority: math.Inf(1)}, {Priority: math.Inf(-1)}, {Priority: -2}}
	var got abi.GateAnswer
	rule.Gate().Judge(&sdk.Cluster{Scoring: true, Jobs: jobs}, &got)
	if diff := cmp.Diff(abi.GateAnswer{Scores: []float64{0, math.MaxFloat64, -math.MaxFloat64, -2}}, got); diff != "" {
		t.Error(diff)
	}
}

func TestRulePassesItsSettingsToItsGate(t *testing.T) {
	pass := func(*sdk.Job, *sdk.Cluster) string { return "" }
	for given, want := range map[string]string{"": abi.OnFailureAllow, abi.OnFailureDeny: abi.OnFailureDeny} {
		rule := sdk.Rule{Info: info, OnFailure: given, Defer: pass, Configure: func(json.Value) error { return nil }}
		if gate := rule.Gate(); gate.OnFailure != want || gate.Name != info.Name || gate.Configure == nil || len(gate.Inputs) > 0 {
			t.Errorf("on failure %q gives %+v", given, gate)
		}
	}
}

func TestRuleWithoutFunctionsPanicsWithTheRemedy(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "the rule has none of") {
			t.Errorf("got %q", got)
		}
	}()
	sdk.Rule{}.Gate()
}

func TestPanicIsAnErrorOfItsJob(t *testing.T) {
	rule := sdk.Rule{Defer: func(job *sdk.Job, _ *sdk.Cluster) string { return job.Request.Comment }}
	var got abi.GateAnswer
	rule.Gate().Judge(&sdk.Cluster{Jobs: []sdk.Job{{ID: 1, Request: &abi.Submission{Comment: "wait"}}, {ID: 2}}}, &got)
	if len(got.Deferred) != 1 || len(got.Errors) != 1 || got.Errors[0].Index != 1 || got.Errors[0].Function != abi.FunctionDefer {
		t.Fatalf("got %+v", got)
	}
	if reason := got.Errors[0].Reason; !strings.HasPrefix(reason, "rule_test.go:") || !strings.Contains(reason, "undeclared inputs: requests") {
		t.Errorf("the reason is %q", reason)
	}
}

func TestReviewJudgesEachStartAfterTheEarlierOnes(t *testing.T) {
	rule := sdk.Rule{
		Count: func(job *sdk.Job, _ *sdk.Cluster, add func(string, float64)) { add(job.User, 1) },
		Score: func(job *sdk.Job, c *sdk.Cluster) float64 { return -c.Counts[job.User] },
		Exclude: func(job *sdk.Job, node *sdk.Node, c *sdk.Cluster) string {
			if node.Name == "b" && c.Counts[job.User] >= 3 {
				return "full"
			}
			return ""
		},
	}
	request := sdk.Cluster{Starting: true, Counts: map[string]float64{"ada": 1}, Nodes: []sdk.Node{{Name: "a"}, {Name: "b"}}}
	for _, start := range []string{"ada b", "bob b", "ada b", "ada a", "ada b", "bob a"} {
		request.Jobs = append(request.Jobs, sdk.Job{User: start[:3], Nodes: []string{start[4:]}})
	}
	var got abi.GateAnswer
	rule.Gate().Judge(&request, &got)
	if diff := cmp.Diff(&abi.StartReview{Allowed: 4, Reason: "full", Lowered: []uint32{2, 3}}, got.Review); diff != "" || request.Counts["ada"] != 1 {
		t.Error(diff, request.Counts)
	}
}

func TestRuleWithOneFunctionForNodesSharesEqualAnswers(t *testing.T) {
	cluster := sdk.Cluster{Nodes: []sdk.Node{{Name: "a", CPUs: 1}, {Name: "b"}}, Jobs: []sdk.Job{{ID: 1}, {ID: 2}}}
	excludes := sdk.Rule{Info: info, Exclude: func(*sdk.Job, *sdk.Node, *sdk.Cluster) string { return "never" }}
	prefers := sdk.Rule{Info: info, Prefer: func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 { return float64(node.CPUs) }}
	want := []abi.GateAnswer{
		{Excluded: []abi.Exclusion{{Jobs: []uint64{1, 2}, Nodes: []string{"a", "b"}, Reason: "never"}}},
		{Preferred: []abi.Preference{{Jobs: []uint64{1, 2}, Scores: []float64{1, 0}}}},
	}
	got := []abi.GateAnswer{sdktest.Rule(t, excludes, "", cluster), sdktest.Rule(t, prefers, "", cluster)}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
