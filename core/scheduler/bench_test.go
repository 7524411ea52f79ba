package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// BenchmarkDraw measures how long a picture takes, and its fingerprint with it, if a hundred jobs have started since the
// last one.
func BenchmarkDraw(b *testing.B) {
	for _, size := range []struct {
		nodes, running, pending int
		weights                 core.PriorityRules
	}{
		{1_000, 1_000, 10_000, core.PriorityRules{}},
		{10_000, 10_000, 100_000, core.PriorityRules{}},
		{10_000, 10_000, 100_000, core.PriorityRules{Age: 1000, FairShare: 10_000, JobSize: 100, Partition: 1000, QOS: 1000}},
	} {
		b.Run(fmt.Sprintf("nodes=%d/pending=%d/weighed=%v", size.nodes, size.pending, size.weights.Age > 0), func(b *testing.B) {
			views := benchViews(b, size.nodes, size.running, size.pending, size.weights)
			var p pipeline
			build := func(view *state.View) {
				p.selectJobs(eligible.Scope{Source: view, Now: time.UnixMilli(0)}, 10_000)
				p.input.Build(&p.window, 1)
			}
			build(views[1])
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				build(views[i%2])
				p.input.Fingerprint()
			}
		})
	}
}

// benchViews are of a cluster of 16 kinds of machine in which some jobs of many shapes run
// and others wait with many priorities, before and after it starts a hundred more.
func benchViews(b *testing.B, nodes, running, pending int, weights core.PriorityRules) (views [2]*state.View) {
	store := state.New()
	apply := func(commands ...core.Command) {
		var data [][]byte
		for _, command := range commands {
			encoded, err := wire.EncodeCommand(command)
			if err != nil {
				b.Fatal(err)
			}
			data = append(data, encoded)
		}
		results, err := store.Apply(store.View().Index()+1, time.UnixMilli(0), data)
		if err != nil {
			b.Fatal(err)
		}
		for _, result := range results {
			if refused, ok := result.(error); ok {
				b.Fatal(refused)
			}
		}
	}
	apply(core.ReplaceSpec{Spec: core.ClusterSpec{Priority: weights}, By: "root", Bills: true})
	var commands []core.Command
	for i := range nodes {
		commands = append(commands, core.RegisterNode{
			Name: fmt.Sprintf("node-%05d", i), Agent: "a",
			Capacity: core.Resources{CPUs: uint32(32 << (i % 4)), MemoryMiB: uint64(64_000 << (i / 4 % 4))},
		})
	}
	apply(commands...)
	for first := 0; first < running+pending; first += 1000 {
		submit := core.SubmitJobs{RequestKey: fmt.Sprint(first)}
		for i := first; i < min(first+1000, running+pending); i++ {
			submit.Jobs = append(submit.Jobs, core.Submission{
				Spec: core.JobSpec{
					Name: "bench", User: fmt.Sprintf("user-%d", i%50), Partition: core.DefaultPartition,
					Nodes: uint32(1 + i%4), Tasks: uint32(1 + i%4), CPUsPerTask: uint32(1 + i%31), MemoryMiB: uint64(i % 40_000),
					TimeLimit: time.Hour, Nice: uint32(i % 100),
				},
				Payload: core.Payload{Argv: []string{"true"}},
			})
		}
		apply(submit)
	}
	start := func(first, count int) {
		var plan core.Plan
		for i := first; i < first+count; i++ {
			start := core.Start{Job: core.JobID(i + 1)}
			for n := range 1 + i%4 {
				start.Nodes = append(start.Nodes, fmt.Sprintf("node-%05d", (i+n)%nodes))
			}
			plan.Starts = append(plan.Starts, start)
		}
		apply(core.ApplyPlan{Plan: plan})
	}
	start(0, running)
	views[0] = store.View()
	start(running, 100)
	views[1] = store.View()
	return views
}
