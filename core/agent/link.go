package agent

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// maxRedirects is how many redirects are followed without a pause: during an election two controllers may name each
// other.
const maxRedirects = 2

// warningInterval is how often the log says that no leader can be found.
const warningInterval = 30 * time.Second

// Link keeps a node connected to the current leader.
type Link struct {
	Controllers []string // API addresses, asked in turn; the leader may be at another
	// Converse runs one session with the controller at an address. It returns whether the controller accepted the
	// node's registration, and why the stream ended.
	Converse func(ctx context.Context, address string) (welcomed bool, err error)
	Logger   hclog.Logger

	discovery Discovery // may be nil
}

// Discovery is a list of controllers that follows the cluster's membership.
type Discovery interface {
	Addresses() []string // never empty
	Learn(addresses []string)
}

// Keep finds the leader and runs a session with it, and repeats that until ctx is done.
func (l *Link) Keep(ctx context.Context) { l.run(ctx, defaultTiming()) }

func (l *Link) run(ctx context.Context, pace timing) {
	var (
		next        int                      // in Controllers
		leader      string                   // named by the last one asked
		last        string                   // the last one asked
		redirects   int                      // followed since the last pause
		lastWarning time.Time                // when the last warning was logged
		refusals    = map[string]time.Time{} // by address: when its refusal was last logged
	)
	backoff := retry.New(pace.backoffMin, pace.backoffMax, retry.FullJitter)
	busy := retry.New(pace.busyMin, pace.busyMax, retry.FullJitter)
	for ctx.Err() == nil {
		address, redirected := leader, leader != ""
		if address == "" {
			if l.discovery != nil {
				l.Controllers = l.discovery.Addresses()
			}
			if l.Controllers[next%len(l.Controllers)] == last { // another attempt there would take a whole timeout
				next++
			}
			address = l.Controllers[next%len(l.Controllers)]
			next++
		}
		last = address
		began := time.Now()
		welcomed, err := l.Converse(ctx, address)
		if ctx.Err() != nil {
			return
		}
		leader = ""
		if welcomed && time.Since(began) > pace.steady {
			backoff.Reset()
			busy.Reset()
			redirects = 0
		}
		var elsewhere *NotLeaderError
		if errors.As(err, &elsewhere) {
			leader = elsewhere.Leader
		}
		switch {
		case elsewhere != nil && !welcomed:
			l.Logger.Debug("controller is not the leader", "addr", address, "leader", leader)
		case !welcomed && isRefusal(err):
			if time.Since(refusals[address]) > warningInterval {
				refusals[address] = time.Now()
				l.Logger.Error("registration refused, running jobs are not affected", "addr", address, "error", err)
			}
		case welcomed || time.Since(lastWarning) > warningInterval:
			lastWarning = time.Now()
			l.Logger.Warn("no connection to the leader, jobs keep running", "addr", address, "error", err)
		}
		if leader != "" && redirects < maxRedirects {
			redirects++
			continue
		}
		redirects = 0
		delay := backoff.Next()
		if !welcomed && core.KindOf(err) == core.Exhausted {
			// Frequent retries of a whole cluster would keep the controller overloaded.
			delay = busy.Next()
			if redirected {
				leader = address
			}
		}
		if !retry.Sleep(ctx, delay) {
			return
		}
	}
}

// isRefusal reports whether an error needs an administrator rather than another try.
func isRefusal(err error) bool {
	kind := core.KindOf(err)
	return kind == core.Denied || kind == core.Conflict || kind == core.Invalid
}
