package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// shipped names a shipped plugin in place of a file.
const shipped = "backfill"

func TestNewClusterHasThePluginsOfItsConfiguration(t *testing.T) {
	testenv.Slow(t)
	replica, client := run(t, func(c *config.Config) {
		c.Seeds = []config.Seed{{Name: "backfill", File: testguest.File(t, "plugins/policy/backfill"), Config: `{"placement":"worst-fit"}`}}
	})
	until(t, "the cluster is seeded", func() bool { return replica.store.View().PluginsSeeded() })
	list, err := client.Plugins(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(list.Plugins) != 1 || len(list.Slots) != 1 || list.Slots[0].Active.Config != `{"placement":"worst-fit"}` {
		t.Fatalf("the plugins are %+v in %+v", list.Plugins, list.Slots)
	}
	if by := list.Slots[0].Active.By; by != "configuration of ctl-1" || list.Plugins[0].InstalledBy != by {
		t.Errorf("it was activated by %q", by)
	}
	if s := list.Standings[0]; s.State != activation.StandingActive || s.Index == 0 {
		t.Errorf("it stands as %+v", s)
	}
}

func TestClusterThatIsNotNewTakesNoSeeds(t *testing.T) {
	replica, _ := run(t, func(*config.Config) {})
	until(t, "the cluster is sealed", func() bool { return replica.store.View().PluginsSeeded() })
	replica.seeder.seeds = []config.Seed{{Name: "backfill", File: shipped}} // as after a change of the file
	if err := replica.seeder.run(t.Context()); err != nil {
		t.Fatal(err)
	}
	for p := range replica.store.View().Plugins() {
		t.Errorf("%s was installed", p.Ref())
	}
}

func TestStatusSaysWhatKeepsSeedsOut(t *testing.T) {
	testenv.Slow(t)
	for name, test := range map[string]struct {
		seed config.Seed
		says string
	}{
		"no file":           {config.Seed{Name: "backfill", File: "none.wasm"}, "none.wasm"},
		"a URL":             {config.Seed{Name: "backfill", File: "oci://localhost:1/backfill:1"}, "downloads nothing"},
		"another name":      {config.Seed{Name: "mine", File: shipped}, "contains plugin backfill@"},
		"bad configuration": {config.Seed{Name: "backfill", File: shipped, Config: `{"placement":7}`}, "schema"},
	} {
		t.Run(name, func(t *testing.T) {
			replica, client := run(t, func(c *config.Config) { c.Seeds = []config.Seed{test.seed} })
			until(t, "there is trouble", func() bool { return replica.seeder.warning() != "" })
			status, err := client.Status(t.Context())
			if err != nil || !slices.ContainsFunc(status.GetWarnings(), func(w string) bool { return strings.Contains(w, test.says) }) {
				t.Errorf("status warns of %q (%v), want %q", status.GetWarnings(), err, test.says)
			}
			if replica.store.View().PluginsSeeded() {
				t.Error("the cluster counts as seeded")
			}
			if _, err := client.Submit(t.Context(), "k", []core.Submission{submission()}); err != nil {
				t.Errorf("jobs are not taken in meanwhile: %v", err)
			}
		})
	}
}
