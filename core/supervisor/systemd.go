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

// managerEvery is how often the words for the service manager are looked at.
const managerEvery = 250 * time.Millisecond

// TellManager tells systemd how this process does until ctx is done: that it is ready once
// ready says "ok", in its status why it is not, and, while live says "ok", what the watchdog
// waits for. Started by anything else it only waits. It is a task; its error is nil.
//
// The process may be a guarded child: its unit needs NotifyAccess=all.
func TellManager(ctx context.Context, live, ready func() string) error {
	patience := watchdogPatience()
	every := min(managerEvery, cmp.Or(patience/4, managerEvery))
	var said string
	var fed time.Time
	for {
		if word := ready(); word != said {
			said = word
			state := "STATUS=readyz: " + word
			switch word {
			case "ok":
				state += "\n" + daemon.SdNotifyReady
			case "stopping":
				state += "\n" + daemon.SdNotifyStopping
			}
			tell(state)
		}
		if patience > 0 && time.Since(fed) >= patience/4 && live() == "ok" {
			fed = time.Now()
			tell(daemon.SdNotifyWatchdog)
		}
		if !retry.Tick(ctx, every) {
			return nil
		}
	}
}

// tell sends to the manager if there is one. One that does not listen will act by itself.
func tell(state string) { _, _ = daemon.SdNotify(false, state) }

// watchdogPatience returns after which silence the manager ends the process; 0: never. The
// variable that goes with this one names the main process, which is our parent.
func watchdogPatience() time.Duration {
	microseconds, err := strconv.ParseUint(os.Getenv("WATCHDOG_USEC"), 10, 62)
	if err != nil {
		return 0
	}
	return time.Duration(microseconds) * time.Microsecond
}
