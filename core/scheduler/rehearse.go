package scheduler

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// Rehearse asks a policy about the newest view, as a cycle would, and once more about a
// small cluster that is made up if no job waits in the real one. It returns why the plan
// would be thrown away, or nil. Nothing is proposed, and the policy gets no strike for an
// illegal proposal. It blocks as long as the policy takes; any goroutine may call it.
func (s *Scheduler) Rehearse(ctx context.Context, policy Policy) error {
	view := s.view()
	if err := s.rehearse(ctx, policy, view, view); err != nil {
		return err
	}
	for range view.Pending() {
		return nil
	}
	if err := s.rehearse(ctx, policy, drill{s.clock()}, view); err != nil {
		return fmt.Errorf("test call with a synthetic cluster of %d nodes: %w", drillNodes, err)
	}
	return nil
}

func (s *Scheduler) rehearse(ctx context.Context, policy Policy, of scene, view *state.View) error {
	var p picture
	s.declareInputs(&p, policy)
	p.draw(of, view.Index(), s.clock(), s.config.MaxJobs)
	p.readData(view, policy)
	plan, err := policy.Cycle(ctx, &p.Picture)
	if err != nil {
		return err
	}
	var account ledger
	account.open(&p)
	if wrong := account.admit(plan); wrong != nil {
		return fmt.Errorf("invalid plan (%s): %w", wrong.kind, wrong.cause)
	}
	return nil
}

// drill is a cluster in which there is something to decide: more jobs than fit, wide and
// narrow ones, an array, and one that runs.
type drill struct{ now time.Time }

const drillNodes = 4

var drillRules = cluster.New(&core.ClusterSpec{Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true}}})

// Nodes implements scene.
func (d drill) Nodes() iter.Seq[*core.Node] {
	return func(yield func(*core.Node) bool) {
		for i := range drillNodes {
			node := &core.Node{Name: fmt.Sprintf("drill-%d", i+1), Capacity: core.Resources{CPUs: 8, MemoryMiB: 16 << 10}}
			if i == 0 {
				node.Allocated, node.Jobs = core.Resources{CPUs: 4, MemoryMiB: 1 << 10}, 1
			}
			if !yield(node) {
				return
			}
		}
	}
}

// Rules implements scene.
func (d drill) Rules() *cluster.Rules { return drillRules }

// Priorities implements scene.
func (d drill) Priorities(now time.Time) *cluster.Priorities {
	return drillRules.Priorities(now, d.Nodes(), func(func(cluster.Payer, cluster.Bill) bool) {})
}

// Used implements scene.
func (d drill) Used(*cluster.Count) uint64 { return 0 }

// Pending implements scene.
func (d drill) Pending() iter.Seq[*core.Job] {
	jobs := []*core.Job{d.job(2, 1, 2), d.job(3, 4, 8), d.job(4, 2, 4), d.job(5, 1, 8), d.job(6, 1, 1), d.job(7, 1, 1)}
	if elements, err := core.ParseArray("0-9%4"); err == nil { // as it always is
		array := jobs[5]
		array.ArrayID, array.Spec.Array, array.ArrayPending = array.ID, elements, elements.Indices
	}
	return slices.Values(jobs)
}

// Allocated implements scene.
func (d drill) Allocated() iter.Seq[*core.Job] {
	job := d.job(1, 1, 4)
	job.State, job.StartedAt = core.JobRunning, d.now.Add(-time.Minute)
	job.Placements = []core.Placement{{Node: "drill-1", Resources: core.Resources{CPUs: 4, MemoryMiB: 1 << 10}}}
	return slices.Values([]*core.Job{job})
}

func (d drill) job(id core.JobID, nodes, cpus uint32) *core.Job {
	return &core.Job{
		ID: id, State: core.JobPending, Priority: core.BasePriority, SubmittedAt: d.now,
		Spec: &core.JobSpec{
			Name: "drill", User: "drill", Partition: core.DefaultPartition, Nodes: nodes, Tasks: nodes, CPUsPerTask: cpus,
			MemoryMiB: 1 << 10, TimeLimit: time.Duration(id) * time.Hour,
		},
	}
}
