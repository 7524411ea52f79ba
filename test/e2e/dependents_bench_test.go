package e2e

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkArrayWithDependents runs arrays of 1,000 short jobs in turns on two clusters. On one, 5,000 held jobs wait
// for each array. xPlain is the ratio of the controllers' CPU times, from the array's release until the last dependent is free.
func BenchmarkArrayWithDependents(b *testing.B) {
	run := func(c *cluster, dependents int) (cpuSeconds float64) {
		id := strings.TrimSpace(c.rowel("submit", "--parsable", "--hold", "--array=1-1000", "-o/dev/null", "-D", c.dir, "--wrap", "true"))
		array, err := strconv.ParseUint(id, 10, 64)
		if err != nil {
			b.Fatal(err)
		}
		dependent := c.script("dependent", "")
		dependent.Spec.Hold = true
		dependent.Spec.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: core.JobID(array)}}}}
		submitted, err := c.client.Submit(b.Context(), api.NewRequestKey(), slices.Repeat([]core.Submission{dependent}, dependents))
		if err != nil {
			b.Fatal(err)
		}
		last, controller := core.JobRef{ID: slices.Max(submitted.Jobs)}, c.replicas[0].daemon()
		before := cpuSecondsOf(controller)
		c.rowel("release", id)
		eventually(b, hangTimeout, "the last dependent is free", func() bool {
			jobs, _, err := c.client.Job(b.Context(), last, false)
			return err == nil && jobs[0].Awaits == nil
		})
		cpuSeconds = cpuSecondsOf(controller) - before
		c.rowel("cancel", "--name", "dependent")
		return cpuSeconds
	}
	plain, awaited := newCluster(b, 1, ""), newCluster(b, 1, "")
	plain.addAgent("n1", 8)
	awaited.addAgent("n1", 8)
	var without, with float64
	for b.Loop() {
		without, with = without+run(plain, 1), with+run(awaited, 5000)
	}
	b.ReportMetric(with/without, "xPlain")
}
