package runcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// submitted returns the one submission that the controller got.
func submission(t *testing.T, f *clitest.FakeAPI) core.Submission {
	t.Helper()
	if len(f.Submitted) != 1 {
		t.Fatalf("%d submissions arrived, want 1", len(f.Submitted))
	}
	s, err := wire.ToSubmission(f.Submitted[0])
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSubmissionIsOnlyTested(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	got := f.Run(t, "sbatch", "--test-only", "--wrap", "true")
	if want := "sbatch: Job 8 to start at 2026-12-01T13:00:00 using 8 processors on nodes n[10,12] in partition main\n"; got.Stderr != want || got.Stdout != "" || got.Code != 0 {
		t.Errorf("got %+v", got)
	}
	if len(f.Submitted) > 0 {
		t.Error("the job was submitted")
	}
}

func TestSubmitSendsAScriptWithItsArguments(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	dir := t.TempDir()
	script := clitest.WriteFile(t, filepath.Join(dir, "train.sh"), "#!/bin/sh\n#SBATCH --time=30 -n2\n#SBATCH --mem=1G\ntrue\n")
	t.Chdir(dir)

	out := f.Run(t, "submit", "--time=10", "-c4", script, "fold-1", "--verbose").OK(t)

	if out != "Submitted batch job 7\n" {
		t.Errorf("printed %q", out)
	}
	got := submission(t, f)
	want := core.JobSpec{
		Name: "train.sh", User: jobflag.UserName(), UID: uint32(os.Getuid()), GID: uint32(os.Getgid()),
		Nodes: 1, MaxNodes: 2, Tasks: 2, CPUsPerTask: 4, MemoryMiB: 1024, TimeLimit: 10 * time.Minute, WorkDir: dir, Output: "slurm-%j.out",
	}
	host, _ := os.Hostname()
	want.Origin = &core.Origin{
		Command: script, Host: strings.Split(host, ".")[0], Line: "sbatch --cpus-per-task=4 --time=10 " + script + " fold-1 --verbose",
	}
	if diff := cmp.Diff(want, got.Spec); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"fold-1", "--verbose"}, got.Payload.Argv); diff != "" {
		t.Error(diff)
	}
	if !strings.HasPrefix(string(got.Payload.Script), "#!/bin/sh\n") || !slices.Contains(got.Payload.Environment, "ROWEL_ADDR="+os.Getenv("ROWEL_ADDR")) ||
		!slices.ContainsFunc(got.Payload.Environment, func(v string) bool { return strings.HasPrefix(v, "SLURM_UMASK=0") }) {
		t.Errorf("script %q, environment %q", got.Payload.Script, got.Payload.Environment)
	}
}

func TestSubmitNamesTheJobAfterWhatItRuns(t *testing.T) {
	for want, words := range map[string][]string{
		"make": {"submit", "--", "/usr/bin/make", "all"},
		"wrap": {"submit", "--wrap", "echo hello"},
		"mine": {"submit", "-J", "mine", "--wrap", "echo hello"},
	} {
		f := rowel.NewFakeAPI(t)
		f.Run(t, words...).OK(t)
		if got := submission(t, f).Spec.Name; got != want {
			t.Errorf("%q is called %q, want %q", words, got, want)
		}
	}
}

func TestSubmitReadsAScriptFromStandardInput(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	script := "#!/bin/sh\n#SBATCH -J from-script\necho $1\n"
	out := rowel.RunReading(t, script, "submit", "--address", f.Address, "--parsable", "-", "arg").OK(t)
	got := submission(t, f)
	if out != "7\n" || got.Spec.Name != "from-script" || string(got.Payload.Script) != script || !slices.Equal(got.Payload.Argv, []string{"arg"}) {
		t.Errorf("printed %q, submitted %+v", out, got)
	}
}

func TestSubmitOfAnArrayHasAnOutputForEachElement(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Run(t, "submit", "-a", "0-99%10", "--wrap", "true").OK(t)
	got := submission(t, f).Spec
	if got.Output != "slurm-%A_%a.out" || got.Array.Description != "0-99%10" || got.Array.MaxAtOnce != 10 || got.Array.Indices.Len() != 100 {
		t.Errorf("got %+v, array %+v", got, got.Array)
	}
}

func TestSubmitTakesTheWorkingDirectoryFromWhereTheUserStands(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	dir := t.TempDir()
	t.Chdir(dir)
	f.Run(t, "submit", "-D", "runs/1", "--wrap", "true").OK(t)
	if got := submission(t, f).Spec.WorkDir; got != filepath.Join(dir, "runs/1") {
		t.Errorf("works in %s", got)
	}
}

func TestSubmitSpreadsATaskOverEachNode(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Run(t, "submit", "-N3", "--wrap", "true").OK(t)
	if got := submission(t, f).Spec; got.Tasks != 3 {
		t.Errorf("%d tasks on %d nodes", got.Tasks, got.Nodes)
	}
}

