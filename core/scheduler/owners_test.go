package scheduler_test

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

func exclusiveUser(s *core.JobSpec) { s.Terms = &core.Terms{ExclusiveUser: true} }

func otherUser(s *core.JobSpec) { s.User, s.UID = "bob", 2 }

func (c *cluster) settle() {
	c.t.Helper()
	for range 3 {
		if out := c.cycle(); out.Refused != 0 || out.Fault != nil {
			c.t.Fatalf("the cycle went wrong: %+v", out)
		}
	}
}

func TestExclusiveUserSharesANodeOnlyWithItsUser(t *testing.T) {
	c := newCluster(t, size(4, 100), size(4, 100))
	first, second, plain := c.submit(1, exclusiveUser), c.submit(1, exclusiveUser), c.submit(1)
	others := []core.JobID{c.submit(4, otherUser), c.submit(1, otherUser)}
	c.settle()
	if !slices.Equal(c.nodesOf(first), c.nodesOf(second)) || !slices.Equal(c.nodesOf(first), c.nodesOf(plain)) {
		t.Fatalf("one user's jobs are on %v, %v and %v", c.nodesOf(first), c.nodesOf(second), c.nodesOf(plain))
	}
	if !slices.Equal(c.cpusOf(first), []uint32{1}) || c.job(others[0]).State != core.JobRunning {
		t.Fatalf("the first job holds %v, and the other user's is %s", c.cpusOf(first), c.job(others[0]).State)
	}
	for _, id := range []core.JobID{first, second} {
		if c.settle(); c.job(others[1]).State != core.JobPending {
			t.Fatalf("another user's job runs on %v beside job %d", c.nodesOf(others[1]), id)
		}
		c.end(id)
	}
	if c.settle(); !slices.Equal(c.nodesOf(others[1]), c.nodesOf(plain)) {
		t.Errorf("the node stays owned: the other user's job is %s", c.job(others[1]).State)
	}
}

func TestOwnerCannotKeepANodeFromAJobAhead(t *testing.T) {
	c := newCluster(t, size(4, 100))
	c.submit(1, exclusiveUser)
	c.settle()
	lasting := func(limit time.Duration) func(*core.JobSpec) { return func(s *core.JobSpec) { s.TimeLimit = limit } }
	c.submit(1, otherUser)
	long, short := c.submit(1, exclusiveUser, lasting(2*time.Hour)), c.submit(1, exclusiveUser, lasting(time.Minute))
	if c.settle(); c.job(long).State != core.JobPending || c.job(short).State != core.JobRunning {
		t.Errorf("the long job is %s and the short one %s", c.job(long).State, c.job(short).State)
	}
}

func TestJobThatThePolicyDefersStaysOffItsUsersNode(t *testing.T) {
	c := newCluster(t, size(4, 100))
	c.submit(1, exclusiveUser)
	c.settle()
	id := c.submit(1)
	c.cycleWith(newPolicy("defers@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
		return &abi.Plan{Cycle: p.Cycle, Proposals: []abi.Proposal{{Kind: abi.Skip, Reason: abi.BecausePolicy}}}, nil
	}), newPolicy("fallback@1.0.0", firstFit))
	if job := c.job(id); job.State != core.JobPending || job.Reason != core.ReasonPolicy {
		t.Errorf("the job is %s (%s)", job.State, job.Reason)
	}
}

func TestJobOnAnOwnedNodeGetsTheTimeLimitThatFits(t *testing.T) {
	c := newCluster(t, size(4, 100))
	c.specify(func(s *core.ClusterSpec) {
		s.Reservations = []core.Reservation{{Name: "r", Nodes: "n1", Users: []string{"bob"}, Start: start.Add(time.Hour), End: start.Add(2 * time.Hour)}}
	})
	c.submit(1, exclusiveUser, lasts(30*time.Minute))
	flexible := c.submit(1, terms(core.Terms{MinTime: 10 * time.Minute}), lasts(5*time.Hour))
	c.settle()
	c.wants(flexible, core.JobRunning)
}
