package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// BenchmarkHostilePolicy measures what a policy does to the heartbeats of three controllers that
// computes until its deadline in every cycle, beside the embedded one: the longest time that the leader was without an
// answer from a follower, and its longest pause to collect garbage. A heartbeat is due every 50 to 100 ms.
func BenchmarkHostilePolicy(b *testing.B) {
	for _, policy := range []string{"embedded", "loop"} {
		b.Run(policy, func(b *testing.B) {
			extra := ""
			if policy != "embedded" {
				extra = fmt.Sprintf("plugins {\n  policy = %q\n  deadline = \"1s\"\n  strikes = 1000000\n}\n", buildGuest(b, "policies/"+policy))
			}
			c := newCluster(b, 3, extra)
			c.addAgent("n1", 1)
			leader := c.leader()
			busy := c.script("busy", "sleep 600")
			ids := c.submit(busy, busy)
			var silent, pause float64
			began := time.Now()
			for b.Loop() {
				ids = append(ids, c.submit(busy)...) // there is always something to decide
				for range 50 {
					silent = max(silent, leader.metric(b, "rowel_member_silent_seconds"))
					time.Sleep(2 * time.Millisecond)
				}
			}
			pause = leader.metric(b, `go_gc_duration_seconds{quantile="1"}`)
			b.ReportMetric(1000*silent, "longest-silence-ms")
			b.ReportMetric(1000*pause, "longest-pause-ms")
			b.ReportMetric(leader.metric(b, `rowel_scheduler_seconds_total{phase="policy"}`)/time.Since(began).Seconds(), "share-computing")
			b.ReportMetric(0, "ns/op")
			if c.leader() != leader {
				b.Error("another controller leads now")
			}
			for _, id := range ids { // what runs would outlive its agent
				if _, err := c.client.Cancel(b.Context(), core.JobSelection{Refs: []core.JobRef{{ID: id}}}); err != nil {
					b.Error(err)
				}
			}
			c.finish(ids[0], hangTimeout)
		})
	}
}
