package simulation

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// queues are the sizes that are measured. A policy is shown the first 10,000 jobs of each.
var queues = []struct{ nodes, jobs int }{{1_000, 10_000}, {1_000, 100_000}, {5_000, 10_000}, {10_000, 10_000}, {10_000, 100_000}}

const nodeCPUs = 64

// queue returns jobs of many shapes, from one CPU to eight nodes, that are all submitted at once. They run for
// so many half hours: many end together, as on a cluster that is so busy that a cycle takes in the ends of the last.
func queue(jobs int) *Trace {
	random := rand.New(rand.NewPCG(1, 1))
	trace := &Trace{}
	for range jobs {
		run := time.Duration(1+random.IntN(16)) * 30 * time.Minute
		trace.Jobs = append(trace.Jobs, Job{
			Run: run, Limit: run + time.Duration(random.IntN(4))*time.Hour,
			Tasks: 1 << random.IntN(10), CPUsPerTask: 1, User: fmt.Sprint("user", random.IntN(50)),
		})
	}
	return trace
}

// BenchmarkCycle measures a whole cycle on a full cluster: the picture, the policy in its guest, and what is checked.
func BenchmarkCycle(b *testing.B) {
	for _, size := range queues {
		b.Run(fmt.Sprintf("nodes=%d/jobs=%d", size.nodes, size.jobs), func(b *testing.B) {
			policy := backfill(b, "")
			config := Config{Nodes: []Nodes{{size.nodes, core.Resources{CPUs: nodeCPUs}}}, Policy: policy, Fallback: policy}
			s, err := begin(queue(size.jobs).Workload(config.Nodes, nil), config)
			if err != nil {
				b.Fatal(err)
			}
			if err := s.advance(b.Context(), 0); err != nil {
				b.Fatal(err)
			}
			began := time.Now()
			out, err := s.sched.Cycle(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			first := time.Since(began)
			for b.Loop() {
				if _, err := s.sched.Cycle(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(out.Started), "starts-in-first")
			b.ReportMetric(first.Seconds()*1000, "ms-first")
		})
	}
}

// BenchmarkDrain measures what a whole queue costs until its last job is over: submissions, cycles, starts and ends,
// all but the log.
func BenchmarkDrain(b *testing.B) {
	for _, size := range queues {
		b.Run(fmt.Sprintf("nodes=%d/jobs=%d", size.nodes, size.jobs), func(b *testing.B) {
			trace, cycles := queue(size.jobs), uint64(0)
			for b.Loop() {
				result := simulate(b, trace, size.nodes, nodeCPUs, "")
				if result.Jobs != size.jobs {
					b.Fatalf("%d of %d jobs ran", result.Jobs, size.jobs)
				}
				cycles += result.Cycles
			}
			b.ReportMetric(float64(cycles)/float64(b.N), "cycles")
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(cycles), "ms/cycle")
		})
	}
}
