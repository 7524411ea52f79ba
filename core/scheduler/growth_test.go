package scheduler_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

var growthNodes = flag.Int("nodes", 10_000, "nodes of the larger cluster in BenchmarkGrowth; each has 100 jobs")

// BenchmarkGrowth measures the CPU time of cycles and queries on two full clusters with the workload of test/soak, one
// ten times the size of the other. A cycle includes the policy as native code, and applying its plan. Run it with
// -benchtime=1x. Profiles have the label "step".
func BenchmarkGrowth(b *testing.B) {
	small, large := newBusyCluster(b, *growthNodes/10), newBusyCluster(b, *growthNodes)
	for _, order := range []struct {
		name string
		spec core.ClusterSpec
	}{
		{"fifo", core.ClusterSpec{}},
		{"multifactor", core.ClusterSpec{
			Priority: core.PriorityRules{Age: 1000, FairShare: 10_000, JobSize: 100},
			Reservations: []core.Reservation{
				{Name: "repair", Start: start.Add(30 * time.Hour), End: start.Add(40 * time.Hour), Nodes: "n[0-9]", Users: []string{"root"}},
			},
		}},
	} {
		b.Run(order.name, func(b *testing.B) {
			caches := [...]float64{small.settle(order.spec), large.settle(order.spec)}
			b.Run("caches", func(b *testing.B) { reportGrowth(b, "MB", caches[0], caches[1]) })
			for _, step := range growthSteps {
				b.Run(step.name, func(b *testing.B) {
					short, _ := small.measure(step)
					long, garbage := large.measure(step)
					reportGrowth(b, "cpu-ms", short, long)
					b.ReportMetric(garbage, "large-alloc-MB")
				})
			}
		})
	}
}

func reportGrowth(b *testing.B, unit string, small, large float64) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(small, "small-"+unit)
	b.ReportMetric(large, "large-"+unit)
	b.ReportMetric(large/small, "ratio")
}

type growthStep struct {
	name             string
	rounds           int
	change, measured func(*busyCluster)
}

var growthSteps = []growthStep{
	{"idle", 9, func(l *busyCluster) { l.step(); l.step() }, (*busyCluster).step},
	{"held", 9, func(l *busyCluster) { l.add(1, true) }, (*busyCluster).step},
	{"submission", 9, func(l *busyCluster) { l.add(1, false) }, (*busyCluster).step},
	{"end", 15, func(l *busyCluster) { l.finish(1) }, (*busyCluster).step},
	{"turnover", 15, func(l *busyCluster) { l.add(l.nodes/100, false); l.finish(l.nodes / 100) }, (*busyCluster).step},
	{"drain", 3, func(l *busyCluster) { l.drain(fmt.Sprint("n", l.random.IntN(l.nodes)), "repair") }, (*busyCluster).step},
	{"explain", 5, (*busyCluster).addAndStep, func(l *busyCluster) { l.s.Explain(l.job(l.store.View().NextJob() - 1)) }},
	{"estimates", 3, (*busyCluster).addAndStep, func(l *busyCluster) { l.s.Estimates() }},
	{"priority", 9, func(*busyCluster) {}, func(l *busyCluster) { l.store.View().Priorities(l.now).Of(l.job(1)) }},
	{"first", 1, (*busyCluster).restart, (*busyCluster).step},
}

// busyCluster is a full cluster with a long queue.
type busyCluster struct {
	*cluster
	s             *scheduler.Scheduler
	random        *rand.Rand
	nodes, serial int
	gates         scheduler.Gates
	policy        *policy             // nil: EASY as native code
	vary          func(*core.JobSpec) // changes each job; may be nil
}

func newBusyCluster(b *testing.B, nodes int, setUp ...func(*busyCluster)) *busyCluster {
	l := &busyCluster{cluster: newCluster(b), random: rand.New(rand.NewPCG(1, 1)), nodes: nodes}
	for i := range nodes {
		l.register(fmt.Sprint("n", i), size(64, 256<<10))
	}
	for _, f := range setUp {
		f(l)
	}
	for range nodes / 10 {
		l.add(1000, false)
		l.now = l.now.Add(24 * time.Hour / time.Duration(nodes/10))
	}
	return l
}

