package probe

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	reportInterval = 250 * time.Millisecond
	stalledAfter   = time.Second     // without a report
	deadAfter      = 5 * time.Second // likewise
)

// Report sends the checks to a Relay until ctx is done: after each change, and periodically as a heartbeat.
func (p *Probe) Report(ctx context.Context, to io.Writer) error {
	reports := json.NewEncoder(to)
	for {
		if err := reports.Encode(p.current().checks); err != nil {
			return fmt.Errorf("report to the probe server: %w", err)
		}
		select {
		case <-p.changes:
		case <-time.After(retry.UntilTick(reportInterval)):
		case <-ctx.Done():
			return nil
		}
	}
}

// Relay serves the probes of another process from its reports. While all threads of a Go process are busy, it polls its
// sockets only every 10 ms; an idle process responds at once.
type Relay struct {
	last          atomic.Pointer[received]
	stalled, dead time.Duration // see Tolerate
}

// received is a report with its time of arrival.
type received struct {
	*report
	at time.Time // zero before the first report and after the last, when no timeout applies
}

// NewRelay returns a relay that is neither live nor ready until the first report, so that a startup probe detects a
// start that hangs.
func NewRelay() *Relay {
	first := answersFor(nil)
	first.live = answer{word: Joining, verbose: verbose(Livez, Joining, nil, nil)}
	r := &Relay{}
	r.last.Store(&received{report: first})
	return r
}

// Tolerate raises the times without a report after which the other process counts as stalled (default 1 s) and as dead
// (default 5 s). Clients get twice the first to send a request, because a kubelet that is short of CPU counts a closed
// connection as a failed probe. Call it before Serve.
func (r *Relay) Tolerate(stalled, dead time.Duration) {
	r.stalled = min(stalled, dead/2)
	r.dead = dead
}

// Follow reads reports until the stream ends. The other process has then exited, and the relay reports Dead.
func (r *Relay) Follow(from io.Reader) {
	reports := json.NewDecoder(from)
	for {
		var checks []checkState
		if err := reports.Decode(&checks); err != nil {
			r.last.Store(&received{report: reportOf(Dead)})
			return
		}
		r.last.Store(&received{report: answersFor(checks), at: time.Now()})
	}
}

// Serve is like [Probe.Serve].
func (r *Relay) Serve(ctx context.Context, listener net.Listener) error {
	return serve(ctx, listener, r.Handler(), max(ioTimeout, 2*r.stalled))
}

// Handler is like [Probe.Handler].
func (r *Relay) Handler() http.Handler { return handler(r.answers) }

// answers returns the last report, or Stalled or Dead if it is too old.
func (r *Relay) answers() *report {
	last := r.last.Load()
	silence := time.Since(last.at)
	switch {
	case last.at.IsZero() || silence < max(stalledAfter, r.stalled):
		return last.report
	case silence < max(deadAfter, r.dead):
		return reportOf(Stalled)
	default:
		return reportOf(Dead)
	}
}

// reportOf returns the responses for a process that has stopped reporting.
func reportOf(word Word) *report { return answersFor([]checkState{{Name: "process", Word: word}}) }
