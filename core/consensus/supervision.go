package consensus

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// superviseCore adds the core's loops to Config.Loops, and returns the monitor's.
//
// The monitor detects stalls of Raft's main loop, Apply and the stores, since it knows of restores and slow entries.
// For those, the watchdog only locates the hang. For the monitor itself, the watchdog is the only detector.
func (m *Member) superviseCore() (monitor *watchdog.Loop) {
	loops := m.cfg.Loops
	hangs := func(kind string) func() (string, bool) {
		return func() (string, bool) {
			_, found := m.stalls.Hangs(kind)
			return "", found
		}
	}
	loops.Loop(failstop.LoopRaft, watchdog.Core).With(watchdog.Rules{
		Stuck:    hangs(DeathStalledMainLoop),
		Function: "github.com/hashicorp/raft.(*Raft).run",
	})
	loops.Loop(failstop.LoopApply, watchdog.Core).With(watchdog.Rules{
		Stuck:    hangs(DeathStalledStateMachine),
		Function: "github.com/hashicorp/raft.(*Raft).runFSM",
	})
	// The operation's name locates this hang. A stack sample would stop all goroutines permanently if the store waits
	// for a mapped page.
	loops.Loop(failstop.LoopStore, watchdog.Core).With(watchdog.Rules{
		Stuck: func() (string, bool) { return m.stalls.Hangs(DeathStalledStore) },
	})
	return loops.Loop("monitor", watchdog.Core).With(watchdog.Rules{
		Limit: m.cfg.Timing.Stall,
		Fatal: m.failForMonitor,
	})
}

func (m *Member) failForMonitor(stall watchdog.Stall) {
	if m.server.Failure.Failed() || m.server.Stopping.Load() {
		return
	}
	cause := fmt.Errorf("the monitor has made no progress for %s", time.Since(stall.Since).Round(time.Millisecond))
	go m.server.Failure.Fail(DeathStalledMonitor, cause, stall.Since) // closing the port takes locks
}