func (l *busyCluster) add(jobs int, held bool) {
	shapes := [...]struct{ nodes, cpus uint32 }{{1, 1}, {1, 4}, {1, 8}, {1, 16}, {1, 16}, {1, 32}, {1, 64}, {4, 16}}
	submit := core.SubmitJobs{RequestKey: fmt.Sprint(l.serial)}
	for range jobs {
		shape, user := shapes[l.random.IntN(len(shapes))], l.serial/100%(l.nodes/10)
		submit.Jobs = append(submit.Jobs, core.Submission{Payload: core.Payload{Argv: []string{"true"}}, Spec: core.JobSpec{
			Name: "job", User: fmt.Sprint("user", user), UID: uint32(10_000 + user), Partition: core.DefaultPartition,
			Nodes: shape.nodes, Tasks: shape.nodes, CPUsPerTask: shape.cpus, Hold: held,
			MemoryMiB: uint64(shape.cpus) << (10 + l.random.IntN(3)), TimeLimit: time.Hour << l.random.IntN(5),
		}})
		if l.vary != nil {
			l.vary(&submit.Jobs[len(submit.Jobs)-1].Spec)
		}
		l.serial++
	}
	l.must(submit)
}

func (l *busyCluster) addAndStep() {
	l.add(1, false)
	l.step()
}

func (l *busyCluster) finish(jobs int) {
	running := slices.Collect(l.store.View().Allocated())
	for _, i := range l.random.Perm(len(running))[:jobs] {
		l.end(running[i].ID)
	}
}

func (l *busyCluster) restart() {
	easy := withShares{cmp.Or(l.policy, newPolicy("backfill@1.0.0", easy))}
	l.s = l.scheduler(scheduler.Config{WatchStranded: true, Gates: l.gates}, easy, easy)
}

type withShares struct{ *policy }

func (withShares) Inputs() []string { return []string{abi.InputShares} }

func (l *busyCluster) step() {
	l.now, l.commands = l.now.Add(100*time.Millisecond), nil
	if out, err := l.s.Step(context.Background()); err != nil || out.Fault != nil {
		l.t.Fatal(err, out.Fault)
	}
}

// settle runs a new scheduler until it proposes nothing more, and returns the megabytes of its caches.
func (l *busyCluster) settle(spec core.ClusterSpec) float64 {
	_, seen := l.store.View().Spec()
	l.must(core.ReplaceSpec{Spec: spec, Seen: seen, By: "root", Bills: true})
	l.restart()
	for again := true; again; again = len(l.commands) > 0 {
		l.now = l.now.Add(time.Second)
		l.step()
	}
	with := liveMegabytes()
	l.restart()
	without := liveMegabytes()
	l.step()
	return with - without
}

func liveMegabytes() float64 {
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	return float64(memory.HeapAlloc) / 1e6
}

// measure returns the median milliseconds of a step and the mean megabytes that it allocates. The collector is off,
// because its cost depends on the state's size.
func (l *busyCluster) measure(step growthStep) (ms, megabytes float64) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	times := make([]float64, step.rounds)
	for i := range times {
		step.change(l)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		pprof.Do(context.Background(), pprof.Labels("step", step.name), func(context.Context) {
			began := l.threadTime()
			step.measured(l)
			times[i] = (l.threadTime() - began).Seconds() * 1000
		})
		runtime.ReadMemStats(&after)
		megabytes += float64(after.TotalAlloc-before.TotalAlloc) / 1e6 / float64(step.rounds)
	}
	slices.Sort(times)
	return times[len(times)/2], megabytes
}

func (l *busyCluster) threadTime() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
		l.t.Fatal(err)
	}
	return time.Duration(now.Nano())
}
