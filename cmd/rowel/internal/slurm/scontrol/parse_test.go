package scontrol

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/core"
)

func FuzzValueAddsNoPair(f *testing.F) {
	f.Add("x JobState=DONE\nExitCode=1")
	f.Add("aJobState=b JobState==c")
	f.Fuzz(func(t *testing.T, value string) {
		text := record{{"JobName", value, "JobState", "RUNNING"}}.format("\n")
		if strings.Count(text, "JobState=") != 1 || strings.Count(text, "JobName=") != 1 || strings.ContainsAny(text,
			"\r\n") {
			t.Errorf("%q gives %q", value, text)
		}
	})
}

func TestOrdinaryValuesAreUnchanged(t *testing.T) {
	for _, value := range []string{"cpu=4,mem=1G", "/my runs/lr=0.1", "rule=align", "a b"} {
		if got := (record{{"Comment", value}}).format(""); got != "Comment="+value {
			t.Errorf("%q gives %q", value, got)
		}
	}
}

func FuzzFoldInOrder(f *testing.F) {
	f.Add("b2,b1,b2,a,n[08-11],n9,n10")
	f.Fuzz(func(t *testing.T, list string) {
		if strings.HasPrefix(list, "/") {
			return
		}
		names, err := hosts([]string{list})
		if err != nil || len(slices.Compact(slices.Sorted(slices.Values(names)))) < len(names) {
			return
		}
		if again, err := hosts([]string{core.FoldHostsInOrder(names)}); err == nil && !slices.Equal(names, again) {
			t.Errorf("%q folds to %q", names, core.FoldHostsInOrder(names))
		}
	})
}

func FuzzRequests(f *testing.F) {
	f.Add(`job 7 TimeLimit+=5 Comment="a b" # c`)
	f.Fuzz(func(t *testing.T, text string) {
		words, _ := shellwords.Split(text, false)
		list, _ := parseAssignments(words)
		for _, a := range list {
			if option, err := jobOption(a); err == nil && !strings.HasPrefix(option, "--") {
				t.Errorf("%v gives %q", a, option)
			}
		}
	})
}

func TestJobProcesses(t *testing.T) {
	proc := fstest.MapFS{}
	for pid, p := range map[string][2]string{
		"1": {"0", ""}, "10": {"1", "SLURM_JOB_ID=7 SLURMD_NODENAME=n1"}, "11": {"10", ""},
		"12": {"1", "SLURM_JOB_ID=7 SLURMD_NODENAME=n1 SLURM_STEP_ID=0 SLURM_LOCALID=1 SLURM_PROCID=5"},
		"13": {"1", "SLURM_JOB_ID=8"}, // the shell of salloc
	} {
		proc[pid+"/stat"] = &fstest.MapFile{Data: []byte(pid + " (a) b) S " + p[0] + " 0")}
		proc[pid+"/environ"] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(p[1], " ", "\x00"))}
	}
	want := []process{{10, 1, "7", "batch", "n1", "0", "0"}, {11, 10, "7", "batch", "n1", "-", "-"}, {
		12, 1, "7", "0",
		"n1", "1", "5",
	}}
	if got, err := jobProcesses(proc); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for node, steps := range map[string][]string{"": {"7.batch", "7.0"}, "n1": {"7.batch", "7.0"}, "n2": nil} {
		if got := distinctRows(want, node, func(p process) string { return p.job + "." + p.step }); !slices.Equal(got, steps) {
			t.Errorf("the steps on %q are %v", node, got)
		}
	}
}
