package backfill_test

import (
	"math/bits"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// low returns running jobs that make way.
func low(id uint64, cpus uint32, preempt uint8) job {
	return job{ID: id, CPUs: cpus, Memory: 100 * cpus, Limit: time.Hour, Preempt: preempt}
}

func TestFewestJobsMakeWay(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 1000).
		Run(low(1, 4, abi.PreemptCancel), 0).Run(low(2, 4, abi.PreemptCancel), 0).
		Run(low(3, 7, abi.PreemptCancel), 1).Run(low(4, 1, abi.PreemptCancel), 1).
		Queue(job{ID: 9, CPUs: 6, Tier: 1}, job{ID: 10, CPUs: 1, Limit: time.Minute})
	easy(t, c).Preempts(9, []uint64{3}, 1).Reserves(10, time.Hour, 0)
}

func TestNobodyMakesWayInVain(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 1000).
		Run(low(1, 4, abi.PreemptCancel), 0).Run(low(2, 4, abi.PreemptNever), 0).
		Queue(job{ID: 9, CPUs: 6, Tier: 1, Limit: time.Hour}, job{ID: 10, CPUs: 4})
	easy(t, c).Reserves(9, time.Hour, 0).Waits(10, abi.BecausePriority)
}

func TestWhoIsEndingAlreadyIsEnough(t *testing.T) {
	ending := low(1, 8, abi.PreemptCancel)
	ending.Ending, ending.Limit = true, time.Second
	c := sdktest.New().Nodes(2, 8, 1000).Run(ending, 0).Run(low(2, 8, abi.PreemptCancel), 1).
		Queue(job{ID: 8, CPUs: 8, Tier: 1}, job{ID: 9, CPUs: 8, Tier: 1}, job{ID: 10, CPUs: 8, Tier: 1})
	easy(t, c).Reserves(8, time.Second, 0).Preempts(9, []uint64{2}, 1)
}

func TestWhatIsFreeWhereJobsMakeWayIsKept(t *testing.T) {
	eachMode(t, func(_ *testing.T, schedule func(*sdktest.Cluster) *sdktest.Result) {
		c := sdktest.New().Nodes(1, 8, 1000).Run(low(1, 4, abi.PreemptRequeue), 0).
			Queue(job{ID: 9, CPUs: 7, Tier: 1}, job{ID: 10, CPUs: 2}, job{ID: 11, CPUs: 1, Limit: time.Minute})
		schedule(c).Preempts(9, []uint64{1}, 0).Waits(10, abi.BecauseResources)
	})
}

func TestSuspendedJobsGiveTheirCPUsAlone(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 1000).Run(low(1, 8, abi.PreemptSuspend), 0).
		Queue(job{ID: 8, CPUs: 8, Memory: 300, Tier: 1, Limit: time.Hour}, job{ID: 9, CPUs: 8, Memory: 200, Tier: 1})
	easy(t, c).Reserves(8, time.Hour, 0).Waits(9, abi.BecausePriority)
	c = sdktest.New().Nodes(1, 8, 1000).Run(low(1, 8, abi.PreemptSuspend), 0).Queue(job{ID: 9, CPUs: 8, Memory: 200, Tier: 1})
	easy(t, c).Preempts(9, []uint64{1}, 0)
}

func TestExclusiveJobNeedsTheMemoryThatSuspendedJobsLeave(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 1000).Run(low(1, 8, abi.PreemptSuspend), 0).
		Queue(job{ID: 9, CPUs: 8, Memory: 200, Exclusive: true, Tier: 1})
	easy(t, c).Preempts(9, []uint64{1}, 0)
	c = sdktest.New().Nodes(1, 8, 1000).Run(low(1, 8, abi.PreemptSuspend), 0).
		Queue(job{ID: 9, CPUs: 8, Memory: 201, Exclusive: true, Tier: 1, Limit: time.Hour})
	easy(t, c).Reserves(9, time.Hour, 0)
}

func TestWholeNodesAreClearedForWhoWantsThem(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 1000).
		Run(low(1, 1, abi.PreemptCancel), 0).Run(low(2, 1, abi.PreemptNever), 0).
		Run(low(3, 1, abi.PreemptCancel), 1).Run(low(4, 1, abi.PreemptCancel), 1).
		Queue(job{ID: 9, CPUs: 8, Exclusive: true, Tier: 1})
	easy(t, c).Preempts(9, []uint64{3, 4}, 1)
}

func TestJobsOverSeveralNodesAreCountedOnce(t *testing.T) {
	c := sdktest.New().Nodes(3, 8, 1000).
		Run(low(1, 8, abi.PreemptCancel), 0, 1).Run(low(2, 8, abi.PreemptCancel), 2).
		Queue(job{ID: 9, Nodes: 2, CPUs: 8, Tier: 1})
	easy(t, c).Preempts(9, []uint64{1}, 0, 1)
}

// TestVictimsAreTheFewestThatSuffice tries every subset of what runs on every node.
func TestVictimsAreTheFewestThatSuffice(t *testing.T) {
	found := 0
	eachPicture(t, false, func(t *testing.T, p *abi.Picture) {
		p = p.Complete()
		p.Levels = abi.LevelColumns{Tier: []uint32{0, 1, 0}, Preempt: []uint8{abi.PreemptCancel, 0, abi.PreemptSuspend}, Over: []uint64{0, 0b101, 0}}
		for row := range p.Running.Level {
			p.Running.Level[row] = uint32(row%2) * 2
			p.Running.Job[row] = uint64(row) // each its own
		}
		for j := range uint32(min(p.Jobs.Len(), 4)) {
			p.Jobs.Level[j], p.Jobs.Nodes[j] = 1, 1
			c := cycle.New(p)
			nodes, victims := backfill.Victims(c, j)
			fewest := fewestVictims(c, j)
			switch {
			case (nodes == nil) != (fewest < 0):
				t.Errorf("job row %d gets nodes %d, the fewest victims are %d", j, nodes, fewest)
			case nodes != nil && len(victims) != fewest:
				t.Errorf("%d jobs make way for job row %d, %d would do", len(victims), j, fewest)
			case nodes != nil && c.Permits(j) && !c.Preempt(j, nodes, victims):
				t.Errorf("that jobs %d make way for job row %d is no use", victims, j)
			}
			found += min(len(victims), 1)
		}
	})
	if found == 0 && *seedFlag == 0 {
		t.Error("nobody ever made way: it proves little")
	}
}

// fewestVictims returns how many jobs on one node must make way at least, -1 if all are too few.
func fewestVictims(c *cycle.Cycle, j uint32) int {
	fewest := -1
	for n := range uint32(c.Nodes.Len()) {
		rows := c.On(n)
		for subset := range uint(1) << len(rows) {
			free, count := c.Soon(n, nil), bits.OnesCount(subset)
			for i, row := range rows {
				if subset>>i&1 != 0 {
					for k, amount := range c.Given(row, nil) {
						free[k] += amount
					}
				}
			}
			enough := in(c.Picture, j, n)
			for k, need := range c.Asked(j, n, nil) {
				enough = enough && free[k] >= need
			}
			if enough && (fewest < 0 || count < fewest) {
				fewest = count
			}
		}
	}
	return fewest
}
