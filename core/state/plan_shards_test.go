package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestApplyPlanValidatesTheChosenGPU(t *testing.T) {
	r := newReplica(t)
	capacity := core.Resources{CPUs: 16, Gres: "gpu:a:2,gpu:b:1,shard:12"}.Divided()
	r.accepted(core.RegisterNode{Name: "n1", Agent: "agent-n1", Capacity: capacity})
	on := func(kind string, device uint16) []core.SharedGPU {
		return []core.SharedGPU{{Type: kind, Device: device}}
	}
	for _, step := range []struct {
		name      string
		gres      core.Gres
		exclusive bool
		gpus      []core.SharedGPU
		want      core.Shards // empty: refused
	}{
		{name: "exclusive", gres: "shard:1", exclusive: true, gpus: on("a", 1)},
		{name: "no choice", gres: "shard:2", want: "a:4:1:2"},
		{name: "an idle GPU", gres: "shard:1", gpus: on("a", 7), want: "a:4:7:1"},
		{name: "the emptier GPU", gres: "shard:1", gpus: on("a", 7), want: "a:4:7:1"},
		{name: "too full", gres: "shard:3", gpus: on("a", 1)},
		{name: "no idle GPU of the type", gres: "shard:1", gpus: on("a", 2)},
		{name: "the number of another type", gres: "shard:1", gpus: on("b", 1)},
		{name: "unknown type", gres: "shard:1", gpus: on("c", 2)},
		{name: "not the requested type", gres: "shard:b:1", gpus: on("a", 1)},
		{name: "no number", gres: "shard:1", gpus: on("b", 0)},
		{name: "no shards", gres: "gpu:1", gpus: on("b", 2)},
		{name: "nothing requested", gpus: on("b", 2)},
		{name: "more GPUs than nodes", gres: "shard:1", gpus: append(on("a", 1), on("a", 7)...)},
		{name: "the zero value", gres: "shard:1", gpus: on("", 0), want: "a:4:1:1"},
		{name: "another type", gres: "shard:4", gpus: on("b", 2), want: "b:4:2:4"},
	} {
		id := r.submit(job(func(s *core.JobSpec) { s.Gres, s.Exclusive = step.gres, step.exclusive }))[0]
		planned := r.plan(core.Start{Job: id, Nodes: []string{"n1"}, GPUs: step.gpus})
		if step.want == "" {
			want(t, step.name+": refusals", len(planned.Refused), 1)
			wantState(r, id, core.JobPending)
			continue
		}
		wantState(r, id, core.JobRunning)
		want(t, step.name, r.View().Job(id).Placements[0].Shards, step.want)
	}
	want(t, "allocated", r.View().Node("n1").Allocated.Shards, "a:4:1:3,a:4:7:2,b:4:2:4")
}
