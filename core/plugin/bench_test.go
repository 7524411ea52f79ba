package plugin

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/plugin/meter"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// sizes are the clusters that are measured: how many nodes and pending jobs, and how
// much of the nodes is in use. At 1 nothing can start; at 0 the cluster fills.
var sizes = []struct {
	nodes, jobs int
	load        float64
}{
	{1000, 1000, 0.7},
	{1000, 10_000, 0.7},
	{1000, 100_000, 0.7},
	{5000, 1000, 0.7},
	{5000, 10_000, 0.7},
	{5000, 100_000, 0.7},
	{10_000, 1000, 0.7},
	{10_000, 10_000, 0.7},
	{10_000, 100_000, 0.7},
	{1000, 10_000, 1},
	{1000, 10_000, 0},
	{5000, 1000, 0},
}

func eachSize(b *testing.B, run func(b *testing.B, p *abi.Picture)) {
	for _, s := range sizes {
		b.Run(fmt.Sprintf("nodes=%d/jobs=%d/load=%v", s.nodes, s.jobs, s.load), func(b *testing.B) {
			run(b, sdktest.Synthetic(1, s.nodes, s.jobs, s.load))
		})
	}
}

// side is one of those that compare runs.
type side struct {
	name string
	run  func() error
}

// compare runs both in turn and reports the medians of what they take of the processor, and of
// the ratio of the second to the first: others may use the machine meanwhile.
func compare(b *testing.B, first, second side) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var took [2][]float64 // milliseconds
	var ratios []float64
	for b.Loop() {
		for i, s := range []side{first, second} {
			began := processorTime(b)
			if err := s.run(); err != nil {
				b.Fatal(err)
			}
			took[i] = append(took[i], float64(processorTime(b)-began)/1e6)
		}
		ratios = append(ratios, took[1][len(ratios)]/took[0][len(ratios)])
	}
	b.ReportMetric(median(took[0]), "ms/"+first.name)
	b.ReportMetric(median(took[1]), "ms/"+second.name)
	b.ReportMetric(median(ratios), second.name+"/"+first.name)
}

func median(of []float64) float64 {
	slices.Sort(of)
	return of[len(of)/2]
}

// processorTime is what this thread has used of the processor, in nanoseconds.
func processorTime(b *testing.B) int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
		b.Fatal(err)
	}
	return now.Nano()
}

func cycleOf(b *testing.B, policy *Plugin, p *abi.Picture) func() error {
	return func() error {
		_, err := policy.Cycle(b.Context(), p)
		return err
	}
}

// BenchmarkCycle compares the embedded policy in the host with the same code run natively.
func BenchmarkCycle(b *testing.B) {
	policy := load(b, Embedded(), Limits{Memory: 1 << 30})
	eachSize(b, func(b *testing.B, p *abi.Picture) {
		native := func() error {
			sdk.Run(backfill.EASY, p)
			return nil
		}
		compare(b, side{"native", native}, side{"wasm", cycleOf(b, policy, p)})
	})
}

// BenchmarkMetering compares the embedded policy with and without a fuel counter. The one without has no loops
// either that the Go compiler took apart.
func BenchmarkMetering(b *testing.B) {
	metered := load(b, Embedded(), Limits{Memory: 1 << 30})
	plain := loadUnmetered(b, Embedded(), Limits{Memory: 1 << 30})
	eachSize(b, func(b *testing.B, p *abi.Picture) {
		compare(b, side{"plain", cycleOf(b, plain, p)}, side{"metered", cycleOf(b, metered, p)})
		b.ReportMetric(float64(metered.Stats().LastFuel)/1e6, "Munits")
	})
}

// loadUnmetered loads a module as it is: nothing would stop it.
func loadUnmetered(b *testing.B, module []byte, limits Limits) *Plugin {
	limits, err := limits.withDefaults()
	if err != nil {
		b.Fatal(err)
	}
	p := newPlugin("", limits, hclog.NewNullLogger())
	if p.engine, err = newEngine(b.Context(), module, nil); err != nil {
		b.Fatal(err)
	}
	if err := p.readManifest(b.Context()); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = p.Close(context.Background()) })
	return p
}

func BenchmarkInstrument(b *testing.B) {
	b.SetBytes(int64(len(Embedded())))
	for b.Loop() {
		out, err := meter.Instrument(Embedded())
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(len(out))/float64(len(Embedded())), "size")
	}
}

func BenchmarkEmptyCycle(b *testing.B) {
	policy := load(b, Embedded(), Limits{})
	p := sdktest.New().Nodes(1, 1, 1).Picture()
	for b.Loop() {
		if _, err := policy.Cycle(b.Context(), p); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkEncodePicture(b *testing.B) {
	eachSize(b, func(b *testing.B, p *abi.Picture) {
		dst := make([]byte, p.Size())
		b.SetBytes(int64(len(dst)))
		for b.Loop() {
			p.Encode(dst)
		}
	})
}

// BenchmarkLoad measures from bytes to a manifest, without and with the code cache.
func BenchmarkLoad(b *testing.B) {
	for name, cfg := range map[string]Config{"compile": {}, "cached": {CacheDir: b.TempDir()}} {
		b.Run(name, func(b *testing.B) {
			host, err := Open(b.Context(), cfg)
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				p, err := host.Load(b.Context(), "embedded", Embedded(), Limits{})
				if err != nil {
					b.Fatal(err)
				}
				_ = p.Close(b.Context())
			}
		})
	}
}

// BenchmarkCollectWhileLooping measures the host's garbage collector against a guest that
// never ends.
func BenchmarkCollectWhileLooping(b *testing.B) {
	policy := load(b, zooModule(b), zooLimits)
	var longest time.Duration
	for b.Loop() {
		longest = max(longest, collectWhileLooping(b, policy, 20))
	}
	b.ReportMetric(float64(longest.Microseconds())/1000, "longest-ms")
}

// BenchmarkRestart measures what a fault costs: the fault and a cycle on a new instance.
func BenchmarkRestart(b *testing.B) {
	policy := load(b, zooModule(b), zooLimits)
	for b.Loop() {
		if _, err := policy.Cycle(b.Context(), picture(seedPanic)); err == nil {
			b.Fatal("no fault")
		}
		if _, err := policy.Cycle(b.Context(), picture(seedGood)); err != nil {
			b.Fatal(err)
		}
	}
}
