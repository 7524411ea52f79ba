package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

var runMutations = flag.Bool("mutate", false, "run each timed test against a binary that lacks its watcher")

// mutation disables one watcher, or breaks one promise, in a copy of the source.
type mutation struct {
	name      string
	file      string // from the root of the source tree
	function  string // the start of its declaration, after "func "
	statement string // runs first in the function
	test      string // must fail
	says      string // in the failure
}

var mutations = []mutation{
	{"file-check", "core/consensus/internal/failstop/stall_watchdog.go", "(w *StallWatchdog) WatchFile(", "return", "TestTimedFailStop/removed", "no 503"},
	{"file-size", "core/consensus/internal/failstop/stall_watchdog.go", "(w *StallWatchdog) WatchFile(", "return", "TestTimedFailStop/truncated", "no 503"},
	{"log-errors", "core/consensus/internal/failstop/stores.go", "(l *LogStore) check(", "return err", "TestTimedFailStop/read-only", "no 503"},
	{"any-error", "core/consensus/internal/failstop/latch.go", "(l *Latch) Fail(", "return", "TestTimedFailStop/io-error", "no 503"},
	{"snapshot-errors", "core/consensus/internal/failstop/latch.go", "(l *Latch) Fail(", "if kind == DeathSnapshotStore || kind == DeathStateMachine { return }", "TestTimedFailStop/snapshot", "no 503"},
	{"listener", "core/consensus/internal/failstop/latch.go", "(l *Latch) Fail(", "if kind == DeathTransport { return }", "TestTimedFailStop/port", "no 503"},
	{
		name: "dead-probe", file: "core/probe/probe.go", function: "answersFor(", test: "TestTimedFailStop/removed", says: "no 503",
		statement: "for i := range checks { if checks[i].Word == Dead { checks[i].Word = OK } }",
	},
	{"exit", "core/supervisor/death.go", "(w DeathWatch) end(", "return", "TestTimedFailStop/removed", "no exit 70"},
	{"crash", "core/supervisor/guard.go", "judge(", `return status.ExitStatus(), ""`, "TestTimedCrashExits70", "no exit 70"},
	{"stall-notice", "core/consensus/internal/failstop/stall_watchdog.go", "(w *StallWatchdog) IsStalled(", "return false", "TestTimedStalledDisk", "no 503"},
	{"stall-timeout", "core/consensus/internal/failstop/stall_watchdog.go", "(w *StallWatchdog) Check(", "w.noticePause(time.Now()); return", "TestTimedStalledDisk", "no exit 70"},
	{"guard-exit", "core/supervisor/farewell.go", "overdue(", "return nil", "TestTimedStalledDisk", "no exit 70"},
	{"guard-silence", "core/probe/relay.go", "(r *Relay) answers(", "return r.last.Load().report", "TestTimedPausedControllerIsNotReady", "no 503"},
	{"leader-loss", "core/consensus/internal/health/monitor.go", "(mon *Monitor) hasLeader(", "if mon.caughtUp { return true }", "TestTimedLostQuorum", "no 503"},
	{"leader-grace", "core/consensus/internal/health/monitor.go", "(mon *Monitor) hasLeader(", "if !l.Leading && time.Since(r.LastContact()) > mon.HeartbeatTimeout/2 { return false }", "TestTimedSomeControllerStaysReady/SIGSTOP", "no controller was ready"},
	{"path-probes", "core/consensus/internal/health/paths.go", "(p *Paths) probe(", "return", "TestTimedReachability/both_ports", "still leads"},
	{"stranded-agents", "core/internal/reach/agents.go", "(a *Agents) Redirected(", "return", "TestTimedReachability/^agents", "still leads"},
	{"mass-silence", "core/health/loop.go", "(m *Monitor) silenceLimit(", "return m.config.DownAfter", "TestTimedReachability/nodes_reach", "NODE_FAIL"},
	{"policy-isolation", "core/controller/policies.go", "(f observedPolicy) Cycle(", "mutationLock.Lock(); defer mutationLock.Unlock()", "TestTimedFaultyPolicyStallsNoCommit/loop", "stalled"},
	{"policy-isolation", "core/controller/machine.go", "(m machine) Apply(", "mutationLock.Lock(); defer mutationLock.Unlock()", "", ""},
}

// mutationSupport is added to each mutated package.
const mutationSupport = `package %s

import (
	"os"
	"sync"
)

var (
	mutation     = os.Getenv("ROWEL_MUTATION")
	mutationLock sync.Mutex
)
`

// TestMutations shows that each timed test fails without its watcher: `make test-mutations`. One binary has all
// mutations, and its environment selects one. Without -mutate, the test only checks that they still fit the source.
func TestMutations(t *testing.T) {
	overlay := writeOverlay(t)
	if !*runMutations {
		return
	}
	binary, err := testenv.Build("mutant/rowel", nil, "-overlay", overlay, "./cmd/rowel")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutations {
		if m.test == "" { // it is a part of the mutation with the same name
			continue
		}
		t.Run(m.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run", m.test)
			cmd.Env = append(os.Environ(), binaryEnv+"="+binary, "ROWEL_MUTATION="+m.name)
			out, err := cmd.CombinedOutput()
			failure := regexp.MustCompile(`(?m)^ +\w+_test\.go:\d+: .*` + regexp.QuoteMeta(m.says) + `.*`).Find(out)
			switch {
			case err == nil && strings.Contains(string(out), "--- SKIP"):
				testenv.Missing(t, "the requirements of %s", m.test)
			case err == nil || failure == nil:
				t.Errorf("%s did not fail with %q:\n%s", m.test, m.says, out)
			default:
				t.Logf("%s fails: %s", m.test, strings.TrimSpace(string(failure)))
			}
		})
	}
}

// writeOverlay writes the mutated sources, and returns the file for `go build -overlay`.
func writeOverlay(t *testing.T) string {
	t.Helper()
	root, err := testenv.SourceDir()
	if err != nil {
		t.Fatal(err)
	}
	sources := map[string]string{}
	for _, m := range mutations {
		path := filepath.Join(root, m.file)
		if sources[path] == "" {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			sources[path] = string(text)
		}
		found := regexp.MustCompile(`(?m)^func ` + regexp.QuoteMeta(m.function) + `[^{]*\{`).FindStringIndex(sources[path])
		if found == nil {
			t.Fatalf("mutation %s: %s no longer has func %s", m.name, m.file, m.function)
		}
		sources[path] = fmt.Sprintf("%s if mutation == %q { %s };%s", sources[path][:found[1]], m.name, m.statement, sources[path][found[1]:])
		dir := filepath.Dir(path)
		sources[filepath.Join(dir, "mutation.go")] = fmt.Sprintf(mutationSupport, filepath.Base(dir))
	}
	dir, replace := t.TempDir(), map[string]string{}
	for path, text := range sources {
		replace[path] = writeFile(t, dir, fmt.Sprintf("%d.go", len(replace)), text, 0o644)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	return writeFile(t, dir, "overlay.json", string(overlay), 0o644)
}
