package controller

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// BenchmarkSubmitBesideSnapshots measures how long durable submissions of one job take,
// one after the other, with many jobs in the queue: on a replica that does nothing else,
// and while it writes one snapshot after the other.
func BenchmarkSubmitBesideSnapshots(b *testing.B) {
	for _, jobs := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("jobs=", jobs), func(b *testing.B) {
			replica, _ := run(b, func(c *config.Config) { c.Raft.HeartbeatTimeout, c.Raft.ElectionTimeout = time.Second, time.Second })
			fill(b, replica, jobs)
			for _, snapshots := range []bool{false, true} {
				b.Run(fmt.Sprint("snapshots=", snapshots), func(b *testing.B) {
					ctx, cancel := context.WithCancel(b.Context())
					taken := make(chan int, 1)
					go func() { taken <- takeSnapshots(ctx, replica, snapshots) }()
					var took []time.Duration
					for b.Loop() {
						began := time.Now()
						submitOne(b, replica)
						took = append(took, time.Since(began))
					}
					cancel()
					slices.Sort(took)
					b.ReportMetric(float64(<-taken), "snapshots")
					b.ReportMetric(took[len(took)/2].Seconds()*1000, "p50-ms")
					b.ReportMetric(took[len(took)*99/100].Seconds()*1000, "p99-ms")
				})
			}
		})
	}
}

func fill(b *testing.B, replica *Controller, jobs int) {
	b.Helper()
	batch := slices.Repeat([]core.Submission{submission()}, core.MaxSubmissions)
	for n := 0; n < jobs; n += len(batch) {
		batch = batch[:min(len(batch), jobs-n)]
		if _, err := replica.member.Propose(b.Context(), core.SubmitJobs{RequestKey: api.NewRequestKey(), Jobs: batch}); err != nil {
			b.Fatal(err)
		}
	}
}

func submitOne(b *testing.B, replica *Controller) {
	b.Helper()
	command := core.SubmitJobs{RequestKey: api.NewRequestKey(), Jobs: []core.Submission{submission()}}
	if _, err := replica.member.Propose(b.Context(), command); err != nil {
		b.Fatal(err)
	}
}

// takeSnapshots takes snapshots until ctx is done, if it is to take any, and returns how
// many.
func takeSnapshots(ctx context.Context, replica *Controller, wanted bool) (taken int) {
	for wanted && ctx.Err() == nil {
		snapshot, _, err := replica.member.TakeSnapshot(ctx)
		if err != nil {
			return taken
		}
		_, _ = io.Copy(io.Discard, snapshot)
		_ = snapshot.Close()
		taken++
	}
	return taken
}
