package backfill_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// withSplits lets about half of the jobs of a picture take unequal shares of as many tasks as they have CPUs.
func withSplits(p *abi.Picture) *abi.Picture {
	rng := rand.New(rand.NewPCG(uint64(p.Jobs.Len()), uint64(p.Nodes.CPUs[0])))
	p = p.Complete()
	p.Jobs.Split = make([]uint32, p.Jobs.Len())
	for j, nodes := range p.Jobs.Nodes {
		if tasks := nodes * p.Jobs.CPUs[j]; tasks > nodes && rng.IntN(2) == 0 {
			most := nodes + rng.Uint32N(tasks-nodes+1)
			p.Jobs.Split[j] = p.Splits.Add(abi.Split{
				MinNodes: nodes, MaxNodes: most, Tasks: tasks, MaxTasks: tasks,
				Cost: abi.ShareCost{MinCPUs: 1, TaskCPUs: 1, Memory: p.Jobs.Memory[j], Demand: p.Jobs.Demand[j]},
			})
		}
	}
	return p
}

func TestSplitsAreValidInEveryMode(t *testing.T) {
	eachPicture(t, true, func(t *testing.T, p *abi.Picture) {
		o := randomOptions(p)
		if p = withSplits(p); p.Jobs.Len()%3 == 0 {
			o.Select = func(c *cycle.Cycle, job uint32, from *backfill.Candidates) backfill.Selection {
				return backfill.Selection{Nodes: from.Best(from.Nodes(), int(c.Jobs.Nodes[job]))}
			}
		}
		plan := sdk.Run(scheduleWith(o), p)
		if err := sdktest.Check(p, plan); err != nil {
			t.Error(err)
		}
		for _, proposal := range plan.Proposals {
			if proposal.Kind == abi.Reserve && proposal.At != abi.Never && o.Mode != backfill.ModeStrict {
				checkReservation(t, p, plan, proposal)
			}
			for _, n := range plan.NodesOf(proposal) {
				if o.Filter != nil && !o.Filter(cycle.New(p), proposal.Job, n) {
					t.Errorf("job row %d is put on node %d, which the filter refuses", proposal.Job, n)
				}
			}
		}
	})
}

// tasksThatFit counts task by task.
func tasksThatFit(c *cycle.Cycle, job uint32) (tasks, nodes uint32) {
	split := c.SplitOf(job)
	var each []uint32
	for n := range uint32(c.Nodes.Len()) {
		if in(c.Picture, job, n) && c.Free.CPUs[n] > 0 && c.Free.Memory[n] >= split.Cost.Memory && c.Suits(n, split.Cost.Demand) {
			each = append(each, c.Free.CPUs[n])
		}
	}
	slices.Sort(each)
	for _, count := range each[max(0, len(each)-int(split.MaxNodes)):] {
		tasks += count
	}
	return tasks, uint32(len(each))
}

func TestSplitJobThatFitsAndEndsBeforeEveryReservationStarts(t *testing.T) {
	eachPicture(t, true, func(t *testing.T, p *abi.Picture) {
		p = withSplits(p)
		clear(p.Jobs.Takes)
		plan, after, first := sdk.Run(backfill.EASY, p), cycle.New(p), abi.Never
		for _, proposal := range plan.Proposals {
			if proposal.Kind == abi.Start {
				after.StartShares(proposal.Job, plan.NodesOf(proposal), plan.SharesOf(proposal))
			} else if proposal.Kind == abi.Reserve {
				first = min(first, proposal.At)
			}
		}
		for job := range uint32(p.Jobs.Len()) {
			limit := p.Jobs.Limit[job]
			if !p.Splittable(job) || after.Left(job) == 0 || limit == abi.NoLimit || p.Now+int64(limit)*1000 > first {
				continue
			}
			if tasks, nodes := tasksThatFit(after, job); tasks >= p.SplitOf(job).Tasks && nodes >= p.SplitOf(job).MinNodes {
				t.Errorf("job row %d waits, although %d of its tasks fit", job, tasks)
			}
		}
	})
}

func TestEachPartitionsFirstJobHasAReservation(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).
		Run(job{ID: 1, CPUs: 8}, 0).
		Run(job{ID: 2, CPUs: 4, Limit: time.Hour}, 1).
		Queue(
			job{ID: 3, Priority: 9, CPUs: 8, Limit: time.Hour, On: []int{0}},
			job{ID: 4, Priority: 8, CPUs: 8, Limit: time.Hour, On: []int{1}},
			job{ID: 5, Priority: 7, CPUs: 4, Limit: 2 * time.Hour, On: []int{1}},
			job{ID: 6, Priority: 6, CPUs: 4, Limit: time.Hour, On: []int{1}},
		)
	sdktest.Schedule(t, c, backfill.EASY).Reserves(4, time.Hour, 1).Waits(5, abi.BecausePriority).Starts(6, 1)
}

func TestJobBehindAReservationWithoutTimeHasItsOwn(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).
		Run(job{ID: 1, CPUs: 8}, 0).
		Run(job{ID: 2, CPUs: 4, Limit: time.Hour}, 1).
		Queue(
			job{ID: 3, Priority: 9, Nodes: 2, CPUs: 8, Limit: time.Hour},
			job{ID: 4, Priority: 8, CPUs: 8, Limit: time.Hour},
			job{ID: 5, Priority: 7, CPUs: 4, Limit: 2 * time.Hour},
		)
	sdktest.Schedule(t, c, backfill.EASY).Reserves(4, time.Hour, 1).Waits(5, abi.BecausePriority)
}

func TestJobScattersInsteadOfWaiting(t *testing.T) {
	c := sdktest.New().Nodes(3, 8, 0).Run(job{ID: 1, CPUs: 2}, 0).Run(job{ID: 2, CPUs: 5}, 1).Run(job{ID: 3, CPUs: 6}, 2).
		Queue(job{ID: 4, CPUs: 8, MaxNodes: 8})
	plan := sdktest.Propose(t, c, sdk.Policy{Inputs: []string{abi.InputShares}}, "").Starts(4, 0, 2).Plan
	if got, want := plan.SharesOf(plan.Proposals[0]), []abi.Share{{Tasks: 6}, {Tasks: 2}}; !slices.Equal(got, want) {
		t.Errorf("shares %v, want %v", got, want)
	}
}
