package automation

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
)

// machine is an executor in the site's time. A test says when and how each run ends.
type machine struct {
	*Executor
	s      *site
	active map[*run]*core.CommandCall
}

func (s *site) executor() *Executor {
	x := &Executor{
		View: s.store.View, Clock: func() time.Time { return s.now }, Proposer: s, Logger: hclog.NewNullLogger(),
		Barrier: func(context.Context) error { return nil },
	}
	x.reset()
	return x
}

func (s *site) machine() *machine {
	m := &machine{s.executor(), s, map[*run]*core.CommandCall{}}
	for _, r := range s.runners {
		r.Runs = m
	}
	return m
}

// pass is site.pass with the executor. It returns the commands that have begun, with their nodes.
func (m *machine) pass(d time.Duration) (begun []string) {
	m.s.t.Helper()
	for m.s.pass(d); ; m.s.pass(0) {
		var launched []*run
		commands, _ := m.step(m.View(), func(r *run) { r.cancel, launched = func() {}, append(launched, r) })
		for _, r := range launched {
			call := r.call
			if call.Power != "" {
				call = m.beginStep(m.s.t.Context(), call)
			}
			if call == nil {
				m.record(m.s.t.Context(), r, core.CommandOutcome{ID: r.call.ID}, false)
				continue
			}
			m.active[r], begun = call, append(begun, strings.TrimSpace(call.Command+" "+call.Nodes))
		}
		for _, command := range commands {
			m.s.must(command)
		}
		if len(commands)+len(launched) == 0 {
			return begun
		}
	}
}

func (m *machine) begins(d time.Duration, want ...string) {
	m.s.t.Helper()
	if got := m.pass(d); !slices.Equal(got, want) {
		m.s.t.Fatalf("begun: %q, want %q", got, want)
	}
}

// exit ends the running commands with the status that a function gives; below 0 they run on.
func (m *machine) exit(status func(*core.CommandCall) int32) {
	for r, call := range m.active {
		outcome := core.CommandOutcome{ID: call.ID, ExitCode: status(call)}
		if outcome.ExitCode > 0 {
			outcome.Error = fmt.Sprint("exit status ", outcome.ExitCode)
		}
		if outcome.ExitCode >= 0 {
			m.record(m.s.t.Context(), r, outcome, false)
			delete(m.active, r)
		}
	}
}

func succeed(*core.CommandCall) int32 { return 0 }

func (m *machine) inState(state core.RunState) (ids []string) {
	for _, run := range m.Runs() {
		if run.State == state {
			ids = append(ids, run.ID)
		}
	}
	return ids
}

func TestCommandGetsItsInput(t *testing.T) {
	x := &Executor{Commands: []program.Command{{Name: "x", Argv: []string{"/bin/sh", "-c", `echo "$ROWEL_IDEMPOTENCY_KEY $0 $(cat)"`}}}}
	outcome, _ := x.execute(t.Context(), &core.CommandCall{ID: "7", Command: "x", Nodes: "n[1-2]", Stdin: "$HOME"})
	if outcome != (core.CommandOutcome{ID: "7", Output: "7 n[1-2] $HOME\n"}) {
		t.Errorf("outcome %+v", outcome)
	}
}

func TestCallThatAnOutageHasKeptFromStartingIsRepeated(t *testing.T) {
	s := newSite(t, 1)
	s.shipped("power", `{"idle_seconds": 0}`)
	s.pass(0)
	m := s.machine()
	if begun := m.pass(0); len(begun) != 1 {
		t.Fatalf("the runs %v have begun", begun)
	}
	for _, r := range m.runs {
		m.record(t.Context(), r, core.CommandOutcome{ID: r.call.ID, ExitCode: -1, Error: "cannot start"}, true)
		if r.call.Retry || r.outcome != nil || r.failures != 1 {
			t.Errorf("the run has the outcome %+v after %d failures", r.outcome, r.failures)
		}
	}
}

