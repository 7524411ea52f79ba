package simulatecmd

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
)

// directLoader returns a loader that runs the shipped policies as native code.
func directLoader(t *testing.T) *policyLoader {
	t.Helper()
	c := contextOf(t, "")
	host, remove, err := openSimulationHost(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(remove)
	loader := newModules(c, host, true).newLoader()
	t.Cleanup(loader.close)
	return loader
}

// Sides with equal parts share their kept runs.
func TestModulesFeedsAndLabelsDistinguishSides(t *testing.T) {
	loader := directLoader(t)
	partsWith := func(checksum, feed, rack string) sideParts {
		policy, err := loader.loadDirect(plugin.DefaultPolicy)
		if err != nil {
			t.Fatal(err)
		}
		loader.details[policy] = loadedPlugin{checksum: checksum}
		if err := loader.configure(policy, plugin.Settings{}); err != nil {
			t.Fatal(err)
		}
		return loader.partsOf(&simulation.Config{
			Policy:     policy,
			Feeds:      map[string][]byte{"prices": []byte(feed)},
			Nodes:      []simulation.Nodes{{Count: 1, Capacity: core.Resources{CPUs: 2, MemoryMiB: 3}}},
			Identities: []simulation.Identity{{Name: "n1", Labels: map[string]string{"rack": rack}}},
		})
	}
	policy := "backfill " + plugin.ShippedVersion("backfill")
	want := []string{
		"Feed prices: 1 bytes (" + checksumOf([]byte("2")) + ") instead of 1 bytes (" + checksumOf([]byte("1")) + ")",
		"Policy: " + policy + " (module edited) instead of " + policy,
		"Nodes n1: 2 CPUs, 3 MiB, rack=b instead of 2 CPUs, 3 MiB, rack=a",
	}
	if diff := cmp.Diff(want, partsWith("", "1", "a").changesTo(partsWith("edited", "2", "b"))); diff != "" {
		t.Error(diff)
	}
}

func TestPolicyAtSlurmsPaceReservesForEveryJobIfSlurmBackfills(t *testing.T) {
	const own = `{"placement":"worst-fit"}`
	for pace, want := range map[simulation.Pace]string{
		{Interval: 30}:     `{"backfill":"conservative","placement":"worst-fit"}`,
		{RequeueDelay: 30}: own,
	} {
		loader := directLoader(t)
		of := &side{direct: true, pace: &pace}
		policy, err := loader.loadDefault(of, own)
		if err != nil {
			t.Fatal(err)
		}
		if err := loader.addPace(&simulation.Config{Policy: policy}, of); err != nil {
			t.Fatal(err)
		}
		if got := string(loader.details[policy].settings.Config); got != want {
			t.Errorf("%+v: got %s", pace, got)
		}
	}
}
