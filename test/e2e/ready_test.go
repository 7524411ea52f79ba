package e2e

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// readiness follows what a load balancer sees of every controller. One that does not answer within a fifth of a second
// counts as unready, and so does the one that was taken away: the guard of a paused one answers ok for a second.
type readiness struct {
	lost   atomic.Pointer[replica]
	ready  []atomic.Bool
	fewest atomic.Int32 // controllers that were ready at once
	group  sync.WaitGroup
}

// watchReadiness asks every controller again and again until ctx ends.
func (c *cluster) watchReadiness(ctx context.Context) *readiness {
	r := &readiness{ready: make([]atomic.Bool, len(c.replicas))}
	r.fewest.Store(int32(len(c.replicas)))
	for i := range r.ready {
		r.ready[i].Store(true)
	}
	for i, replica := range c.replicas {
		r.group.Go(func() {
			client := http.Client{Timeout: 200 * time.Millisecond}
			for waitFor(ctx, 5*time.Millisecond) {
				response, err := client.Get("http://" + replica.probes + "/readyz")
				r.ready[i].Store(err == nil && response.StatusCode == http.StatusOK && r.lost.Load() != replica)
				if err == nil {
					response.Body.Close()
				}
				r.count()
			}
		})
	}
	return r
}

func (r *readiness) count() {
	n := int32(0)
	for i := range r.ready {
		if r.ready[i].Load() {
			n++
		}
	}
	for fewest := r.fewest.Load(); n < fewest && !r.fewest.CompareAndSwap(fewest, n); {
		fewest = r.fewest.Load()
	}
}

// TestTimedSomeControllerStaysReady takes the leader away in each way and
// brings it back: whoever sends requests to ready controllers always has one, and every
// request is answered.
func TestTimedSomeControllerStaysReady(t *testing.T) {
	testenv.Timed(t)
	ways := map[string]struct{ lose, restore func(*replica) }{
		"kill -9": {func(r *replica) { r.kill() }, func(r *replica) { r.start() }},
		"SIGTERM": {func(r *replica) { r.stop() }, func(r *replica) { r.start() }},
		"SIGSTOP": {func(r *replica) { r.signal(syscall.SIGSTOP) }, func(r *replica) { r.signal(syscall.SIGCONT) }},
	}
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			c := newTimedCluster(t, 3, "", "")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			seen := c.watchReadiness(ctx)
			for range 2 {
				old := c.leader()
				seen.lost.Store(old)
				way.lose(old)
				eventually(t, leaderLoss+leaderGrace, "another controller leads", func() bool {
					for _, r := range c.replicas {
						if r != old && r.leads() {
							return true
						}
					}
					return false
				})
				if _, err := c.client.Submit(ctx, api.NewRequestKey(), []core.Submission{c.script("between", "true")}); err != nil {
					t.Errorf("submit while %s is lost: %v", old.name, err)
				}
				way.restore(old)
				eventually(t, hangTimeout, old.name+" is ready again", old.ready)
				seen.lost.Store(nil)
				eventually(t, hangTimeout, old.name+" is seen to be ready", seen.ready[c.indexOf(old)].Load)
			}
			cancel()
			seen.group.Wait()
			t.Logf("fewest controllers ready at once: %d", seen.fewest.Load())
			if seen.fewest.Load() < 1 {
				t.Error("at some moment no controller was ready")
			}
		})
	}
}
