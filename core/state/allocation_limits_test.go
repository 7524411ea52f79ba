package state

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// limitedCluster has an unlimited partition main, a limited partition small, and nodes of three sizes.
func limitedCluster(t *testing.T) *replica {
	r := newReplica(t)
	for i, gres := range []core.Gres{"", "gpu:t4:2", "gpu:a100:4"} {
		capacity := core.Resources{CPUs: 4 << i, MemoryMiB: 4000 << i, Gres: gres}
		r.accepted(core.RegisterNode{Name: fmt.Sprint("n", i), Capacity: capacity, Agent: "agent"})
	}
	memory := uint64(6000)
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "small", QOS: "small"}}
		s.QOS = []core.QOS{{Name: "small", Limits: core.Limits{
			PerJob:  core.Bounds{Nodes: most(2), CPUs: most(8), MemoryMiB: &memory, Gres: "gpu:a100:1", Wall: core.Duration(time.Hour)},
			PerUser: core.Bounds{Submitted: most(2)},
		}}}
	})
	return r
}

// TestNoAllocationExceedsTheLimits applies random submissions, updates and plans, as any policy could propose.
func TestNoAllocationExceedsTheLimits(t *testing.T) {
	started := 0
	for seed := range uint64(100) {
		r, random := limitedCluster(t), rand.New(rand.NewPCG(seed, 0))
		lists := []string{"main", "small", "main,small", "small,main"}
		for i := range 30 {
			spec := randomRequest(random)
			spec.Partition, spec.Terms.Partitions = core.SplitPartitions(lists[random.IntN(4)])
			id, limit := r.View().NextJob(), time.Duration(1+random.IntN(80))*time.Minute
			r.apply(submission(fmt.Sprint(i), spec))
			r.apply(core.UpdateJobs{
				JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "ann",
				Changes: []core.JobChanges{{TimeLimit: &limit}, {Partition: &lists[random.IntN(4)]}}[random.IntN(2)],
			})
			start := core.Start{Job: id, Partition: "small"}
			for _, n := range random.Perm(3)[:1+random.IntN(3)] {
				start.Nodes = append(start.Nodes, fmt.Sprint("n", n))
			}
			if len(r.plan(start).Started) == 0 {
				_ = r.cancel(whole(id)) // the submission may have been refused
				continue
			}
			started++
			var held core.Resources
			running := r.View().Job(id)
			for _, p := range running.Placements {
				held = held.Plus(p.Resources)
			}
			jobs := r.View().Counts().Of(core.JobRunning)
			isTooLong := running.Spec.TimeLimit > time.Hour && !running.Spec.Omits(core.OmittedWallLimits) // an operator may exceed it
			if !held.FitsIn(core.Resources{CPUs: 8, MemoryMiB: 6000, Gres: "gpu:a100:1,gpu:t4:2"}) ||
				len(running.Placements) > 2 || isTooLong || jobs > 2 {
				t.Fatalf("seed %d: one of %d jobs holds %v on %v: %+v %+v", seed, jobs, held, start.Nodes, running.Spec, running.Spec.Terms)
			}
		}
	}
	if started < 100 {
		t.Errorf("only %d jobs started", started)
	}
}

func randomRequest(random *rand.Rand) core.JobSpec {
	sometimes := func(n uint32) uint32 { return random.Uint32N(n) * (random.Uint32N(3) / 2) }
	return job(func(s *core.JobSpec) {
		s.MaxNodes, s.Tasks, s.CPUsPerTask, s.TimeLimit = 3, 1+sometimes(6), 1+sometimes(4), time.Minute
		s.Exclusive, s.MemPerCPU = random.IntN(4) == 0, uint64(sometimes(2000))
		s.Gres = []core.Gres{"", "", "gpu:1", "gpu:2"}[random.IntN(4)]
		s.Terms = &core.Terms{CPUsPerNode: sometimes(12), CPUsPerGPU: sometimes(8), MemPerGPU: uint64(sometimes(5000))}
	})
}

// Level 3 must accept what its release accepted, or old logs would replay to another state.
func TestAllocationLimitsBeginAtLevel4(t *testing.T) {
	for level, accepted := range map[uint32]bool{3: true, 4: false} {
		r := limitedCluster(t)
		r.Reach(level)
		ids := r.submit(job(func(s *core.JobSpec) { s.Partition, s.Exclusive, s.TimeLimit = "small", true, time.Minute }), job())
		want(t, "exclusive job on a large node", len(r.plan(core.Start{Job: ids[0], Nodes: []string{"n2"}}).Started) == 1, accepted)
		list, missing := "main,missing", "missing"
		for _, changes := range []core.JobChanges{{Partition: &list}, {Reservation: &missing}} {
			update := core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(ids[1])}}, Changes: changes, By: "ann"}
			want(t, "update to something missing", one[core.Controlled](r, update).Errors[0] == nil, accepted)
		}
	}
}

// Level 5 refused such a job in strict mode too, and its logs must replay to the same state.
func TestStrictModeQueuesJobsOverALimitFromLevel6(t *testing.T) {
	for level, queued := range map[uint32]bool{5: false, 6: true} {
		r := atLevel(level, limitedCluster(t))
		r.specify(func(s *core.ClusterSpec) { s.Slurm.Strict = true })
		before := r.View().NextJob()
		r.apply(submission("key", job(func(s *core.JobSpec) { s.Partition, s.TimeLimit = "small", 2*time.Hour })))
		want(t, "the job is queued", r.View().NextJob() > before, queued)
	}
}
