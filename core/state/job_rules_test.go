package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestMaxFailedStartsOfThePartitionHoldsAJob(t *testing.T) {
	for _, limit := range []uint32{1, 5, 255} {
		r := newReplica(t)
		r.addNode("n1", 1, 0)
		r.specify(func(s *core.ClusterSpec) {
			s.Jobs.MaxFailedStarts, s.Partitions[0].Jobs.MaxFailedStarts = most(2), &limit
		})
		id := r.submit(job())[0]
		for attempt := uint32(1); attempt <= limit; attempt++ {
			want(t, "held", r.View().Job(id).Held, core.NotHeld)
			r.now = r.now.Add(core.DefaultMaxRequeueDelay)
			r.mustStart(id, "n1")
			r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: attempt, State: core.JobBootFail, Unstarted: true}}})
		}
		want(t, "held", r.View().Job(id).Held, core.HeldByOperator)
	}
}

func TestRecoveryGraceKeepsTheNodesOfAFailedJob(t *testing.T) {
	for grace, key := range map[time.Duration]*core.Duration{
		2 * time.Second: nil, 0: new(core.Duration(0)), time.Minute: new(core.Duration(time.Minute)),
	} {
		r := newReplica(t)
		r.automate("mender")
		r.addNode("n1", 1, 0)
		r.specify(func(s *core.ClusterSpec) { s.Jobs.RecoveryGrace = key })
		id := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Requeue = true }))[0], "n1")
		r.report(id, core.JobNodeFail)
		want(t, "recovery", r.View().Job(id).Paused().Recovery, core.Recovery{Nodes: "n1", Until: r.now.Add(grace)})
	}
}

// Below level 10 a key decided that, and such logs must replay to the same state.
func TestRequeueOfAnUnfinishedArrayIncludesFinishedElements(t *testing.T) {
	for _, test := range []struct {
		level  uint32
		strict bool
		key    *bool
		want   core.JobState
	}{
		{9, false, nil, core.JobCompleted},
		{9, true, nil, core.JobPending},
		{9, false, new(true), core.JobPending},
		{9, true, new(false), core.JobCompleted},
		{10, false, nil, core.JobPending},
		{10, false, new(false), core.JobPending},
	} {
		r := atLevel(test.level, newReplica(t))
		r.addNode("n1", 8, 0)
		r.specify(func(s *core.ClusterSpec) { s.Slurm.Strict, s.Jobs.RequeueFinishedElements = test.strict, test.key })
		id := r.submit(job(array(t, "0-1")))[0]
		first := r.mustStart(id, "n1")
		r.mustStart(id, "n1")
		r.report(first, core.JobCompleted)
		want(t, "error", r.revive(whole(id), core.NotHeld), nil)
		wantState(r, first, test.want)
	}
}

func TestFailedPrologOnAnotherNodeHoldsAJob(t *testing.T) {
	for state, held := range map[core.JobState]core.Hold{core.JobBootFail: core.HeldByOperator, core.JobNodeFail: core.NotHeld} {
		r := newReplica(t)
		r.addNode("n1", 1, 0)
		r.addNode("n2", 1, 0)
		r.specify(func(s *core.ClusterSpec) { s.Jobs.MaxFailedStarts = most(1) })
		id := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Nodes, s.Tasks = 2, 2 }))[0], "n1", "n2")
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: state, Unstarted: true, FaultyNode: "n2"}}})
		r.report(id, core.JobCancelled)
		want(t, "state", r.View().Job(id).State, core.JobPending)
		want(t, "held", r.View().Job(id).Held, held)
	}
}
