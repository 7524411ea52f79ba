package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

const torture = "ROWEL_TORTURE"

func seeded(t *testing.T) *rand.Rand {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// acknowledged collects the jobs that a controller said it has.
type acknowledged struct {
	mu    sync.Mutex
	names map[core.JobID]string // guarded by mu
	burst atomic.Bool           // clients submit without a pause
}

// duringBurst calls fault while clients submit as fast as they can, so that it meets requests in flight.
func (a *acknowledged) duringBurst(fault func()) {
	a.burst.Store(true)
	defer a.burst.Store(false)
	for n, began := a.count(), time.Now(); a.count() < n+8 && time.Since(began) < 5*time.Second; {
		time.Sleep(time.Millisecond)
	}
	fault()
}

func (a *acknowledged) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.names)
}

// submitUntil sends one job after the other from several clients, each with the key it
// would retry with, until ctx is done. Every job leaves a mark each time it runs.
func (c *cluster) submitUntil(ctx context.Context, clients int, got *acknowledged, marks string) *sync.WaitGroup {
	pause := submitPause
	if os.Getenv(torture) != "" {
		pause = 5 * time.Millisecond
	}
	var group sync.WaitGroup
	for w := range clients {
		group.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				name := fmt.Sprintf("w%d-%d", w, i)
				job := c.script(name, "echo ran >> "+marks+"/$SLURM_JOB_ID-$SLURM_JOB_NAME")
				submitted, err := c.client.Submit(context.WithoutCancel(ctx), api.NewRequestKey(), []core.Submission{job})
				if err != nil {
					c.t.Errorf("submit %s with retries: %v", name, err)
					return
				}
				got.add(submitted.Jobs[0], name)
				for began := time.Now(); time.Since(began) < pause && !got.burst.Load(); {
					time.Sleep(5 * time.Millisecond)
				}
			}
		})
	}
	return &group
}

func (a *acknowledged) add(id core.JobID, name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.names[id] = name
}

// submitPause spaces one client's submissions. Every job costs two process starts.
const submitPause = 80 * time.Millisecond

func marksDir(t *testing.T, c *cluster) string {
	t.Helper()
	dir := filepath.Join(c.dir, "marks")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkRanOnce waits for every acknowledged job and counts its marks.
func (c *cluster) checkRanOnce(got *acknowledged, marks string) {
	c.t.Helper()
	got.mu.Lock()
	defer got.mu.Unlock()
	if len(got.names) == 0 {
		c.t.Fatal("no submission was acknowledged")
	}
	deadline := time.Now().Add(2 * time.Minute)
	for id, name := range got.names {
		job := c.finish(id, time.Until(deadline))
		if job.Spec.Name != name {
			c.t.Errorf("job %d was acknowledged as %s and is now %s", id, name, job.Spec.Name)
		}
		if job.State != core.JobCompleted {
			c.t.Errorf("job %d ended %s (%s: %s)", id, job.State, job.Reason, job.Message)
		}
		text, err := os.ReadFile(filepath.Join(marks, fmt.Sprintf("%d-%s", id, name)))
		if ran := strings.Count(string(text), "ran"); ran != 1 {
			c.t.Errorf("job %d ran %d times (%v)", id, ran, err)
		}
	}
	c.t.Logf("%d acknowledged jobs ran once each", len(got.names))
}

// submitSome queues jobs that nothing can start: no agent is there.
func (c *cluster) submitSome(name string, n int) []core.JobID {
	c.t.Helper()
	var ids []core.JobID
	for i := range n {
		ids = append(ids, c.submit(c.script(fmt.Sprintf("%s-%d", name, i), ""))...)
	}
	return ids
}

// keepSubmitting submits until the returned function is called, which returns what was
// acknowledged. Refusals are expected: the controller is dying.
func (c *cluster) keepSubmitting() (stop func() []core.JobID) {
	c.t.Helper()
	return c.keepSubmittingOf(1 << 10)
}

func (c *cluster) keepSubmittingOf(scriptBytes int) (stop func() []core.JobID) {
	c.t.Helper()
	quit, done := make(chan struct{}), make(chan []core.JobID)
	client, err := api.New(c.addresses(), api.WithRetryTimeout(50*time.Millisecond))
	if err != nil {
		c.t.Fatal(err)
	}
	job := c.script("stream", "# "+strings.Repeat("x", scriptBytes))
	go func() {
		defer client.Close()
		var ids []core.JobID
		for {
			select {
			case <-quit:
				done <- ids
				return
			default:
			}
			ctx, cancel := timeout(c.t, time.Second)
			submitted, err := client.Submit(ctx, api.NewRequestKey(), []core.Submission{job})
			cancel()
			if err == nil {
				ids = append(ids, submitted.Jobs...)
			}
		}
	}()
	return func() []core.JobID {
		close(quit)
		return <-done
	}
}

// checkQueued makes sure that every job is still known.
func (c *cluster) checkQueued(ids []core.JobID) {
	c.t.Helper()
	jobs, err := c.client.Jobs(c.t.Context(), api.JobFilter{All: true})
	if err != nil {
		c.t.Fatal(err)
	}
	known := make(map[core.JobID]bool)
	for _, job := range jobs {
		known[job.ID] = true
	}
	for _, id := range ids {
		if !known[id] {
			c.t.Errorf("job %d was acknowledged and is gone", id)
		}
	}
}
