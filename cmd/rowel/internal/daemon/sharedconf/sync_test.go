package sharedconf

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

const warnings = `log { level = "warn" }`

// testLeader answers a daemon that runs in a synctest bubble.
type testLeader struct {
	mu       sync.Mutex
	settings *wire.SharedSettings        // guarded by mu
	isCutOff bool                        // guarded by mu
	hasTurn  bool                        // guarded by mu; of a controller that waits for a restart
	requests []*wire.SyncSettingsRequest // guarded by mu
}

func versionOf(number uint64, text string) *wire.SharedSettings {
	return &wire.SharedSettings{Id: fmt.Sprint(number), Version: number, Text: text}
}

func (l *testLeader) sync(_ context.Context, q *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = append(l.requests, q)
	if l.isCutOff {
		return nil, errors.New("unreachable")
	}
	return &wire.SyncSettingsResponse{Settings: l.settings, Restart: l.hasTurn}, nil
}

// requestsAfter makes a change, and returns the requests of the time that follows it.
func (l *testLeader) requestsAfter(change func(), wait time.Duration) []*wire.SyncSettingsRequest {
	l.mu.Lock()
	change()
	l.requests = nil
	l.mu.Unlock()
	advance(wait)
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.requests)
}

func advance(wait time.Duration) {
	time.Sleep(wait)
	synctest.Wait()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// openWith begins a start of the node's daemon with a stored copy.
func (n *testNode) openWith(daemon config.Daemon, stored Stored) *Follower {
	must(0, stored.write(Path(n.local, daemon)))(n.t)
	return n.openOnce(daemon)
}

func (n *testNode) openOnce(daemon config.Daemon) *Follower {
	return Open(n.local, daemon, func() (*config.Config, error) { return n.local, nil }, hclog.NewNullLogger())
}

// follow runs a follower until the test ends. The result closes if that asks for a restart.
func follow(t *testing.T, f *Follower, sync Sync) <-chan struct{} {
	restart := make(chan struct{})
	f.Started()
	go func() {
		if f.Run(t.Context(), sync, ControllerInterval) {
			close(restart)
		}
	}()
	synctest.Wait()
	return restart
}

func TestControllerRestartsForANewVersionOnlyInItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newTestNode(t, "").openWith(config.ControllerDaemon, Stored{Good: &Version{ID: "1", Number: 1}})
		leader := &testLeader{settings: versionOf(2, warnings)}
		restart := follow(t, f, leader.sync)
		advance(time.Minute)
		if isClosed(restart) || isClosed(f.Settled()) || !f.Report().GetPending() {
			t.Fatalf("before its turn, it reports %v", f.Report())
		}
		requests := leader.requestsAfter(func() { leader.hasTurn = true }, hurriedInterval)
		if len(requests) != 1 || !isClosed(restart) {
			t.Fatalf("it has not restarted after %v", requests)
		}
		if q := requests[0]; q.GetName() != "n1" || !q.GetController() || !q.GetJustStarted() {
			t.Errorf("it has asked with %v", q)
		}
	})
}

func TestControllerHurriesUntilItHasReportedAndHasAVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hurried = int(ControllerInterval / hurriedInterval)
		f := newTestNode(t, "").openOnce(config.ControllerDaemon)
		leader := &testLeader{isCutOff: true}
		follow(t, f, leader.sync)
		if got := leader.requestsAfter(func() {}, ControllerInterval); len(got) != hurried || isClosed(f.Settled()) {
			t.Errorf("without a leader: %d requests, settled %v", len(got), isClosed(f.Settled()))
		}
		if got := leader.requestsAfter(func() { leader.isCutOff = false }, ControllerInterval); len(got) != hurried || !isClosed(f.Settled()) {
			t.Errorf("without a version: %d requests, settled %v", len(got), isClosed(f.Settled()))
		}
		leader.requestsAfter(func() { leader.settings = versionOf(1, "# changes nothing") }, hurriedInterval)
		got := leader.requestsAfter(func() {}, 3*ControllerInterval)
		if len(got) != 3 || got[0].GetJustStarted() || got[0].GetReport().GetRunning() != 1 {
			t.Errorf("with a version: %v", got)
		}
	})
}

func TestControllerThatRefusesItsOnlyVersionDoesNotSettle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newTestNode(t, "").openOnce(config.ControllerDaemon)
		follow(t, f, (&testLeader{settings: versionOf(1, "key_of_a_later_release = 1")}).sync)
		advance(time.Minute)
		if isClosed(f.Settled()) {
			t.Errorf("it has settled with %v", f.Report())
		}
	})
}

func TestLoginNodeKeepsItsIntervalWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &testLeader{isCutOff: true}
		follow(t, newTestNode(t, "").openOnce(config.AgentDaemon), leader.sync)
		if got := leader.requestsAfter(func() {}, 3*ControllerInterval); len(got) != 3 || got[0].GetController() {
			t.Errorf("got %v", got)
		}
	})
}

func TestStartConfirmsTheVersionOnTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, "")
		follow(t, n.openWith(config.AgentDaemon, Stored{Next: &Version{ID: "1", Number: 1, Text: warnings}}), nil)
		if afterCrash := n.openOnce(config.AgentDaemon); afterCrash.Config.Log.Level != "warn" {
			t.Errorf("the next start reports %v", afterCrash.Report())
		}
	})
}

func TestAgentRestartsOnceTheFileOfARefusedVersionExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		epilog := filepath.Join(t.TempDir(), "epilog")
		f := newTestNode(t, "").openWith(config.AgentDaemon, Stored{Good: &Version{ID: "1", Number: 1}})
		restart := follow(t, f, nil)
		f.Offer(versionOf(2, fmt.Sprintf("hooks { epilog = %q }", epilog)))
		advance(time.Minute)
		if isClosed(restart) || f.Report().GetFailure() == "" {
			t.Fatalf("without the file, it reports %v", f.Report())
		}
		must(0, os.WriteFile(epilog, nil, 0o755))(t)
		advance(recheckInterval)
		if !isClosed(restart) {
			t.Errorf("with the file, it reports %v", f.Report())
		}
	})
}

func TestReportForgetsAMissingFileOnceItExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		program := filepath.Join(t.TempDir(), "program")
		good := &Version{ID: "1", Number: 1, Text: fmt.Sprintf(`command "c" { argv = [%q] }`, program)}
		f := newTestNode(t, "").openWith(config.AgentDaemon, Stored{Good: good})
		follow(t, f, nil)
		before := f.Report().GetMissing()
		must(0, os.WriteFile(program, nil, 0o755))(t)
		advance(recheckInterval)
		if after := f.Report().GetMissing(); len(before) != 1 || len(after) != 0 {
			t.Errorf("it reports %q, and then %q", before, after)
		}
	})
}

func TestAgentWaitsForTheControllersOnlyAtItsFirstStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, "")
		waits := func(leader *testLeader) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			n.openOnce(config.AgentDaemon).CatchUp(ctx, leader.sync)
			return ctx.Err() != nil
		}
		if !waits(&testLeader{isCutOff: true}) {
			t.Error("it starts before it has ever asked")
		}
		if waits(&testLeader{}) {
			t.Error("it waits for a cluster that has no shared settings")
		}
		if waits(&testLeader{isCutOff: true}) {
			t.Error("it waits again at its second start")
		}
	})
}
