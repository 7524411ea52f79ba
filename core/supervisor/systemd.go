package supervisor

import (
	"cmp"
	"context"
	"os"
	"strconv"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/rowelhq/rowel/core/internal/retry"
)

// notifyInterval is how often TellManager reads the probes.
const notifyInterval = 250 * time.Millisecond

// TellManager reports this process's state to systemd until ctx is done, and then returns nil. It sends READY once
// ready returns "ok", and ready's word as the unit's status. It feeds systemd's watchdog while live returns "ok".
// Without systemd it only waits.
//
// The process may be a guarded child, so its unit needs NotifyAccess=all.
func TellManager(ctx context.Context, live, ready func() string) error {
	timeLimit := watchdogTimeout()
	every := min(notifyInterval, cmp.Or(timeLimit/4, notifyInterval))
	var reported string
	var fed time.Time
	for {
		if word := ready(); word != reported {
			reported = word
			state := "STATUS=readyz: " + word
			switch word {
			case "ok":
				state += "\n" + daemon.SdNotifyReady
			case "stopping":
				state += "\n" + daemon.SdNotifyStopping
			}
			notify(state)
		}
		watchdogDue := timeLimit > 0 && time.Since(fed) >= timeLimit/4
		if watchdogDue && live() == "ok" {
			fed = time.Now()
			notify(daemon.SdNotifyWatchdog)
		}
		if !retry.Tick(ctx, every) {
			return nil
		}
	}
}

// EndStart tells systemd that the start is over, for a process that is going to exit 0 without having been ready.
// systemd would take that exit for a failure, and start it again.
func EndStart() { notify(daemon.SdNotifyReady) }

// notify sends a state to systemd, if present. It ignores errors: systemd applies its own timeouts.
func notify(state string) { _, _ = daemon.SdNotify(false, state) }

// watchdogTimeout returns the unit's WatchdogSec, or 0 if it has none. It ignores WATCHDOG_PID, which names the guard.
func watchdogTimeout() time.Duration {
	microseconds, err := strconv.ParseUint(os.Getenv("WATCHDOG_USEC"), 10, 62)
	if err != nil {
		return 0
	}
	return time.Duration(microseconds) * time.Microsecond
}
