package e2e

// A test whose name begins with TestTimed asserts how long something takes. `make test-all` runs these tests last and
// one at a time, with no compiler or other test running. Such a test calls testenv.Timed and not t.Parallel, builds its
// plugins before it starts a cluster, and derives its bounds from the constants below. Add its watcher to
// mutation_test.go.

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// The timeouts of a timed cluster.
const (
	heartbeatTimeout = 500 * time.Millisecond
	stallTimeout     = 2 * time.Second
)

// The durations that the manual promises with those timeouts.
const (
	stallNotice  = heartbeatTimeout * 3 / 2 // of a hanging operation, until /readyz fails
	leaderGrace  = 6 * heartbeatTimeout     // a follower stays ready without a leader
	leaderLoss   = 3 * heartbeatTimeout     // until a follower gives up a silent leader
	guardSilence = time.Second              // of the controller process, until its guard fails /readyz
	exitTime     = time.Second              // from a detected fault to the exit
	guardExit    = time.Second              // until the guard exits in place of a process that cannot
)

// slack is added to each bound, for polling intervals and the kernel's scheduler.
const slack = time.Second

// newTimedCluster is newClusterWith with the timeouts above.
func newTimedCluster(t testing.TB, controllers int, raft, extra string, disks ...*disk) *cluster {
	t.Helper()
	timeouts := fmt.Sprintf("  heartbeat_timeout = %q\n  election_timeout = %[1]q\n  stall_timeout = %q\n  disk_reserve = \"0B\"\n",
		heartbeatTimeout, stallTimeout)
	return newClusterWith(t, controllers, timeouts+raft, extra, disks...)
}

// readyz returns the status code and the word of /readyz. The code is 0 if there is no complete answer.
func (r *replica) readyz(ctx context.Context) (code int, word string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.probes+"/readyz", nil)
	if err != nil {
		return 0, err.Error()
	}
	response, err := (&http.Client{Timeout: time.Second}).Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, strings.TrimSpace(string(body))
}

// departure records how a controller left service, in time since a fault.
type departure struct {
	r     *replica
	began time.Time

	polled  chan struct{} // closed when unready and word are final
	unready time.Duration // until the first 503; 0: the process ended without one
	word    string

	ended  chan struct{} // closed when exited is set
	exited time.Duration
}

// watchDeparture starts the clock, and polls /readyz until it answers 503 or the process ends. A refused connection or
// a timeout is not a 503. Call it just before the fault.
func (r *replica) watchDeparture() *departure {
	d := &departure{r: r, began: time.Now(), polled: make(chan struct{}), ended: make(chan struct{})}
	ctx, cancel := context.WithCancel(r.t.Context())
	done := r.done
	go func() {
		<-done
		d.exited = time.Since(d.began)
		close(d.ended)
		cancel()
	}()
	go func() {
		defer close(d.polled)
		for waitFor(ctx, 2*time.Millisecond) {
			if code, word := r.readyz(ctx); code == http.StatusServiceUnavailable {
				d.unready, d.word = time.Since(d.began), word
				return
			}
		}
	}()
	return d
}

// await reports whether done was closed within bound and slack of the fault, or by now if that is later.
func (d *departure) await(done <-chan struct{}, bound time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(max(time.Until(d.began.Add(bound+slack)), 10*time.Millisecond)):
		return false
	}
}

// wantUnready requires a 503 with this word within bound.
func (d *departure) wantUnready(word string, bound time.Duration) {
	t := d.r.t
	t.Helper()
	switch {
	case !d.await(d.polled, bound) || d.unready > bound+slack:
		t.Errorf("no 503 from %s within %v", d.r.name, bound+slack)
	case d.unready == 0:
		t.Errorf("no 503 from %s before it exited", d.r.name)
	case d.word != word:
		t.Errorf("no 503 %s from %s: it answered %s after %v", word, d.r.name, d.word, d.unready)
	default:
		t.Logf("503 %s after %v", word, d.unready)
	}
}

// wantExit requires this exit code within bound.
func (d *departure) wantExit(code int, bound time.Duration) {
	t := d.r.t
	t.Helper()
	switch {
	case !d.await(d.ended, bound) || d.exited > bound+slack:
		t.Fatalf("no exit %d of %s within %v", code, d.r.name, bound+slack)
	case d.r.cmd.ProcessState.ExitCode() != code:
		t.Fatalf("no exit %d of %s: it exited %d", code, d.r.name, d.r.cmd.ProcessState.ExitCode())
	default:
		t.Logf("exit %d after %v", code, d.exited)
	}
}
