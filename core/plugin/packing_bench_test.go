package plugin

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testguest"
)

// BenchmarkSharedGPUs compares pack-gpu with the default policy, within the default limits, on 5,000 nodes of eight shared
// GPUs with 20,000 running and 10,000 pending jobs. Hardly two nodes or jobs are alike.
func BenchmarkSharedGPUs(b *testing.B) {
	rng, id := rand.New(rand.NewPCG(1, 1)), uint64(0)
	job := func() sdktest.Job {
		id++
		j := sdktest.Job{ID: id, CPUs: 1 + rng.Uint32N(16), Memory: 1000 * (1 + rng.Uint32N(32)), Gres: "gpu:1"}
		if id%2 == 0 {
			j.Gres = fmt.Sprint("shard:", 1+rng.IntN(19))
		}
		return j
	}
	c := sdktest.New().Nodes(5000, 96, 384_000)
	for n := range 5000 {
		c.Offer("gpu:8,shard:160", n).Run(job(), n).Run(job(), n).Run(job(), n).Run(job(), n).Queue(job(), job())
	}
	p, policy := c.Picture(), load(b, testguest.Module(b, "plugins/policy/pack-gpu"), Limits{})
	compare(b, side{"default", cycleOf(b, load(b, Embedded(), Limits{}), p)}, side{"policy", cycleOf(b, policy, p)})
	b.ReportMetric(float64(policy.Stats().LastFuel), "fuel")
}
