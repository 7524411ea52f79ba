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
	beatEvery    = 250 * time.Millisecond
	stalledAfter = time.Second // of silence
	deadAfter    = 5 * time.Second
)

// Report writes the checks for a Relay, at each change and now and then to say that this
// process runs, until ctx is done.
func (p *Probe) Report(ctx context.Context, to io.Writer) error {
	reports := json.NewEncoder(to)
	for {
		if err := reports.Encode(p.current().checks); err != nil {
			return fmt.Errorf("report to the probe server: %w", err)
		}
		select {
		case <-p.news:
		case <-time.After(retry.UntilTick(beatEvery)):
		case <-ctx.Done():
			return nil
		}
	}
}

// Relay answers for a Probe in another process, from what that one reports. Go looks at
// its sockets only every 10 ms while all its threads have work, and a process that has
// none answers at once.
type Relay struct {
	heard         atomic.Pointer[heard]
	stalled, dead time.Duration // see Tolerate
}

// heard is the last report.
type heard struct {
	*report
	at time.Time // zero: silence means nothing, before the first and after the last one
}

// NewRelay makes a relay that is neither live nor ready until it hears more, so that
// whoever watches a start sees one that hangs.
func NewRelay() *Relay {
	first := answersFor(nil)
	first.live = answer{Joining, verbose(Livez, Joining, nil, nil)}
	r := &Relay{}
	r.heard.Store(&heard{report: first})
	return r
}

// Tolerate raises the silences after which the other process counts as stalled, by default a second, and as dead, by
// default five. Clients get twice the first to send a request, since a kubelet that is short of CPU takes a closed
// connection for a failed probe. Call it before Serve.
func (r *Relay) Tolerate(stalled, dead time.Duration) { r.stalled, r.dead = min(stalled, dead/2), dead }

// Follow takes reports until they end. Then the other process has ended, and is dead.
func (r *Relay) Follow(from io.Reader) {
	reports := json.NewDecoder(from)
	for {
		var facts []fact
		if err := reports.Decode(&facts); err != nil {
			r.heard.Store(&heard{report: reportOf(Dead)})
			return
		}
		r.heard.Store(&heard{report: answersFor(facts), at: time.Now()})
	}
}

// Serve answers on the listener as Probe's does.
func (r *Relay) Serve(ctx context.Context, listener net.Listener) error {
	return serve(ctx, listener, r.Handler(), max(ioTimeout, 2*r.stalled))
}

// Handler answers as Probe's does.
func (r *Relay) Handler() http.Handler { return handler(r.answers) }

// answers returns the last report, or what its age says.
func (r *Relay) answers() *report {
	last := r.heard.Load()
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

// reportOf is what a process is said to be that says nothing itself.
func reportOf(word Word) *report { return answersFor([]fact{{"process", word}}) }
