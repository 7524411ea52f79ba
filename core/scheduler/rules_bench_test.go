package scheduler_test

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/plugins/luascript"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

// BenchmarkRule measures WFP in the sandbox on the clusters of BenchmarkGrowth: the time to score all pending jobs, and the
// mean time of a cycle with and without the rule, while it rescores them beside the cycles. For same-order, the rule runs but
// its scores are replaced by the jobs' priorities. Run it with -benchtime=1x.
func BenchmarkRule(b *testing.B) {
	b.Run("go", func(b *testing.B) { benchmarkRule(b, *growthNodes, testguest.Module(b, "core/scheduler/testdata/wfp")) })
	b.Run("lua", func(b *testing.B) {
		text, err := os.ReadFile("../../examples/cookbook/rule/wfp.lua")
		script, loadErr := luascript.Load("wfp", "wfp.lua", map[string]string{"wfp.lua": string(text)})
		if err := errors.Join(err, loadErr); err != nil {
			b.Fatal(err)
		}
		module, err := script.Bundle(testguest.Module(b, "plugins/admission/lua"))
		if err != nil {
			b.Fatal(err)
		}
		benchmarkRule(b, *growthNodes/10, module)
	})
}

func benchmarkRule(b *testing.B, nodes int, module []byte) {
	host, err := plugin.Open(b.Context(), plugin.Config{CacheDir: testguest.CodeCache(b)})
	if err != nil {
		b.Fatal(err)
	}
	load := func(module []byte) *plugin.Plugin {
		p, err := host.Load(b.Context(), b.Name(), module, plugin.Limits{})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = p.Close(context.Background()) })
		if err := p.Configure(b.Context(), plugin.Settings{}); err != nil {
			b.Fatal(err)
		}
		return p
	}
	p, backfill := load(module), guest{Plugin: load(plugin.Embedded())}
	keepsOrder := true
	rule := scheduler.Gate{Name: "wfp", Inputs: p.Manifest().Inputs, Call: func(ctx context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
		answer, fault, err := p.Gate(ctx, r)
		if fault != nil {
			b.Error(fault)
		}
		for i := 0; keepsOrder && i < len(answer.Scores); i++ {
			answer.Scores[i] = r.Jobs[i].Priority + 1
		}
		return answer, err
	}}

	l := newBusyCluster(b, nodes)
	l.policy = newPolicy(backfill.Name(), func(input *abi.Picture) (*abi.Plan, error) { return backfill.Cycle(b.Context(), input) })
	l.settle(core.ClusterSpec{Priority: core.PriorityRules{Age: 1000, FairShare: 10_000, JobSize: 100}})
	pending, without := l.store.View().Counts().Of(core.JobPending), l.meanCycle(time.Minute)

	l.gates = gateList{rule}
	for _, name := range []string{"same-order", "wfp"} {
		keepsOrder = name != "wfp"
		l.restart()
		l.step()
		l.now = l.now.Add(time.Minute)
		began := time.Now()
		l.step()
		b.ReportMetric(time.Since(began).Seconds(), "rescore-s")
		stop := l.s.ScoreInBackground()
		b.ReportMetric(l.meanCycle(time.Minute)/without, name+"-ratio")
		stop()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(pending), "pending")
	b.ReportMetric(without, "without-ms")
}

// meanCycle returns the milliseconds of a cycle in real time, with ten a second and a new and an ended job before each.
func (l *busyCluster) meanCycle(period time.Duration) float64 {
	var total time.Duration
	cycles := int(period / (100 * time.Millisecond))
	for range cycles {
		next := time.After(100 * time.Millisecond)
		l.add(1, false)
		l.finish(1)
		began := time.Now()
		l.step()
		total += time.Since(began)
		<-next
	}
	return total.Seconds() * 1000 / float64(cycles)
}
