package plugincmd

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func TestActivatingAgainKeepsWhatNoFlagNames(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("new.json", []byte(`{"b":2}`), 0o600); err != nil {
		t.Fatal(err)
	}
	old := core.Activation{
		PluginRef: core.PluginRef{Name: "site", Version: "1.0.0"}, Config: `{"a":1,"files":{"x":"y"}}`, Grants: []string{"read:/a"},
		Routine: core.Routine{FailAfter: 5, When: core.CheckIdle, MaxUnavailable: 2, Partitions: "gpu"}, OnFailure: "drain",
	}
	list := &api.PluginList{Slots: []*core.PluginSlot{{Kind: core.PluginCheck, Name: "site", Active: &old}}}
	type cmd = *core.ActivatePlugin
	for flags, change := range map[string]func(cmd){
		"":                                  func(cmd) {},
		"--config new.json":                 func(c cmd) { c.Config = `{"b":2,"files":{"x":"y"}}` },
		"--file new.json":                   func(c cmd) { c.Config = `{"a":1,"files":{"new.json":"{\"b\":2}"}}` },
		"--clear files,grants":              func(c cmd) { c.Config, c.Grants = `{"a":1}`, nil },
		"--grant read:/b --on-failure keep": func(c cmd) { c.Grants, c.OnFailure = []string{"read:/b"}, "keep" },
		"--max-unavailable 3":               func(c cmd) { c.Routine.MaxUnavailable = 3 },
		"--when= --partition=":              func(c cmd) { c.Routine = core.Routine{FailAfter: 5} },
		"--clear routine --recover-after 1": func(c cmd) { c.Routine = core.Routine{RecoverAfter: 1} },
		"--clear all":                       func(c cmd) { *c = core.ActivatePlugin{Plugin: c.Plugin} },
	} {
		want := old.Command("")
		change(&want)
		app := cli.App{Flags: pluginActivateCommand().Flags, Action: func(c *cli.Context) error {
			got, err := readSettings(c)
			if err == nil {
				_, err = keepSettings(c, list, &got)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: %s", flags, diff)
			}
			return err
		}}
		if err := app.Run(strings.Fields("activate " + flags + " site@1.0.0")); err != nil {
			t.Errorf("%s: %v", flags, err)
		}
	}
}