func TestRebootFallsBackToTheController(t *testing.T) {
	s := newSite(t, 1)
	s.must(core.RebootNodes{Names: []string{"n0"}, Reboot: core.Reboot{By: "root", Reason: "kernel", Next: core.RebootThenDrain}})
	call, x := slices.Collect(s.store.View().CommandCalls())[0], s.executor()
	x.RunOnNode = func(context.Context, *core.CommandCall) (core.CommandOutcome, error) {
		return core.CommandOutcome{}, core.Errorf(core.NotFound, "the agent lacks it")
	}
	if outcome, _ := x.execute(t.Context(), call); outcome.Error != "the agent lacks it" {
		t.Errorf("without any command: %+v", outcome)
	}
	x.Commands = []program.Command{{Name: core.RebootCommand, Argv: []string{"/bin/echo"}}}
	if outcome, _ := x.execute(t.Context(), call); outcome.Output != "n0\n" {
		t.Errorf("with the controller's command: %+v", outcome)
	}
	s.boot("n0")
	if outcome, _ := x.execute(t.Context(), call); outcome.Output != "" || s.node("n0").DrainReason != "kernel" {
		t.Errorf("after the reboot: %+v, node %+v", outcome, s.node("n0"))
	}
}

func TestStalledLeaderStartsNoPowerCommand(t *testing.T) {
	s := newSite(t, 1)
	s.shipped("power", `{"idle_seconds": 0}`)
	s.pass(0)
	x, touched := s.executor(), filepath.Join(t.TempDir(), "touched")
	x.Commands = []program.Command{{Name: "suspend", Argv: []string{"/bin/touch", touched}}}
	call := slices.Collect(s.store.View().CommandCalls())[0]
	x.execute(t.Context(), call)
	if err := os.Remove(touched); err != nil {
		t.Fatalf("a leader that is not stalled did not run the command: %v", err)
	}
	x.Barrier = func(context.Context) error { // another leader has run the command meanwhile
		s.finishCalls("")
		return nil
	}
	x.execute(t.Context(), call)
	if _, err := os.Stat(touched); err == nil {
		t.Error("the command has run twice")
	}
}

func TestResumeCommandLearnsItsJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.cloud("c[0-4]")
	s.shipped("power", `{}`)
	s.pass(0)
	wide := s.submit(3, func(spec *core.JobSpec) { spec.Exclusive = true })
	indices, _ := core.ParseArray("1-2")
	array := s.submit(1, func(spec *core.JobSpec) { spec.Array, spec.Nice = indices, 1 })
	s.pass(0)
	x := s.executor()
	x.Commands = []program.Command{{Name: "resume", Argv: []string{"/bin/sh", "-c", `echo "$SLURM_RESUME_FILE"; cat "$SLURM_RESUME_FILE"`}}}
	outcome, _ := x.execute(t.Context(), slices.Collect(s.store.View().CommandCalls())[0])
	path, text, _ := strings.Cut(outcome.Output, "\n")
	var file struct {
		All  string `json:"all_nodes_resume"`
		Jobs []map[string]any
	}
	if err := json.Unmarshal([]byte(text), &file); err != nil {
		t.Fatal(err, outcome)
	}
	got := []string{file.All}
	for _, job := range file.Jobs {
		got = append(got, fmt.Sprintln(job["job_id"], job["nodes_alloc"], job["nodes_resume"], job["oversubscribe"], job["partition"]))
	}
	want := []string{"c[0-3]", fmt.Sprintln(wide, "c[0-1],n0 c[0-1] NO main"), fmt.Sprintln(array, "c2 c2 OK main"), fmt.Sprintln(array, "c3 c3 OK main")}
	if !slices.Equal(got, want) {
		t.Errorf("the file says %q, want %q", got, want)
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("the file is left behind")
	}
}

