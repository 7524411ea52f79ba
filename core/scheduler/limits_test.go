package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// specify gives the cluster another specification.
func (c *cluster) specify(change func(*core.ClusterSpec)) {
	c.t.Helper()
	spec, index := c.store.View().Spec()
	change(&spec)
	c.must(core.ReplaceSpec{Spec: spec, Seen: index, By: "root"})
}

func bound(n uint32) *uint32 { return &n }

// waitsFor makes sure that a job is pending for a reason, with a text in its message.
func (c *cluster) waitsFor(id core.JobID, reason core.Reason, says string) {
	c.t.Helper()
	if got := c.job(id); got.State != core.JobPending || got.Reason != reason || !strings.Contains(got.Message, says) {
		c.t.Errorf("job %d is %v for %q (%s), want it to wait for %q (%s)", id, got.State, got.Reason, got.Message, reason, says)
	}
}

func debugQOS(job *core.JobSpec) { job.QOS = "debug" }

func TestStartsBeyondALimitAreDroppedWithoutAStrike(t *testing.T) {
	c := newCluster(t, size(8, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{PerUser: core.Bounds{CPUs: bound(3)}}}}
	})
	first, second, other := c.submit(2, debugQOS), c.submit(2, debugQOS), c.submit(2)
	honest := newPolicy("honest@1.0.0", firstFit)
	out := c.cycleWith(honest, newPolicy("fallback@1.0.0", firstFit))
	if out.Fault != nil || out.Refused != 0 || out.Started != 2 || len(honest.strikes) != 0 {
		t.Errorf("got %+v with strikes %v, want two jobs started and nobody to blame", out, honest.strikes)
	}
	c.waitsFor(second, "QOSMaxCpuPerUserLimit", "at the limit of 3 CPUs of user ada in QOS debug")
	if c.job(other).State != core.JobRunning {
		t.Error("the job behind them does not run")
	}

	if out := c.cycle(); out.Jobs != 0 {
		t.Errorf("the policy is shown %d jobs that could not start", out.Jobs)
	}
	c.end(first)
	if c.cycle(); c.job(second).State != core.JobRunning {
		t.Error("the job does not start once there is room under the limit")
	}
}

func TestArrayStartsAsFarAsALimitGoes(t *testing.T) {
	c := newCluster(t, size(8, 1000))
	c.specify(func(s *core.ClusterSpec) { s.Licenses = "matlab:5" })
	elements, err := core.ParseArray("0-7")
	if err != nil {
		t.Fatal(err)
	}
	id := c.submit(1, func(s *core.JobSpec) { s.Array, s.Terms = elements, &core.Terms{Licenses: "matlab:2"} })
	if out := c.cycle(); out.Started != 2 || out.Fault != nil || out.Refused != 0 {
		t.Errorf("got %+v, want two elements started", out)
	}
	c.cycle()
	c.waitsFor(id, core.ReasonLicenses, "the cluster has 5 of license matlab")
}

func TestJobsRunOnTheNodesOfTheirPartition(t *testing.T) {
	c := newCluster(t, size(1, 1000), size(1, 1000), size(4, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Nodes: "n1"}, {Name: "gpu", Nodes: "n[2-3]"}, {Name: "next", Nodes: "x1"}, {Name: "off", State: core.PartitionDown}}
	})
	in := func(partition string) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Partition = partition } }
	first, gpu, second := c.submit(1), c.submit(1, in("gpu")), c.submit(1)
	large, next, off := c.submit(2), c.submit(1, in("next")), c.submit(1, in("off"))
	if out := c.cycle(); out.Refused != 0 {
		t.Errorf("%d starts were proposed that the state refuses", out.Refused)
	}
	if a, b := c.nodesOf(first), c.nodesOf(gpu); len(a) != 1 || a[0] != "n1" || len(b) != 1 || b[0] != "n2" {
		t.Errorf("the jobs run on %v and %v", a, b)
	}
	c.waitsFor(second, core.ReasonResources, "")
	c.waitsFor(large, core.ReasonBadConstraints, "the largest node has 1")
	c.waitsFor(next, core.ReasonResources, "no node has registered yet in partition next")
	c.waitsFor(off, core.ReasonPartitionDown, "partition off is down")
}

func TestJobsKeepOffReservedNodes(t *testing.T) {
	c := newCluster(t, size(1, 1000), size(1, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Reservations = []core.Reservation{{Name: "power", Start: start.Add(30 * time.Minute), End: start.Add(time.Hour), Nodes: "n[1-2]", Maintenance: true}}
	})
	long, short := c.submit(1), c.submit(1, func(s *core.JobSpec) { s.TimeLimit = 30 * time.Minute })
	c.cycle()
	c.waitsFor(long, core.ReasonNodesNotAvailable, "reserved for maintenance: power from 2000-01-01T00:30:00Z until 2000-01-01T01:00:00Z")
	if c.job(short).State != core.JobRunning {
		t.Error("a job that is over in time does not run")
	}
}
