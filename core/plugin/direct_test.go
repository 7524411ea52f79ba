package plugin

import (
	"errors"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func loadDirect(t *testing.T, name string) *Plugin {
	t.Helper()
	host, err := Open(t.Context(), Config{})
	must(t, err)
	p, err := host.LoadDirect(name)
	must(t, err)
	return p
}

func TestDirectPoliciesEqualTheirModules(t *testing.T) {
	testenv.Slow(t)
	configs := map[string][]string{
		DefaultPolicy: {"", `{"backfill":"conservative","placement":"worst-fit"}`},
		"predict":     {"", `{"min_age_seconds":5,"max_age_seconds":600,"priority":{"weights":{"size":900}}}`},
		"topology": {
			"", `{"mode":"block","priority":{"weights":{"size":900}}}`,
			`{"pack-gpu":{},"backfill":"none"}`,
		},
	}
	for name := range directPolicies {
		direct, guest := loadDirect(t, name), load(t, testguest.Module(t, "plugins/policy/"+name), Limits{})
		if diff := cmp.Diff(guest.Manifest(), direct.Manifest(), cmpopts.IgnoreFields(abi.Manifest{}, "Description")); diff != "" || configs[name] == nil {
			t.Errorf("%s has %d configurations; manifest (-module +direct):\n%s", name, len(configs[name]), diff)
		}
		for _, config := range configs[name] {
			must(t, direct.Configure(t.Context(), Settings{Config: []byte(config)}))
			must(t, guest.Configure(t.Context(), Settings{Config: []byte(config)}))
			for seed := range 10 {
				input := sdktest.Synthetic(uint64(seed), 4*seed, 20*seed, float64(seed%5)/4).Complete()
				want, err := guest.Cycle(t.Context(), input)
				must(t, err)
				got, err := direct.Cycle(t.Context(), input)
				must(t, err)
				if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
					t.Fatalf("%s with %q, seed %d (-module +direct):\n%s", name, config, seed, diff)
				}
			}
		}
	}
}

func TestDirectPolicyRefusesAndFailsAsAModule(t *testing.T) {
	p := loadDirect(t, "topology")
	if p.Configure(t.Context(), Settings{Config: []byte(`{"pack-gpu":{},"placement":"worst-fit"}`)}) == nil {
		t.Error("conflicting settings are accepted")
	}
	p.direct.Schedule = func(*sdk.Cycle) { panic("a bug") }
	_, err := p.Cycle(t.Context(), picture(0))
	if fault, _ := errors.AsType[*Fault](err); fault == nil || fault.Kind != FaultTrap {
		t.Errorf("a panic gives %v", err)
	}
}

func TestPluginsLoadWithoutAWorkingDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	must(t, os.Remove(dir))
	loadDirect(t, DefaultPolicy)
}
