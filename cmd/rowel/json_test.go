package main

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

var update = flag.Bool("update", false, "write testdata/json anew; fields may be added, never renamed or removed")

// The files in testdata/json are the contract of --json: see docs/reference/json.md.
func TestJSONIsStable(t *testing.T) {
	f := rowel.Populated(t)
	f.Payload = &core.Payload{Script: []byte("#!/bin/sh\necho '<&>'\n"), Argv: []string{"a"}, Environment: []string{"SECRET=1"}}
	for name, words := range map[string]string{
		"submit":      "submit --json --wrap true",
		"queue":       "queue --json",
		"job_show":    "job show 7 --json",
		"cancel":      "cancel 7 --json",
		"history":     "history --json",
		"report":      "report --json",
		"events":      "events --json",
		"nodes":       "nodes --json",
		"node_show":   "node show n1 --json",
		"node_drain":  "node drain n1 --reason x --json",
		"node_resume": "node resume n1 --json",
		"status":      "status --json",
		"limits":      "limits --json",
		"shares":      "shares --json",
		"priority":    "priority --json",
		"explain":     "explain 12 --json",
		"queue_start": "queue --start --json",
		"export":      "export --json",

		"member_list":     "member list --json",
		"member_add":      "member add 10.0.0.4:6821 --json",
		"member_promote":  "member promote ctl-3 --json",
		"member_demote":   "member demote ctl-3 --json",
		"member_remove":   "member remove ctl-3 --json",
		"member_transfer": "member transfer --json",
	} {
		checkGolden(t, name, f.Run(t, strings.Fields(words)...).OK(t))
	}
}

func TestJSONListsAreNeverNull(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	for name, words := range map[string]string{
		"queue_empty":       "queue --json",
		"history_empty":     "history --json",
		"nodes_empty":       "nodes --json",
		"status_empty":      "status --json",
		"member_list_empty": "member list --json",
		"cancel_empty":      "cancel --me --json",
		"wait_empty":        "wait 7 --json",
	} {
		f.ClusterStatus = clitest.LeaderStatus()
		f.ClusterStatus.Members, f.ClusterStatus.Jobs, f.ClusterStatus.Nodes, f.ClusterStatus.Warnings, f.ClusterStatus.Policy = nil, nil, nil, nil, nil
		checkGolden(t, name, f.Run(t, strings.Fields(words)...).OK(t))
	}
}

func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", "json", name+".json")
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s: %s", path, diff)
	}
}

func TestPluginJSONIsStable(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	file := filepath.Join(t.TempDir(), "strict.wasm")
	if err := os.WriteFile(file, []byte("module"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, words := range map[string]string{
		"plugin_install":    "plugin install " + file + " --json",
		"plugin_activate":   "plugin activate strict@1.1.0 --json",
		"plugin_deactivate": "plugin deactivate strict --json",
		"plugin_rollback":   "plugin rollback strict --json",
		"plugin_reset":      "plugin reset strict --json",
		"plugin_list":       "plugin list --json",
		"plugin_show":       "plugin show strict --json",
		"plugin_history":    "plugin history --json",
		"plugin_remove":     "plugin remove strict@1.1.0 --json",
	} {
		checkGolden(t, name, f.Run(t, strings.Fields(words)...).OK(t))
	}
	f.NoPlugins, f.NothingBefore = true, true
	for name, words := range map[string]string{
		"plugin_list_empty":     "plugin list --json",
		"plugin_history_empty":  "plugin history --json",
		"plugin_rollback_empty": "plugin rollback strict --json",
	} {
		checkGolden(t, name, f.Run(t, strings.Fields(words)...).OK(t))
	}
}