func TestRunsOfOneNodeKeepTheirOrder(t *testing.T) {
	s := newSite(t, 3)
	run := func(command string, nodes ...string) abi.Action {
		return abi.Action{Kind: abi.ActionRun, Command: command, Nodes: nodes, Retry: true}
	}
	s.once([]string{"command:a", "command:b", "command:c"}, run("a", "n0"), run("b", "n0", "n1"), run("c", "n1"), run("c", "n2"))
	m := s.machine()
	m.begins(0, "a n0", "c n2")
	m.exit(func(*core.CommandCall) int32 { return 1 })
	m.begins(0, "b n[0-1]") // a failing run gives up its nodes
	m.begins(time.Minute, "c n2")
	m.exit(succeed)
	m.begins(0, "c n1", "a n0")
}

func TestRejectedRecordsHoldBackNoOthers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := newSite(t, 8)
	s.shipped("export", `{}`)
	m, exported, rejected := s.machine(), 0, `"name":"bad"`
	receive := func(rounds int) {
		for range rounds {
			m.pass(10 * time.Second)
			m.exit(func(call *core.CommandCall) int32 {
				if strings.Contains(call.Stdin, rejected) {
					return 22
				}
				exported += strings.Count(call.Stdin, "\n")
				return 0
			})
		}
	}
	finish := func(names ...string) {
		var jobs []core.JobID
		for _, name := range names {
			jobs = append(jobs, s.submit(1, func(spec *core.JobSpec) { spec.Name = name }))
		}
		s.pass(0)
		for _, id := range jobs {
			s.end(id, core.JobCompleted)
		}
		m.pass(time.Second)
	}
	finish("bad", "a", "b", "bad", "c", "bad", "bad", "d") // in one run
	receive(60)
	for range maxQueued {
		finish("bad")
		receive(1)
	}
	finish("e")
	receive(2)
	const bad = maxQueued + 4
	if failing := m.inState(core.RunRetrying); exported != 5 || len(failing) != bad || len(m.Warnings()) != 1 {
		t.Fatalf("%d jobs are exported and %d runs fail; warnings %q", exported, len(failing), m.Warnings())
	}

	m.exit(func(*core.CommandCall) int32 { return 22 })
	s.must(core.ControlRuns{Verb: core.SkipRuns, IDs: m.inState(core.RunRetrying)[:4], By: "root"})
	s.must(core.DeactivatePlugin{Name: "export", By: "root"})
	s.failover()
	skipped := m.inState(core.RunSkipped)
	if _, err := s.Propose(t.Context(), core.ControlRuns{Verb: core.ReplayRuns, IDs: skipped}); len(skipped) != bad || core.CodeOf(err) != "run_not_granted" {
		t.Fatalf("%d runs are kept, and their replay gives %v", len(skipped), err)
	}
	s.must(core.ActivatePlugin{Plugin: core.PluginRef{Name: "export", Version: "1.0.0"}, Grants: []string{"command:export"}, By: "root"})
	s.must(core.ControlRuns{Verb: core.ReplayRuns, IDs: skipped})
	rejected = "nothing"
	receive(bad)
	if exported != 5+bad || len(m.Runs()) != 0 {
		t.Errorf("after the replay, %d jobs are exported and %d runs are left", exported, len(m.Runs()))
	}
}

func TestFailedRunIsKeptForAWeek(t *testing.T) {
	s := newSite(t, 0)
	fail := abi.Action{Kind: abi.ActionRun, Command: "a", Stdin: "ticket"}
	queue := s.once([]string{"command:a"}, fail)
	m := s.machine()
	for _, wait := range []time.Duration{0, 4 * 24 * time.Hour, 4 * 24 * time.Hour} {
		m.begins(wait, "a")
		m.exit(func(*core.CommandCall) int32 { return 1 })
		m.pass(0)
		*queue = []abi.Action{fail}
	}
	if runs := m.Runs(); len(runs) != 2 || runs[0].State != core.RunFailed || runs[0].Stdin != "ticket" || runs[0].Error != "exit status 1" {
		t.Errorf("%+v", runs)
	}
}
