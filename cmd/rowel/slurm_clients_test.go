package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core/config"
)

// These tests replay the command lines of tools that drive Slurm, and split the output as each tool does.

// withHostileName returns a cluster whose job 7 has every tool's delimiter in its name, comment and directory.
func withHostileName(t *testing.T) *clitest.FakeAPI {
	f := rowel.Populated(t)
	const text = "x^^^y|z\x1f\x1e\n8 R JobState=COMPLETED\u2028ExitCode=9:9^"
	spec := f.Jobs[0].Spec
	spec.Name, spec.Comment, spec.WorkDir = text, text, "/"+text
	return f
}

func TestReplayBatchspawner(t *testing.T) {
	f := withHostileName(t)
	for job, want := range map[string]string{"7": "RUNNING n1\n", "12_4": "PENDING n/a\n", "13": ""} {
		if got := f.Run(t, "squeue", "-h", "-j", job, "-o", "%T %B").OK(t); got != want {
			t.Errorf("job %s: %q, want %q", job, got, want)
		}
	}
	// With any other first line, the spawner takes an outage for the end of its job.
	const outage = "slurm_load_jobs error: Unable to contact slurm controller"
	if got := rowel.Run(t, "squeue", "--address", clitest.RefusingAddress(t), "--retry-timeout=1ms", "-j",
		"7"); !strings.HasPrefix(got.Stderr, outage) {
		t.Errorf("without a controller: %+v", got)
	}
}

func TestReplayAiiDA(t *testing.T) {
	t.Setenv("SLURM_TIME_FORMAT", "standard")
	format := strings.ReplaceAll("%i %t %r %B %u %D %C %R %P %l %M %S %j %V", " ", "^^^")
	out := withHostileName(t).Run(t, "squeue", "--noheader", "-o", format, "--jobs=7,7").OK(t)
	want := []string{
		"7", "R", "None", "n1", "alice", "2", "8", "n[1-2]", "main", "1:30:00", "1:00:05", "2026-12-01T10:59:55",
		"x___y|z???8 R JobState=COMPLETED?ExitCode=9:9_", "2026-12-01T10:00:00\n",
	}
	if diff := cmp.Diff(want, strings.Split(out, "^^^")); diff != "" {
		t.Error(diff)
	}
}

func TestReplayNextflowAndSnakemake(t *testing.T) {
	f := withHostileName(t)
	if got := f.Run(t, "squeue", "--noheader", "-o", "%i %t", "-t", "all", "-u",
		"bob").OK(t); got != "12_3 F\n12_[4-7%2] PD\n" {
		t.Errorf("Nextflow: %q", got)
	}
	clitest.WantOutputs(t, f, "squeue", map[string]string{
		"--format=%i|%T --states=all --array --noheader --user 1001 --name sweep": "12_3|FAILED\n" +
			"12_4|PENDING\n12_5|PENDING\n12_6|PENDING\n12_7|PENDING\n",
	})
}

func TestReplayOnDemand(t *testing.T) {
	f := withHostileName(t)
	names := strings.Fields(`Account JobID BatchHost MinCpus NumCPUs MinTmpDisk NumNodes EndTime Dependency Feature ArrayJobID
		GroupName GroupID OverSubscribe Sockets JobArrayID Cores Name Threads Comment ArrayTaskID TimeLimit TimeLeft MinMemory
		TimeUsed ReqNodes NodeList Command Contiguous QOS Partition PriorityLong Reason StartTime StateCompact State UserName
		UserID Reservation SubmitTime WCKey Licenses ExcNodes CoreSpec Nice SchedNodes SCT WorkDir tres-alloc tres-per-node`)
	format := strings.Join(names, ":\x1f,") + ":"
	lines := slices.Collect(strings.Lines(f.Run(t, "squeue", "--all", "--states=all", "--noconvert", "-O", format, "-j",
		"7").OK(t)))
	if len(lines) != 2 || strings.Count(lines[1], "\x1f") != len(names)-1 {
		t.Fatalf("output: %q", lines)
	}
	values := strings.Split(lines[1], "\x1f")
	for name, want := range map[string]string{
		"JobID": "7", "StateCompact": "R", "MinMemory": "2048M",
		"NodeList": "n[1-2]",
	} {
		if got := values[slices.Index(names, name)]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}

	f.Spec = []byte(`{"partitions":[{"name":"empty","nodes":"x1","deny":{"accounts":["art"]}},{"name":"main","default":true}]}`)
	partitions, pair := f.Run(t, "scontrol", "show", "part", "-o").OK(t), regexp.MustCompile(`^\w+=.+$`)
	for word := range strings.FieldsSeq(partitions) {
		if !pair.MatchString(word) {
			t.Errorf("%q is not KEY=VALUE", word)
		}
	}
	if strings.Count(partitions, "\n") != 2 || !strings.Contains(partitions,
		" TRES=cpu=128,mem=512G,node=2,billing=128\n") {
		t.Errorf("partitions:\n%s", partitions)
	}
}

func TestReplayToil(t *testing.T) {
	f := withHostileName(t)
	f.Jobs = f.Jobs[:1]
	for _, option := range []string{"--all", "--oneliner"} {
		out := f.Run(t, "scontrol", option, "show", "job").OK(t)
		for key, want := range map[string]string{"JobId=": "7", "JobState=": "RUNNING", "ExitCode=": "0:0"} {
			if strings.Count(out, key) != 1 || !slices.Contains(strings.Fields(out), key+want) {
				t.Errorf("want one %s%s in:\n%s", key, want, out)
			}
		}
		if strings.Contains(strings.TrimSpace(out), "\n\n") {
			t.Errorf("more than one record:\n%s", out)
		}
	}
}

func TestScontrolConfigServesToolsAndApply(t *testing.T) {
	f := rowel.Populated(t)
	f.Spec = []byte(`{"partitions":[{"name":"long","default":true}],"slurm":{"cluster_name":"alps"}}`)
	f.ClusterStatus.JobRetentionSeconds = 90
	out := f.Run(t, "scontrol", "show", "config").OK(t)
	for _, line := range []string{
		`ClusterName += alps`, `MinJobAge += 90 sec`, `SchedulerTimeSlice += \d+ sec`,
		`MaxArraySize += \d+`,
	} {
		if !regexp.MustCompile("(?m)^" + line + "$").MatchString(out) {
			t.Errorf("no line %q in:\n%s", line, out)
		}
	}
	if spec, err := config.ParseSpec("config", []byte(out)); err != nil || spec.Partitions[0].Name != "long" {
		t.Errorf("as a specification: %v, %v", spec, err)
	}
}
