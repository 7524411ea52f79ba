package consensus

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/test/testenv"
)

// openSupervised runs in real time, because samples of goroutines do.
func openSupervised(t *testing.T, change func(*Config)) (*node, *watchdog.Watchdog) {
	testenv.Slow(t)
	t.Parallel()
	loops := &watchdog.Watchdog{Limit: time.Hour}
	cfg := config(t, "solo")
	cfg.Loops = loops
	change(&cfg)
	n := open(t, cfg)
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- loops.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		<-stopped
	})
	n.awaitReady(ReadyOK)
	return n, loops
}

func awaitStall(t *testing.T, loops *watchdog.Watchdog, loop, place string) {
	t.Helper()
	isFound := func(s watchdog.Stall) bool { return s.Loop == loop && strings.Contains(s.Where, place) }
	for deadline := time.Now().Add(testenv.Patience); !slices.ContainsFunc(loops.Stalls(), isFound); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s is not stuck in %s: %+v", loop, place, loops.Stalls())
		}
	}
}

// The log of a program that embeds a member may have no queue.
func TestMonitorThatHangsLosesReadinessAndIsDeath(t *testing.T) {
	n, loops := openSupervised(t, func(cfg *Config) { cfg.Timing.Stall = 8 * time.Second })
	n.server.Installing.Store(true)
	eventually(t, "the monitor's log line", func() bool { return strings.Contains(n.log.String(), "ready=restoring") })
	n.log.mu.Lock()
	defer n.log.mu.Unlock()
	n.server.Installing.Store(false) // the monitor stores the verdict ok, and then blocks
	n.awaitReady(ReadyStalled)
	awaitStall(t, loops, "monitor", "consensus.(*logBuffer).Write")
	if death := <-n.Died(); death.Kind != DeathStalledMonitor {
		t.Errorf("it died of %s: %v", death.Kind, death.Cause)
	}
}

// Raft's goroutine is found by its function, so this member must be alone in its process, as a controller's is.
func TestPlaceOfAMainLoopThatHangsIsFound(t *testing.T) {
	const alone = "ROWEL_TEST_ALONE"
	if os.Getenv(alone) == "" {
		testenv.Slow(t)
		t.Parallel()
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), alone+"=1")
		if output, err := child.CombinedOutput(); err != nil || !strings.Contains(string(output), "--- PASS") {
			t.Errorf("%v: %s", err, output)
		}
		return
	}
	n, loops := openSupervised(t, func(cfg *Config) { cfg.Timing.Stall = time.Hour })
	hang := make(chan struct{})
	defer close(hang)
	node := n.server.Raft.Load()
	node.RegisterObserver(raft.NewObserver(nil, true, func(*raft.Observation) bool {
		<-hang // on the main loop's goroutine
		return false
	}))
	node.AddNonvoter("x#1", "127.0.0.1:1", 0, time.Second)
	awaitStall(t, loops, "raft", "TestPlaceOfAMainLoopThatHangsIsFound")
}
