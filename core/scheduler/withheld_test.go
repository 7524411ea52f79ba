package scheduler_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

func TestWithheldJobStartsOnlyAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(4, 0))
		named, other := c.submit(1), c.submit(1)
		var isDone atomic.Bool
		config := scheduler.Config{Withholds: func(job *core.Job) bool { return job.ID == named && !isDone.Load() }}
		honest := newPolicy("honest@1.0.0", firstFit)
		_, stop := run(t, c, config, honest, honest)
		defer stop()
		time.Sleep(time.Second)
		if len(c.nodesOf(named)) > 0 || len(c.nodesOf(other)) == 0 {
			t.Fatalf("the withheld job is on %v, and the other on %v", c.nodesOf(named), c.nodesOf(other))
		}
		isDone.Store(true)
		time.Sleep(200 * time.Millisecond)
		if len(c.nodesOf(named)) == 0 {
			t.Error("the job still waits")
		}
	})
}
