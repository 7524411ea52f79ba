package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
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
		hooks.Timeout = timeout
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
			limit := timeout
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

func TestRunningJobGetsTheEpilogOfARestartedAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	withEpilog := func(program string) func(*Agent) {
		return func(a *Agent) { a.cfg.Hooks = Hooks{Epilog: hook(t, program), Timeout: timeout} }
	}
	n, s := connected(t, withEpilog("exit 1"))
	s.launch(testJob(t, 1), script("echo $$ >"+dir+"/pid; until [ -e "+dir+"/go ]; do sleep 0.05; done"))
	pidIn(t, dir+"/pid")
	n.stop()
	s = startNode(t, n.cfg.SpoolDir, withEpilog("echo new >"+dir+"/ran")).accept()
	s.welcome()
	if err := os.WriteFile(dir+"/go", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if report := s.report(); report.Drain != "" || readFile(t, dir+"/ran") != "new\n" {
		t.Errorf("the old epilog has run: %+v", report)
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

// Slurm 22.05 and 26.05 give these to a prolog and an epilog. Rowel has no SLUID, --extra or SELinux context.
const slurmsHookVariables = `SLURMD_NODENAME SLURM_CLUSTER_NAME SLURM_CONF SLURM_JOBID SLURM_JOB_ACCOUNT SLURM_JOB_COMMENT
	SLURM_JOB_CONSTRAINTS SLURM_JOB_CORE_SPEC_COUNT SLURM_JOB_CORE_SPEC_TYPE SLURM_JOB_CPUS_PER_NODE SLURM_JOB_END_TIME
	SLURM_JOB_EXCLUSIVE SLURM_JOB_GID SLURM_JOB_ID SLURM_JOB_LICENSES SLURM_JOB_NODELIST SLURM_JOB_NTASKS SLURM_JOB_NUM_NODES
	SLURM_JOB_OVERSUBSCRIBE SLURM_JOB_PARTITION SLURM_JOB_QOS SLURM_JOB_RESERVATION SLURM_JOB_RESTART_COUNT SLURM_JOB_START_TIME
	SLURM_JOB_STDERR SLURM_JOB_STDIN SLURM_JOB_STDOUT SLURM_JOB_UID SLURM_JOB_USER SLURM_JOB_WORK_DIR SLURM_NODELIST
	SLURM_SCRIPT_CONTEXT SLURM_UID`

func TestHooksGetSlurmsVariablesOnEveryNode(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"n1", "n0"} {
		dir := t.TempDir()
		note := hook(t, "env > "+dir+"/$SLURM_SCRIPT_CONTEXT")
		_, s := connected(t, func(a *Agent) {
			a.cfg.Hooks, a.cfg.Host = Hooks{Prolog: note, Epilog: note, AtAllocation: true, Timeout: timeout}, []string{"sleep", "300"}
		})
		job := testJob(t, 7)
		job.StartedAt, job.Placements = time.Now(), []core.Placement{{Node: first}, {Node: "n1"}}
		job.Spec.Account, job.Spec.QOS, job.Spec.Comment, job.Spec.Output, job.Spec.Error = "lab", "fast", "a b", "out", "err"
		job.Spec.Terms = &core.Terms{Constraint: "ib", Licenses: "matlab:1", Reservation: "class"}
		s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Slurm{Slurm: &wire.SlurmSettings{ClusterName: "alps"}}})
		if first == "n1" {
			s.launch(job, script("exit 3"))
		} else { // the order to end it cannot overtake the prolog
			s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_StartHost{StartHost: wire.FromJob(job)}})
			s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: &wire.Terminate{
				Job: 7, Attempt: job.Attempt, Exit: &wire.JobExit{Status: 3 << 8},
			}}})
		}
		s.report()
		for file, more := range map[string]string{
			"prolog_slurmd": "", "epilog_slurmd": " SLURM_JOB_DERIVED_EC=0 SLURM_JOB_EXIT_CODE=768 SLURM_JOB_EXIT_CODE2=3:0",
		} {
			got := "\n" + readFile(t, dir+"/"+file)
			for name := range strings.FieldsSeq(slurmsHookVariables + " SLURM_CLUSTER_NAME=alps" + more) {
				if !strings.Contains(got, "\n"+name+"=") && !strings.Contains(got, "\n"+name+"\n") {
					t.Errorf("first node %s: %s lacks %s", first, file, name)
				}
			}
		}
	}
}

func TestHooksFindTheAgentsCommandsFirst(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	note := hook(t, `echo "${PATH%%:*}" >> `+log+`; echo "export PATH=$PATH:/site"`)
	var commands string
	_, s := connected(t, func(a *Agent) {
		a.cfg.Hooks = Hooks{Prolog: note, TaskProlog: note, TaskEpilog: note, Epilog: note, Timeout: timeout}
		commands = a.spool.CommandsDir()
	})
	payload := script(`echo "$PATH" >> ` + log)
	payload.Environment = []string{"PATH=/usr/bin:/bin"}
	s.launch(testJob(t, 7), payload)
	s.report()
	twice := strings.Repeat(commands+"\n", 2)
	if got, want := readFile(t, log), twice+"/usr/bin:/bin:/site\n"+twice; got != want {
		t.Errorf("log %q, want %q", got, want)
	}
}

func TestSeveralPrologsRunUntilOneFails(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	s := hooked(t, Hooks{Prolog: hook(t, "echo a >> "+log) + "\n" + hook(t, "echo b >> "+log+"; exit 1") + "\n" + hook(t, "echo c >> "+log)})
	s.launch(testJob(t, 1), script("true"))
	if report, got := s.report(), readFile(t, log); !report.Unstarted || report.Drain == "" || got != "a\nb\n" {
		t.Errorf("log %q, report %+v", got, report)
	}
}

func TestSerialHooksDoNotOverlap(t *testing.T) {
	t.Parallel()
	busy := filepath.Join(t.TempDir(), "busy")
	alone := hook(t, "mkdir "+busy+" && sleep 0.1 && rmdir "+busy)
	s := hooked(t, Hooks{Prolog: alone, Epilog: alone, Serial: true})
	for id := range core.JobID(3) {
		s.launch(testJob(t, id+1), script("true"))
	}
	for range 3 {
		if report := s.report(); report.Drain != "" {
			t.Error(report.Drain)
		}
	}
}
