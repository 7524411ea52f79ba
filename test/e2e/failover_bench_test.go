package e2e

import (
	"context"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkFailover measures how long a client that knows all three controllers waits
// for its next acknowledged write after the leader was killed, stood still, or handed leadership
// over because it was asked to stop.
func BenchmarkFailover(b *testing.B) {
	signal := func(s syscall.Signal) func(*replica) {
		return func(r *replica) { _ = syscall.Kill(r.daemon(), s) }
	}
	start := func(r *replica) { r.start() }
	for name, way := range map[string]struct{ end, back func(*replica) }{
		"kill":  {func(r *replica) { r.kill() }, start},
		"stop":  {func(r *replica) { r.stop() }, start},
		"pause": {signal(syscall.SIGSTOP), signal(syscall.SIGCONT)},
	} {
		b.Run(name, func(b *testing.B) {
			c := newCluster(b, 3, "")
			job := c.script("probe", "true")
			waits := make([]time.Duration, b.N)
			b.ResetTimer()
			for i := range b.N {
				leader := c.leader()
				began := time.Now()
				ended := make(chan struct{})
				go func() {
					defer close(ended)
					way.end(leader)
				}()
				waits[i] = c.longestWait(began, job)
				<-ended
				way.back(leader)
				eventually(b, hangTimeout, leader.name+" is ready again", leader.ready)
			}
			b.StopTimer()
			slices.Sort(waits)
			b.ReportMetric(milliseconds(waits[0]), "min-ms")
			b.ReportMetric(milliseconds(waits[len(waits)/2]), "p50-ms")
			b.ReportMetric(milliseconds(waits[len(waits)-1]), "max-ms")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// longestWait goes on submitting for three seconds and returns the longest time between
// two acknowledgements.
func (c *cluster) longestWait(began time.Time, job core.Submission) time.Duration {
	c.t.Helper()
	longest, last := time.Duration(0), began
	for time.Since(began) < 3*time.Second {
		if _, err := c.client.Submit(context.Background(), api.NewRequestKey(), []core.Submission{job}); err != nil {
			c.t.Fatal(err)
		}
		now := time.Now()
		longest, last = max(longest, now.Sub(last)), now
	}
	return longest
}
