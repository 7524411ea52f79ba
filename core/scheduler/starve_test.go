package scheduler_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestNobodyStarvesUnderBackfill keeps a cluster full of narrow jobs that could always take what
// becomes free, and has wide ones among them that need all of it.
func TestNobodyStarvesUnderBackfill(t *testing.T) {
	testenv.Slow(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(t, size(4, 0), size(4, 0), size(4, 0))
	sched := c.scheduler(scheduler.Config{}, newPolicy("easy@1", easy), newPolicy("fallback@1", easy))
	ends := map[core.JobID]time.Time{}
	var longest time.Duration
	wide := 0
	for range 1500 {
		for narrow := 0; narrow < 3; narrow++ {
			if c.store.View().Counts().Of(core.JobPending) < 20 {
				c.submit(uint32(1+random.IntN(3)), func(s *core.JobSpec) { s.TimeLimit = time.Duration(10+random.IntN(110)) * time.Minute })
			}
		}
		if random.IntN(40) == 0 {
			c.submit(4, onNodes(3))
		}
		if _, err := sched.Cycle(t.Context()); err != nil {
			t.Fatal(err)
		}
		var next time.Time
		for job := range c.store.View().Allocated() {
			if ends[job.ID].IsZero() {
				ends[job.ID] = c.now.Add(time.Duration(1+random.Int64N(int64(job.Spec.TimeLimit/time.Minute))) * time.Minute)
				longest = max(longest, c.now.Sub(job.SubmittedAt))
				if job.Spec.Nodes == 3 {
					wide++
				}
			}
			if next.IsZero() || ends[job.ID].Before(next) {
				next = ends[job.ID]
			}
		}
		c.now = next
		for _, job := range slices.Collect(c.store.View().Allocated()) {
			if !ends[job.ID].After(c.now) {
				c.end(job.ID)
			}
		}
	}
	// Twenty jobs of two hours at most are ahead of anyone, and all of them could run one by one.
	if longest > 48*time.Hour || wide < 10 {
		t.Errorf("a job waited %v, and %d wide ones started", longest, wide)
	}
	t.Logf("%d wide jobs started, and nobody waited longer than %v", wide, longest)
}
