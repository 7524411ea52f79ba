package agent

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

func TestUsageSeriesIsBoundedAndKeepsSumsAndPeaks(t *testing.T) {
	const samples, every = 20_000, 5 * time.Second
	dir, attempt, began := spool.At(t.TempDir()), spool.Attempt{Job: 7, Number: 1}, time.Unix(1e9, 0)
	series := newUsageSeries(dir, hclog.NewNullLogger())
	for i := 1; i <= samples; i++ {
		sample := procfs.Usage{User: 2 * every * time.Duration(i), RSS: 100}
		if i == 777 {
			sample.RSS = 900
			series.keepOnly(nil) // the agent restarts
			series = newUsageSeries(dir, hclog.NewNullLogger())
		}
		series.add(attempt, began, began.Add(every*time.Duration(i)), sample, core.GPUUsage{Percent: 50, HasPercent: true})
	}
	series.keepOnly(nil)
	points, sum := series.of(attempt).GetPoints(), &wire.UsagePoint{}
	for i, p := range points {
		if p.CpuMilliseconds != 2*p.Milliseconds || 2*p.GpuMilliseconds != p.Milliseconds ||
			i < len(points)-1 && p.Milliseconds < points[0].Milliseconds/2 {
			t.Fatalf("point %d is %v, and the first %v", i, p, points[0])
		}
		mergePoint(sum, p)
	}
	if n := len(points); n > maxUsagePoints || n <= maxUsagePoints/2 || sum.MemoryBytes != 900 || sum.Milliseconds != samples*5000 {
		t.Errorf("%d points with the sum %v", n, sum)
	}

	for _, sweep := range []struct {
		before     time.Time
		most       int
		held, kept bool
	}{{began, 1, false, true}, {time.Now().Add(time.Hour), 0, true, true}, {began, 0, false, false}} {
		err := dir.SweepUsageSeries(sweep.before, sweep.most, func(spool.Attempt) bool { return sweep.held })
		if kept := series.of(attempt) != nil; err != nil || kept != sweep.kept {
			t.Errorf("%+v: kept %v, %v", sweep, kept, err)
		}
	}
}

func TestUsageSeriesOutlastsItsJob(t *testing.T) {
	t.Parallel()
	n, s := connected(t, func(a *Agent) { a.timing.usage = 10 * time.Millisecond })
	job := testJob(t, 7)
	s.launch(job, script("(while ! test -e go; do :; done) & wait"))
	cpu := func() (sum uint64) {
		answer := n.agent.answerSteps(t.Context(), &wire.StepQuery{Job: 7, Attempt: job.Attempt, UsageSeries: true})
		for _, p := range answer.GetUsageSeries().GetPoints() {
			sum += p.GetCpuMilliseconds()
		}
		return sum
	}
	within(t, "the series has CPU time", func() bool { return cpu() > 30 })
	makePipe(t, job.Spec.WorkDir+"/go")
	s.report()
	within(t, "the series is in the spool", func() bool {
		return n.agent.spool.ReadUsageSeries(spool.Attempt{Job: 7, Number: job.Attempt}) != nil && cpu() > 30
	})
}
