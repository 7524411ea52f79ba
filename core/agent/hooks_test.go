package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// hook writes an operator's program.
func hook(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func hooked(t *testing.T, hooks Hooks) *fakeStream {
	t.Helper()
	if hooks.Timeout == 0 {
		hooks.Timeout = patience
	}
	_, s := connected(t, func(a *Agent) { a.cfg.Hooks = hooks })
	return s
}

func TestHooksRunAroundTheJob(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	note := func(what string) string { return hook(t, `echo "`+what+`" >> `+log) }
	s := hooked(t, Hooks{
		Prolog:     note("$SLURM_SCRIPT_CONTEXT of $SLURM_JOB_ID for $SLURM_JOB_USER, $PWD, $GREETING"),
		TaskProlog: hook(t, "echo 'export GREETING=good evening'; echo unset SECRET; echo print hello from the prolog; echo noise"),
		TaskEpilog: note("$SLURM_SCRIPT_CONTEXT, $GREETING"),
		Epilog:     note("$SLURM_SCRIPT_CONTEXT after $SLURM_JOB_EXIT_CODE2"),
	})
	job := testJob(t, 7)
	job.Spec.Output = "out"
	payload := script(`echo "$GREETING, $SECRET"; echo job >> ` + log + `; exit 3`)
	payload.Environment = []string{"GREETING=good day", "SECRET=s"}
	s.launch(job, payload)
	if report := s.report(); report.ExitCode != 3 || report.Drain != "" {
		t.Errorf("report %+v, want exit code 3", report)
	}
	if got, want := readFile(t, job.Spec.WorkDir+"/out"), "hello from the prolog\ngood evening, \n"; got != want {
		t.Errorf("output %q, want %q", got, want)
	}
	want := "prolog_slurmd of 7 for alice, /, \njob\nepilog_task, good evening\nepilog_slurmd after 3:0\n"
	if got := readFile(t, log); got != want {
		t.Errorf("log %q, want %q", got, want)
	}
}

func TestFailingPrologDrainsTheNodeAndRunsNothing(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, script, want string }{
		{"exit code", "echo checking; echo no scratch disk >&2; exit 4", "on n1: exit code 4: no scratch disk"},
		{"too slow", "sleep 300", "on n1: timed out after 300ms"},
		{"missing", "", "on n1: no such file or directory"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			path := "/no/such/prolog"
			if test.script != "" {
				path = hook(t, test.script)
			}
			limit := patience
			if test.name == "too slow" {
				limit = 300 * time.Millisecond
			}
			s := hooked(t, Hooks{Prolog: path, Timeout: limit})
			job := testJob(t, 1)
			s.launch(job, script("touch ran"))
			report := s.report()
			if !report.Unstarted || report.State != core.JobBootFail || !strings.Contains(report.Drain, test.want) {
				t.Errorf("report %+v, want that the node is drained: %s", report, test.want)
			}
			if exists(job.Spec.WorkDir + "/ran") {
				t.Error("the job ran")
			}
		})
	}
}

func TestFailingEpilogDrainsTheNodeAndKeepsTheJobsEnd(t *testing.T) {
	t.Parallel()
	s := hooked(t, Hooks{Epilog: hook(t, "exit 1")})
	s.launch(testJob(t, 1), script(""))
	if report := s.report(); report.State != core.JobCompleted || report.Unstarted || !strings.Contains(report.Drain, "epilog") {
		t.Errorf("report %+v, want COMPLETED and the node drained", report)
	}
}

func TestFailingTaskPrologFailsItsJobAlone(t *testing.T) {
	t.Parallel()
	s := hooked(t, Hooks{TaskProlog: hook(t, "exit 1")})
	s.launch(testJob(t, 1), script(""))
	if report := s.report(); report.State != core.JobFailed || report.Drain != "" || !strings.Contains(report.Message, "exit code 1") {
		t.Errorf("report %+v, want a launch failure", report)
	}
}

func TestHooksSeeOnlyTheJobsOwnHints(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	note := hook(t, `echo "$ROWEL_HINT_GPU_MODE,$ROWEL_HINT_OLD," $ROWEL_JOB_HINTS >> `+log)
	s := hooked(t, Hooks{Prolog: note, TaskProlog: note, TaskEpilog: note, Epilog: note})
	job := testJob(t, 7)
	job.Spec.Terms = &core.Terms{Hints: core.Hints{"GPU_MODE=other", "gpu-mode=$(id)"}}
	payload := script("true")
	payload.Environment = []string{"ROWEL_HINT_OLD=inherited"}
	s.launch(job, payload)
	s.report()
	if got, want := readFile(t, log), strings.Repeat("$(id),, GPU_MODE=other gpu-mode=$(id)\n", 4); got != want {
		t.Errorf("log %q, want %q", got, want)
	}
}