func TestSubmitRefusesBadScriptsWith65(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string { return clitest.WriteFile(t, filepath.Join(dir, name), text) }
	for script, want := range map[string]string{
		file("none", "echo hello\n"):                               "none: the script does not start with #!",
		file("nul", "#!/bin/sh\n\x00\n"):                           "nul: the script has a NUL byte at offset 10",
		file("empty", ""):                                          "empty: the script is empty",
		file("hint", "#!/bin/sh\n#SBATCH --bb=2\n"):                "hint: line 2: --bb is not supported: Rowel has no burst buffers",
		file("time", "#!/bin/sh\n#SBATCH --time=-1\n"):             `time: --time: invalid time limit "-1" (negative)`,
		file("large", "#!/bin/sh\n"+strings.Repeat("#", 4<<20)):    "large: the script is larger than 4 MiB",
		file("cpus", "#!/bin/sh\n#SBATCH -n60000 -c60000\n"):       "too many CPUs requested: 3600000000",
		file("both", "#!/bin/sh\n#SBATCH --mem=1 --mem-per-cpu=1"): "both: --mem and --mem-per-cpu are mutually exclusive",
		filepath.Join(dir, "missing"):                              "missing: no such file or directory",
		dir:                                                        "is a directory",
	} {
		rowel.Run(t, "submit", script).Fails(t, 65, want)
	}
}

func TestSubmitRefusesBadOptionsWith64(t *testing.T) {
	for want, words := range map[string][]string{
		`submit: --time: invalid time limit "-1" (negative)`:      {"--time=-1", "--wrap", "true"},
		`submit: --ntasks: invalid value "0"`:                     {"-n0", "--wrap", "true"},
		`submit: --mem: invalid memory size "lots"`:               {"--mem", "lots", "--wrap", "true"},
		`submit: --array: array "3-1"`:                            {"-a", "3-1", "--wrap", "true"},
		`submit: --nice: invalid value "-5"`:                      {"--nice=-5", "--wrap", "true"},
		`submit: --export: missing variable name in "A,,B"`:       {"--export=A,,B", "--wrap", "true"},
		`submit: --wrap and a script are`:                         {"--wrap", "true", "x.sh"},
		`submit: missing command`:                                 {"--"},
		`submit: job name is 10000 bytes long`:                    {"-J", strings.Repeat("x", 10000), "--wrap", "true"},
		`submit: argument "\xff" is not valid UTF-8`:              {"--", "echo", "\xff"},
		`--mem and --mem-per-cpu are mutually exclusive`:          {"--mem=1", "--mem-per-cpu=1", "--wrap", "true"},
		`submit: --bb is not supported: Rowel has`:                {"--bb=2", "--wrap", "true"},
		`submit: ambiguous option "--mem-per": use --mem-per-cpu`: {"--mem-per=1", "--wrap", "true"},
	} {
		rowel.Run(t, append([]string{"submit"}, words...)...).Fails(t, 64, want)
	}
}

func TestSubmitCommandLineMemoryReplacesTheScripts(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	script := clitest.WriteFile(t, filepath.Join(t.TempDir(), "x.sh"), "#!/bin/sh\n#SBATCH --mem=1G\n")
	f.Run(t, "submit", "--mem-per-cpu=100M", script).OK(t)
	if got := submission(t, f).Spec; got.MemoryMiB != 0 || got.MemPerCPU != 100 {
		t.Errorf("got %d and %d per CPU", got.MemoryMiB, got.MemPerCPU)
	}
}

func TestSubmitTakesTheEnvironmentOverTheScriptAndTheCommandLineOverBoth(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	script := clitest.WriteFile(t, filepath.Join(t.TempDir(), "x.sh"), "#!/bin/sh\n#SBATCH --time=1 --job-name=a --comment=script\n")
	t.Setenv("SBATCH_TIMELIMIT", "2")
	t.Setenv("SBATCH_JOB_NAME", "b")
	f.Run(t, "submit", "--time=3", script).OK(t)
	if got := submission(t, f).Spec; got.TimeLimit != 3*time.Minute || got.Name != "b" || got.Comment != "script" {
		t.Errorf("got %v, %q, %q", got.TimeLimit, got.Name, got.Comment)
	}
}

func TestSubmitTellsThatFewerNodesAreEnough(t *testing.T) {
	got := rowel.NewFakeAPI(t).Run(t, "submit", "-N2", "-n1", "--quiet", "--wrap", "true")
	if got.Code != 0 || got.Stdout != "" || got.Stderr != "rowel: 2 nodes are too many for 1 tasks: the node count is reduced to 1\n" {
		t.Errorf("got %+v", got)
	}
}

func TestOptionsMayBeAbbreviated(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Run(t, "submit", "--cpus-per-t=3", "--part", "main", "--ntasks=2", "--wr", "true").OK(t)
	if got := submission(t, f).Spec; got.CPUsPerTask != 3 || got.Tasks != 2 {
		t.Errorf("got %d CPUs for each of %d tasks", got.CPUsPerTask, got.Tasks)
	}
}

func TestSubmitWaitExitsAsTheJobDid(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Jobs = []*core.Job{clitest.EndedJob(core.JobCompleted, 0, 0), clitest.EndedJob(core.JobFailed, 3, 0)}
	f.Jobs[1].Reason = core.ReasonNonZeroExitCode
	got := f.Run(t, "submit", "--wait", "--wrap", "exit 3")
	if diff := cmp.Diff(clitest.Result{Code: 3, Stdout: "Submitted batch job 7\n"}, got); diff != "" {
		t.Error(diff)
	}
}
