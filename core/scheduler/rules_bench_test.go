package scheduler_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/plugins/luascript"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

// BenchmarkRule measures WFP in the sandbox on the clusters of BenchmarkGrowth: the time to score all pending jobs, and the
// mean time of a cycle, while it rescores them beside the cycles, to that of an equal cluster without a rule. For same-order,
// the rule runs but its scores are replaced by the jobs' priorities. Run it with -benchtime=1x.
func BenchmarkRule(b *testing.B) {
	b.Run("go", func(b *testing.B) { benchmarkRule(b, *growthNodes, testguest.Module(b, "core/scheduler/testdata/wfp")) })
	b.Run("lua", func(b *testing.B) { benchmarkRule(b, *growthNodes/10, cookbookRule(b, "wfp")) })
}

// BenchmarkCountingRule compares the CPU time in which LSF's dynamic share and WFP, both in Lua, count and score 10,000
// running and 10,000 pending jobs.
func BenchmarkCountingRule(b *testing.B) {
	const jobs = 10_000
	c := newCluster(b, size(jobs, 0))
	for i := range 2 * jobs {
		c.submit(1, lasts(1000*time.Hour), func(s *core.JobSpec) { s.Account = fmt.Sprint("account", i%100) })
	}
	c.cycles(c.ruled(nativePolicy(sdk.Policy{})), 3)
	if running := c.store.View().Counts().Of(core.JobRunning); running != jobs {
		b.Fatalf("%d jobs run", running)
	}
	load := pluginLoader(b)
	cycleWith := func(name string) func() float64 {
		p := load(cookbookRule(b, name))
		s := c.ruled(nativePolicy(sdk.Policy{}), scheduler.Gate{
			Name: name, Inputs: p.Manifest().Inputs,
			Call: func(ctx context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
				answer, fault, err := p.Gate(ctx, r)
				if fault != nil || len(answer.Errors) > 0 {
					b.Fatal(fault, answer.Errors)
				}
				return answer, err
			},
		})
		c.cycles(s, 1)
		return func() float64 {
			c.now = c.now.Add(time.Minute)
			before := cpuSeconds()
			c.cycles(s, 1)
			return cpuSeconds() - before
		}
	}
	wfp, share := cycleWith("wfp"), cycleWith("dynamic_share")
	var wfpSeconds, shareSeconds float64
	for b.Loop() {
		wfpSeconds += wfp()
		shareSeconds += share()
	}
	b.ReportMetric(wfpSeconds/float64(b.N), "wfp-cpu-s")
	b.ReportMetric(shareSeconds/wfpSeconds, "ratio")
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it cannot fail for this process
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func cookbookRule(b *testing.B, name string) (module []byte) {
	text, err := os.ReadFile("../../examples/cookbook/rule/" + name + ".lua")
	script, loadErr := luascript.Load("rule", "rule.lua", map[string]string{"rule.lua": string(text)})
	if err := errors.Join(err, loadErr); err != nil {
		b.Fatal(err)
	}
	if module, err = script.Bundle(testguest.Module(b, "plugins/admission/lua")); err != nil {
		b.Fatal(err)
	}
	return module
}

func pluginLoader(b *testing.B) func(module []byte) *plugin.Plugin {
	host, err := plugin.Open(b.Context(), plugin.Config{CacheDir: testguest.CodeCache(b)})
	if err != nil {
		b.Fatal(err)
	}
	return func(module []byte) *plugin.Plugin {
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
}

func benchmarkRule(b *testing.B, nodes int, module []byte) {
	load := pluginLoader(b)
	p := load(module)
	keepsOrder := true
	var scored atomic.Int64
	rule := scheduler.Gate{Name: "wfp", Inputs: p.Manifest().Inputs, Call: func(ctx context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
		scored.Add(1)
		answer, fault, err := p.Gate(ctx, r)
		if fault != nil {
			b.Error(fault)
		}
		for i := 0; keepsOrder && i < len(answer.Scores); i++ {
			answer.Scores[i] = r.Jobs[i].Priority + 1
		}
		return answer, err
	}}

	newCluster := func() *busyCluster {
		l, backfill := newBusyCluster(b, nodes), guest{Plugin: load(plugin.Embedded())}
		l.policy = newPolicy(backfill.Name(), func(input *abi.Picture) (*abi.Plan, error) { return backfill.Cycle(b.Context(), input) })
		l.settle(core.ClusterSpec{Priority: core.PriorityRules{Age: 1000, FairShare: 10_000, JobSize: 100}})
		return l
	}
	l, plain := newCluster(), newCluster()
	b.ReportMetric(float64(l.store.View().Counts().Of(core.JobPending)), "pending")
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
		b.ReportMetric(cycleRatio(l, plain, &scored), name+"-ratio")
		stop()
	}
	b.ReportMetric(0, "ns/op")
}

// cycleRatio alternates between the cycles of two clusters for a minute, so that a change in the machine's speed affects
// both. It leaves out those cycles of plain during which the other's rule was called.
func cycleRatio(ruled, plain *busyCluster, calls *atomic.Int64) float64 {
	cycle := func(l *busyCluster) float64 {
		l.add(1, false)
		l.finish(1)
		began := time.Now()
		l.step()
		return time.Since(began).Seconds()
	}
	const cycles = 600
	var with, without, undisturbed float64
	for range cycles {
		next := time.After(100 * time.Millisecond)
		with += cycle(ruled)
		before := calls.Load()
		took := cycle(plain)
		<-next
		if calls.Load() == before {
			without, undisturbed = without+took, undisturbed+1
		}
	}
	return with / cycles / (without / undisturbed)
}
