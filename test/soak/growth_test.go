package main

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// BenchmarkGrowth measures the CPU time of a snapshot and of a restart at the soak's two sizes, on a Raft member
// without a scheduler or agents. The snapshot includes log compaction. The restart replays a minute of the soak's
// submissions after the snapshot. The target for each ratio is at most 12.
func BenchmarkGrowth(b *testing.B) {
	tenth := map[string]float64{}
	for _, nodes := range []int{1000, 10_000} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			o := options{Nodes: nodes, Jobs: 100 * nodes, Turnover: float64(nodes) / 100, Environment: 16 << 10}
			r := &replica{b: b, dir: b.TempDir(), address: "127.0.0.1:0", workload: newWorkload(o)}
			r.open()
			defer r.close()
			seconds := map[string]float64{"fill": cpuSeconds(func() { r.fill(o) })}
			var snapshots, restarts float64
			for b.Loop() {
				snapshots += cpuSeconds(r.snapshot)
				for range int(60 * o.Turnover) {
					r.submit(1)
				}
				r.close()
				restarts += cpuSeconds(r.open)
			}
			seconds["snapshot"], seconds["restart"] = snapshots/float64(b.N), restarts/float64(b.N)
			for name, value := range seconds {
				if b.ReportMetric(value, name+"-cpu-s"); nodes == 1000 {
					tenth[name] = value
				} else if tenth[name] > 0 {
					b.ReportMetric(value/tenth[name], name+"-ratio")
				}
			}
			r.workload = nil
			runtime.GC()
			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(memory.HeapAlloc)/float64(r.jobs), "heap-B/job")
		})
	}
}

// cpuSeconds returns the process's CPU time during work, which starts without garbage or spare memory.
func cpuSeconds(work func()) float64 {
	debug.FreeOSMemory()
	used := func() time.Duration {
		var usage syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // the arguments are valid
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	work()
	return (used() - before).Seconds()
}

type stateMachine struct{ *state.Store }

func (m stateMachine) Snapshot() (consensus.Snapshot, error) { return m.Store.Snapshot() }
func (m stateMachine) Digest() core.Digest                   { return m.View().Digest() }

// replica is a single Raft member that takes snapshots only on request.
type replica struct {
	b            *testing.B
	dir, address string
	workload     *workload
	member       *consensus.Member
	jobs         int // submitted so far
}

func (r *replica) check(err error) {
	if r.b.Helper(); err != nil {
		r.b.Fatal(err)
	}
}

func (r *replica) open() {
	listener, err := net.Listen("tcp", r.address)
	r.check(err)
	r.address = listener.Addr().String()
	store := state.New()
	r.member, err = consensus.Open(consensus.Config{
		Name: "c0", DataDir: r.dir, Listener: listener, Level: wire.FeatureLevel, Encode: wire.EncodeCommandFor,
		Log: consensus.Compaction{SnapshotInterval: time.Hour, SnapshotSize: 1 << 40, TrailingLogs: 1}, Timing: consensus.Timing{Stall: time.Minute},
	}, stateMachine{store})
	r.check(err)
	r.check(await(r.b.Context(), "the member", func() bool { _, ready := r.member.Ready(); return ready }))
	if jobs, _ := store.View().Queued(); jobs != uint64(r.jobs) {
		r.b.Fatalf("the state has %d jobs, want %d", jobs, r.jobs)
	}
}

func (r *replica) close() {
	if r.member != nil {
		r.check(r.member.Close(context.Background()))
		r.member = nil
	}
}

// fill submits the queue, registers the nodes, and starts a job on each.
func (r *replica) fill(o options) {
	for r.jobs < o.Jobs {
		r.submit(r.workload.run)
	}
	var commands []core.Command
	var plan core.Plan
	for serial := 0; len(commands) < o.Nodes; serial++ {
		start := core.Start{Job: core.JobID(serial + 1)}
		for range r.workload.job(serial).Spec.Nodes {
			name := fmt.Sprintf("n%05d", len(commands))
			start.Nodes = append(start.Nodes, name)
			commands = append(commands, core.RegisterNode{
				Name: name, Agent: name, BootID: name, Capacity: core.Resources{CPUs: nodeCPUs, MemoryMiB: nodeMemoryMiB},
			})
		}
		plan.Starts = append(plan.Starts, start)
	}
	results := r.member.ProposeEach(r.b.Context(), append(commands, core.ApplyPlan{Plan: plan}))
	if planned, _ := results[len(commands)].(core.Planned); len(planned.Started) != len(plan.Starts) {
		r.b.Fatalf("not all jobs started: %.500s", fmt.Sprint(results[0], results[len(commands)]))
	}
}

func (r *replica) submit(count int) {
	jobs := make([]core.Submission, count)
	for i := range jobs {
		jobs[i] = r.workload.job(r.jobs + i)
		jobs[i].Spec.Partition = core.DefaultPartition
	}
	_, err := r.member.Propose(r.b.Context(), core.SubmitJobs{RequestKey: client.NewRequestKey(), Jobs: jobs})
	r.check(err)
	r.jobs += count
}

func (r *replica) snapshot() {
	file, size, err := r.member.TakeSnapshot(r.b.Context())
	r.check(err)
	r.b.ReportMetric(float64(size)/1e6, "snapshot-MB")
	r.check(file.Close())
}
