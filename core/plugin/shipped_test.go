package plugin

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// Each shipped check is unfit for this configuration on the node of the test, and fit as it comes.
var shippedChecks = map[string]string{
	"disk":      `{"paths":["/scratch"]}`,
	"memory":    `{"min_total_mib":1000}`,
	"load":      `{"max_per_cpu":0.5}`,
	"clock":     `{"unknown":"unfit"}`,
	"gpu-count": `{"expect":4}`,
}

func TestShippedChecksWorkInTheHost(t *testing.T) {
	testenv.Slow(t)
	node := &abi.CheckRequest{Node: "n1", Facts: abi.Facts{CPUs: 1, Load5: 1, AvailableMiB: ptr(uint64(500)), MemoryMiB: ptr(uint64(900))}}
	for name, config := range shippedChecks {
		t.Run(name, func(t *testing.T) {
			module := testguest.Module(t, "plugins/check/"+name)
			p := load(t, module, Limits{})
			if m := p.Manifest(); m.Name != name || len(m.Grants) > 0 || m.OnFailure != abi.OnFailureKeep {
				t.Errorf("it describes itself as %+v", m)
			}
			if got, err := p.Check(t.Context(), node); err != nil || got.Standing != StandingFit {
				t.Errorf("without configuration: %+v, %v", got, err)
			}
			if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"no-such-key":1}`)}); err == nil {
				t.Error("it takes a key that it does not know")
			}
			if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(config)}); err != nil {
				t.Fatal(err)
			}
			if got, err := p.Check(t.Context(), node); err != nil || got.Standing != StandingUnfit || got.Fault != nil {
				t.Errorf("with %s: %+v, %v", config, got, err)
			}
		})
	}
}

func TestShippedLimitsWorkInTheHost(t *testing.T) {
	module := testguest.Module(t, "plugins/admission/limits")
	p := load(t, module, Limits{})
	if m := p.Manifest(); m.Name != "limits" || len(m.Grants) > 0 || m.OnFailure != abi.OnFailureAllow {
		t.Errorf("it describes itself as %+v", m)
	}
	request := &abi.AdmissionRequest{Job: abi.Submission{Partition: "main", Nodes: 2, Tasks: 2, CPUsPerTask: 1}}
	if got, err := p.Admit(t.Context(), request); err != nil || !got.Admitted || got.Set != nil || got.Fault != nil {
		t.Errorf("without configuration: %+v, %v", got, err)
	}
	if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"default":{"time_seconds":60}}`)}); err != nil {
		t.Fatal(err)
	}
	if got, err := p.Admit(t.Context(), request); err != nil || got.Set == nil || *got.Set.TimeSeconds != 60 {
		t.Errorf("with a default: %+v, %v", got, err)
	}
	if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(example(t, "admissions"))}); err != nil {
		t.Fatal(err)
	}
	request.Job.Nodes, request.Job.Tasks = 65, 65
	if got, err := p.Admit(t.Context(), request); err != nil || got.Admitted || got.Fault != nil {
		t.Errorf("65 nodes with a maximum of 64: %+v, %v", got, err)
	}
	if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"max":{"mem_mib":1},"default":{"mem_mib":2}}`)}); err == nil {
		t.Error("it takes a default above the most")
	}
}

func TestShippedRequireAccountWorksInTheHost(t *testing.T) {
	module := testguest.Module(t, "plugins/admission/require-account")
	p := load(t, module, Limits{})
	if m := p.Manifest(); m.Name != "require-account" || len(m.Grants) > 0 || m.OnFailure != abi.OnFailureDeny {
		t.Errorf("it describes itself as %+v", m)
	}
	job := core.Submission{Spec: core.JobSpec{Account: "physics"}}
	for account, admitted := range map[string]bool{"physics": true, "": false} {
		job.Spec.Account = account
		if got, err := p.Admit(t.Context(), &abi.AdmissionRequest{Job: Submission(&job)}); err != nil || got.Admitted != admitted || got.Fault != nil {
			t.Errorf("account %q: %+v, %v", account, got, err)
		}
	}
	if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"default":"guests"}`)}); err != nil {
		t.Fatal(err)
	}
	job.Spec.Account = ""
	got, err := p.Admit(t.Context(), &abi.AdmissionRequest{Job: Submission(&job)})
	if err != nil || Amend(job.Spec, got.Set).Account != "guests" {
		t.Errorf("with a default: %+v, %v", got, err)
	}
}

// Each shipped policy lets the second job overtake the first, or does not, as it is configured.
func TestShippedPoliciesWorkInTheHost(t *testing.T) {
	testenv.Slow(t)
	cluster := sdktest.New().Nodes(2, 8, 1000).Run(sdktest.Job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).Queue(
		sdktest.Job{ID: 2, Priority: 9, Waited: time.Hour, Nodes: 2, CPUs: 8, Limit: time.Hour},
		sdktest.Job{ID: 3, CPUs: 8, Limit: time.Hour})
	for name, overtaken := range map[string]map[string]bool{
		"backfill": {`{"backfill":"conservative","placement":"least-waste"}`: true, `{"backfill":"none"}`: false},
		"fifo":     {`{}`: false},
		"priority": {example(t, "policies"): true, `{"backfill":"none"}`: false},
		"pack-gpu": {`{"gres":"gpu","priority":{}}`: true, `{"backfill":"none"}`: false},
		"topology": {`{"labels":["row","rack"]}`: true, `{"backfill":"none"}`: false},
		"predict":  {`{"min_age_seconds":10}`: true, `{"backfill":"none"}`: false},
	} {
		t.Run(name, func(t *testing.T) {
			p := load(t, testguest.Module(t, "plugins/policy/"+name), Limits{})
			if m := p.Manifest(); m.Name != name || m.Kind != abi.KindPolicy {
				t.Errorf("it describes itself as %+v", m)
			}
			if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"no-such-key":1}`)}); err == nil {
				t.Error("it takes a key that it does not know")
			}
			for config, want := range overtaken {
				if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(config)}); err != nil {
					t.Fatal(err)
				}
				picture := cluster.Picture()
				plan, err := p.Cycle(t.Context(), picture)
				if err != nil || sdktest.Check(picture, plan) != nil {
					t.Fatalf("%s: %v, %v", config, plan, err)
				}
				starts := slices.ContainsFunc(plan.Proposals, func(r abi.Proposal) bool { return r.Kind == abi.Start && r.Job == 1 })
				if starts != want {
					t.Errorf("%s: the second job starts: %v", config, starts)
				}
			}
		})
	}
}

func TestConservativeBackfillInTheHostIsWhatItIsNatively(t *testing.T) {
	p := load(t, Embedded(), Limits{})
	if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"backfill":"conservative","reservations":20}`)}); err != nil {
		t.Fatal(err)
	}
	picture := sdktest.Synthetic(7, 60, 300, 0.9)
	got, err := p.Cycle(t.Context(), picture)
	if err != nil {
		t.Fatal(err)
	}
	want := sdk.Run(func(c *sdk.Cycle) {
		backfill.Schedule(c, backfill.Options{Mode: backfill.ModeConservative, Reservations: 20})
	}, picture)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// example is the configuration that a page of docs/plugins shows.
func example(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/plugins/" + page + ".md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(text), "```json\n")
	config, _, closed := strings.Cut(rest, "```")
	if !found || !closed {
		t.Fatalf("docs/plugins/%s.md shows no configuration", page)
	}
	return config
}
