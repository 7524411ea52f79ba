package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// chosen returns the names of the suites that run for a reason that begins with a text.
func chosen(t *testing.T, q request, reason string) (names []string) {
	t.Helper()
	if q.change.commit == "" {
		q.change.commit = "000000"
	}
	p, err := q.plan(stages(q.change.commit))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range p.choices {
		if c.reason != "" && strings.HasPrefix(c.reason, reason) {
			names = append(names, c.name)
		}
	}
	return names
}

func TestSomeSuitesAlwaysRun(t *testing.T) {
	const want = "proto-api demo lint lint-scripts test-rust chaos-3-4 test-cluster test-slurm compat test test-slow test-timed"
	if got := strings.Join(chosen(t, request{}, always), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestSuitesRunWhenTheirFilesChange(t *testing.T) {
	for file, want := range map[string]string{
		"README.md":                     "",
		"kubernetes/node/node.go":       "test-kubernetes",
		"deploy/package/postinst":       "systemd-sample node-sample test-install",
		"core/consensus/member.go":      "race-consensus",
		"core/agent/spool/spool.go":     "node-sample race-agent",
		"test/e2e/chaos_faults_test.go": "chaos-1-2",
		"cmd/rowel/batch/queueing.go":   "pairs-sample",
	} {
		got := strings.Join(chosen(t, request{change: change{files: []string{"LICENSE", file}}}, file), " ")
		if !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s runs %q, want %q", file, got, want)
		}
	}
}

func TestRotationReachesEverySuiteThatIsNotLong(t *testing.T) {
	reached := chosen(t, request{}, always)
	for commit := range 100 {
		rotated := chosen(t, request{change: change{commit: fmt.Sprintf("%06x", commit)}}, "in rotation")
		if len(rotated) != 1 {
			t.Fatalf("commit %d adds %q", commit, rotated)
		}
		reached = append(reached, rotated...)
	}
	slices.Sort(reached)
	all, release := chosen(t, request{all: true}, ""), chosen(t, request{release: true}, "")
	if !slices.Equal(release[:len(all)], all) || !slices.Contains(release[len(all):], "torture") {
		t.Errorf("a release runs %q", release)
	}
	if slices.Sort(all); !slices.Equal(slices.Compact(reached), all) {
		t.Errorf("the rotation reaches %q of %q", reached, all)
	}
}

func TestNamedSuitesRunAlone(t *testing.T) {
	p, err := request{names: []string{"test-slow", "race-agent", "test-chaos"}}.plan(stages("000000"))
	var got []string
	for _, s := range p.stages {
		got = append(got, fmt.Sprint(s.name, s.variables))
	}
	want := []string{"test-chaos[CHAOS_SEEDS=3-4 1-2 RACED=core/agent]", "test-slow[RACED=core/agent]", "test-race[RACE=core/agent RACED=core/agent]"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
}

// A suite whose files have moved would run only in rotation, and a new directory of core/ never under the race detector.
func TestStagesMatchTheSourceTree(t *testing.T) {
	var makefiles []byte
	for _, name := range []string{"Makefile", "test/suite.mk", "deploy/release.mk"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		makefiles = append(makefiles, text...)
	}
	covered := strings.Fields(string(regexp.MustCompile(`(?s)\nUNRACED =.*?\n\n`).Find(makefiles)))
	for _, s := range stages("000000") {
		if !strings.Contains(string(makefiles), "\n"+s.makeTarget()+":") {
			t.Errorf("stage %s has no make target", s.name)
		}
		for _, one := range s.suites {
			covered = append(covered, strings.Fields(one.value)...)
			for _, prefix := range one.files {
				if found, _ := filepath.Glob("../../" + prefix + "*"); len(found) == 0 {
					t.Errorf("no file of stage %s begins with %s", s.name, prefix)
				}
			}
		}
	}
	entries, _ := os.ReadDir("../../core")
	for _, entry := range entries {
		if entry.IsDir() && entry.Name() != "testdata" && !slices.Contains(covered, "core/"+entry.Name()) {
			t.Errorf("core/%s is in no suite of test-race, and not in UNRACED", entry.Name())
		}
	}
}
