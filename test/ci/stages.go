package main

import (
	"fmt"
	"slices"
	"strings"
)

// The files on which several suites depend.
var (
	dependencies = []string{"go.mod"}
	packaging    = []string{"Makefile", "deploy/build.mk", "deploy/release.mk", "deploy/package/", "core/internal/mangen/"}
	daemonSetup  = []string{"core/config/", "core/probe/", "core/supervisor/", "cmd/rowel/internal/daemon/daemoncmd/"}
)

// The sample of test-node must fit in ten minutes, with the guest's first build.
const (
	nodeSample             = "TestCgroup(Of|Ends)|TestHang(Drains|OfAReader)|TestShutdown|TestSeeds"
	nodeSeedsWithoutReboot = 6
)

// stages returns all stages in their order. Those with real clusters mostly wait, so they come first, beside the linters.
// The linters also compile the tests of the later stages.
func stages(commit string) []stage {
	seed := draw(commit, 30)*10 + 1
	return append([]stage{
		{name: "proto-api"}, // it rewrites sources; .ci/run then finds a generated file that was stale
		{name: "demo"},

		{name: "lint", lane: background},
		{name: "lint-scripts", lane: background},
		{name: "test-rust", lane: background},

		{name: "test-chaos", list: "CHAOS_SEEDS", suites: []suite{
			{name: "chaos-3-4", value: "3-4"}, // they have every scenario
			{name: "chaos-1-2", value: "1-2", files: []string{"test/e2e/chaos_"}},
		}},
		{name: "test-cluster"},
		{name: "test-slurm"},
		{name: "compat", testFlags: "-skip Fixtures"}, // test-slow has all fixtures
		{
			name: "pairs-sample", target: "test-pairs", variables: []string{fmt.Sprintf("SEEDS=%d-%d", seed, seed+9)},
			suites: []suite{{files: []string{"test/differential/pairs", "cmd/rowel/batch/", "core/agent/internal/layout/"}}},
		},
		{
			name: "systemd-sample", target: "test-systemd", variables: []string{"GOTOOLCHAIN=local"},
			testFlags: "-run 'TestSingleMachine/(quickstart|daily|packages)|TestNewCluster'",
			suites: []suite{{files: slices.Concat(packaging, daemonSetup, []string{
				"deploy/systemd/", "cmd/rowel/internal/setup/", "test/install/systemd/", "docs/quickstart.md", "docs/deployment.md",
			})}},
		},
		{
			name: "disaster", target: "test-journeys", variables: []string{"GOTOOLCHAIN=local"}, testFlags: "-run TestJourneyDisaster",
			suites: []suite{{files: []string{
				"cmd/rowel/internal/setup/",
				"core/state/internal/restore/", "core/state/internal/lifecycle/rebuild.go", "core/api/restore_evidence.go",
				"core/api/snapshot_restore.go", "core/dispatch/recall.go", "core/agent/spool/results.go", "core/controller/predecessors.go",
				"core/history/postgres/takeover.go", "deploy/systemd/rowel-backup", "test/install/systemd/disaster_test.go", "docs/backup.md",
			}}},
		},
		{
			name: "node-sample", target: "test-node",
			variables: []string{"GOTOOLCHAIN=local", fmt.Sprintf("SEEDS=%d", draw(commit, nodeSeedsWithoutReboot)+1)},
			testFlags: "-run '" + nodeSample + "'",
			suites:    []suite{{files: []string{"core/agent/", "deploy/systemd/", "deploy/package/", "test/node/"}}},
		},
		{name: "test-kubernetes", suites: []suite{{files: slices.Concat(dependencies, daemonSetup, []string{
			"kubernetes/", "deploy/kubernetes/", "core/api/client/",
		})}}},
		{name: "test-install", suites: []suite{{files: slices.Concat(dependencies, packaging, []string{
			"test/install/", "plugins/guest.", "core/buildinfo/", "core/plugin/internal/guestbuild/",
		})}}},

		{name: "test"},
		{name: "test-slow"},
		{name: "test-race", list: "RACE", exports: "RACED", suites: []suite{
			race("consensus", "consensus", "supervisor", "probe"),
			race("agent", "agent"),
			race("api", "api", "dispatch", "lobby", "oidc", "pki"),
			race("controller", "controller", "health", "mail", "internal"),
			race("history", "history", "state", "buildinfo", "inputfile", "secret"),
			race("plugins", "plugin", "activation", "scheduler", "shadow", "recording", "simulation"),
		}},
		{name: "test-timed", lane: alone},
	}, longStages()...)
}

// race returns the suite that runs directories of core/ under the race detector.
func race(name string, dirs ...string) suite {
	s := suite{name: "race-" + name, files: slices.Clone(dependencies)}
	for _, dir := range dirs {
		s.value = strings.TrimSpace(s.value + " core/" + dir)
		s.files = append(s.files, "core/"+dir+"/")
	}
	return s
}

func longStages() (long []stage) {
	const targets = `test-pairs test-differential test-migration test-fidelity test-ecosystem test-mutations test-planted test-systemd
		test-journeys test-release test-kubelet test-node fuzz torture`
	for target := range strings.FieldsSeq(targets) {
		long = append(long, stage{name: target, plain: true, suites: []suite{{long: true}}})
	}
	return long
}
