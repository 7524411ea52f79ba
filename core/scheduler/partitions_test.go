package scheduler_test

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

func TestPartitionWithAPolicyOfItsOwnIsDecidedByIt(t *testing.T) {
	c := newCluster(t, size(2, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions[0].Tier = 1 // is decided about first
		s.Partitions = append(s.Partitions, core.Partition{Name: "gpu"})
	})
	inGPU := func(s *core.JobSpec) { s.Partition = "gpu" }
	own, first, late := c.submit(1, inGPU), c.submit(1), c.submit(1, inGPU)
	site, gpu := newPolicy("site@1.0.0", firstFit), newPolicy("gpu@1.0.0", firstFit)
	seat := newSeat(site)
	seat.own = map[string]scheduler.Policy{"gpu": gpu}
	s := scheduler.New(scheduler.Config{}, c.store.View, c, seat, site, c.clock, hclog.NewNullLogger())
	out, err := s.Cycle(t.Context())
	if err != nil || out.Jobs != 3 || out.Started != 2 || out.Refused != 0 {
		t.Errorf("got %+v, %v, want two of three jobs started", out, err)
	}
	if a, b := c.job(own).PlacedBy().Policy, c.job(first).PlacedBy().Policy; a != "gpu@1.0.0" || b != "site@1.0.0" {
		t.Errorf("the jobs were placed by %s and %s", a, b)
	}
	c.waitsFor(late, core.ReasonResources, "")
	if seat.taken != 0 {
		t.Errorf("%d policies were not given back", seat.taken)
	}
}

func TestEachPolicySaysWhenItsJobsStart(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions[0].Tier = 1
		s.Partitions = append(s.Partitions, core.Partition{Name: "gpu"})
	})
	c.submit(1)
	here, there := c.submit(1), c.submit(1, func(s *core.JobSpec) { s.Partition = "gpu" })
	site := newPolicy("site@1.0.0", easy)
	seat := newSeat(site)
	seat.own = map[string]scheduler.Policy{"gpu": newPolicy("gpu@1.0.0", easy)}
	s := scheduler.New(scheduler.Config{}, c.store.View, c, seat, site, c.clock, hclog.NewNullLogger())
	if _, err := s.Cycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	var told []core.JobID
	for _, expected := range s.Expected() {
		told = append(told, expected.Job)
	}
	same(t, "jobs with an expected start", told, []core.JobID{here, there})
}
