package simulation

import (
	"context"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testguest"
)

func backfill(t testing.TB, config string) *plugin.Plugin {
	t.Helper()
	return loadPolicy(t, plugin.Embedded(), config)
}

func loadPolicy(t testing.TB, module []byte, config string) *plugin.Plugin {
	t.Helper()
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	p, err := host.Load(t.Context(), "policy.wasm", module, plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close(context.Background()) })
	if err := p.Configure(t.Context(), plugin.Settings{Config: []byte(config), Grants: p.Manifest().Grants}); err != nil {
		t.Fatal(err)
	}
	return p
}

func simulate(t testing.TB, trace *Trace, nodes int, cpus uint32, config string) *Result {
	t.Helper()
	policy := backfill(t, config)
	result, err := Run(t.Context(), trace, Config{
		Nodes: []Nodes{{nodes, core.Resources{CPUs: cpus, MemoryMiB: 1 << 30}}}, Policy: policy, Fallback: policy,
	})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// Two nodes of 4 CPUs. The second job wants both nodes and waits for the first, which a short third one may
// overtake, and a long fourth one may not.
func TestSmallTraceComesOutAsByHand(t *testing.T) {
	job := func(submit, run, limit time.Duration, cpus uint32, user string) Job {
		return Job{Submit: submit * time.Second, Run: run * time.Second, Limit: limit * time.Second, Tasks: cpus, CPUsPerTask: 1, User: user}
	}
	trace := &Trace{Jobs: []Job{
		job(0, 100, 100, 4, "ada"), job(10, 50, 60, 8, "ada"), job(20, 30, 40, 4, "bob"), job(20, 100, 200, 2, "bob"), job(20, 1, 1, 9, "eve"),
	}}
	got := simulate(t, trace, 2, 4, "")
	want := &Result{
		Policy: got.Policy, Jobs: 4, Unfit: 1, Makespan: 250 * time.Second, CPUs: 8, Busy: 400 + 400 + 120 + 200,
		Wait:     Spread{Mean: 55 * time.Second, Median: 0, P95: 130 * time.Second, P99: 130 * time.Second, Most: 130 * time.Second},
		Slowdown: (1 + 140.0/50 + 1 + 2.3) / 4, Backfilled: 1, Cycles: got.Cycles,
		Users: []User{
			{"ada", 2, 800, 45 * time.Second, (1 + 140.0/50) / 2}, {"bob", 2, 320, 65 * time.Second, (1 + 2.3) / 2},
		},
		PolicyTime: got.PolicyTime, Fuel: got.Fuel, Curve: got.Curve,
	}
	want.Fairness = Jain(want.Users)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	busy := 0.0
	for _, cpus := range got.Curve.Busy {
		busy += cpus * got.Curve.Step.Seconds()
	}
	if math.Abs(busy-want.Busy) > 0.01 || len(got.Curve.Busy) != 250 || got.Curve.Queued[15] != 1 {
		t.Errorf("the curve has %v CPU seconds in %d steps, and %v jobs wait after 15 s", busy, len(got.Curve.Busy), got.Curve.Queued[15])
	}
}

func BenchmarkSimulation(b *testing.B) {
	trace := Synthetic(1, 5000, 1000*64, 0.9)
	for b.Loop() {
		began := time.Now()
		result := simulate(b, trace, 1000, 64, "")
		b.ReportMetric(float64(result.Jobs)/time.Since(began).Hours(), "jobs/h")
		b.ReportMetric(result.PolicyTime.Seconds()/time.Since(began).Seconds(), "policy")
	}
}

func TestMeanWaitOfAUserDoesNotOverflow(t *testing.T) {
	const century = 100 * 8760 * time.Hour
	var sum durationSum
	for range 10 {
		sum = sum.plus(century)
	}
	if got := sum.mean(10); got != century {
		t.Errorf("got %v, want %v", got, century)
	}
}
