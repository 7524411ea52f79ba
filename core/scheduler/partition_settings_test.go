package scheduler_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func inside(partition string) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Partition = partition }
}

func TestPreemptedJobRunsOnForItsGraceTime(t *testing.T) {
	for name, exitsEarly := range map[string]bool{"ended": false, "exits by itself": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(1, 1000), size(1, 1000))
			c.specify(func(s *core.ClusterSpec) {
				s.Jobs.GraceTime = new(core.Duration(time.Hour))
				s.QOS = []core.QOS{{Name: "brief", GraceTime: core.Duration(time.Minute)}}
				s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptRequeue}, {Name: "urgent", Tier: 1}}
			})
			other, victim := c.submit(1, withQOS("brief")), c.submit(1, withQOS("brief"))
			c.planned()
			urgent := c.submit(1, inside("urgent"))
			c.planned()
			if c.job(other).InGrace() {
				other, victim = victim, other
			}
			c.now = c.now.Add(59 * time.Second)
			c.planned()
			if !c.job(victim).InGrace() || c.job(other).Exiting() {
				t.Fatalf("the victim is %+v, the other job %+v", c.job(victim), c.job(other))
			}
			c.waitsFor(urgent, core.ReasonResources, "")
			if !exitsEarly {
				c.now = c.now.Add(time.Second)
				c.planned()
				c.wants(victim, core.JobCompleting)
			}
			c.must(core.ReportJobs{Reports: []core.JobReport{{Job: victim, Attempt: 1, State: core.JobCompleted, Ran: time.Second}}})
			c.planned()
			c.wants(victim, core.JobPending)
			c.wants(urgent, core.JobRunning)
			c.wants(other, core.JobRunning)
		})
	}
}

func TestPartitionLimitsItsCPUsOnEachNode(t *testing.T) {
	for name, cycle := range map[string]func(*cluster){"backfill": (*cluster).planned, "first fit": func(c *cluster) { c.cycle() }} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(8, 1000))
			c.specify(func(s *core.ClusterSpec) {
				s.Partitions = []core.Partition{{Name: "main", Default: true, MaxCPUsPerNode: 4}, {Name: "gpu"}}
			})
			first, second, large := c.submit(3), c.submit(2), c.submit(5)
			whole, rest := c.submit(1, func(s *core.JobSpec) { s.Exclusive = true }), c.submit(2, inside("gpu"))
			cycle(c)
			c.wants(first, core.JobRunning)
			c.wants(rest, core.JobRunning)
			c.waitsFor(second, core.ReasonResources, "")
			c.waitsFor(large, core.ReasonPartitionConfig, "at most 4 CPUs")
			c.waitsFor(whole, core.ReasonPartitionConfig, "at most 4 CPUs")
			plan := core.Plan{Starts: []core.Start{{Job: second, Nodes: []string{"n1"}}}}
			if planned := c.must(core.ApplyPlan{Plan: plan}).(core.Planned); len(planned.Started) > 0 {
				t.Error("Apply starts a job beyond the limit")
			}
			c.end(first)
			cycle(c)
			c.wants(second, core.JobRunning)
		})
	}
}

func TestTasksSpreadWithinThePartitionsCPUs(t *testing.T) {
	c := newCluster(t, size(8, 1000), size(8, 1000))
	c.specify(func(s *core.ClusterSpec) { s.Partitions = []core.Partition{{Name: "main", MaxCPUsPerNode: 4}} })
	id := c.submit(1, func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 7, 7 })
	c.planned()
	if nodes := c.nodesOf(id); len(nodes) != 2 {
		t.Errorf("the job runs on %v", nodes)
	}
}

func TestPartitionRequiresAReservationAndSeparatesUsers(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{
			{Name: "main", Default: true},
			{Name: "booked", RequiresReservation: true},
			{Name: "private", Jobs: core.JobRules{ExclusiveUser: new(true)}},
		}
	})
	own, moved := c.submit(1, inside("private")), c.submit(1, inside("private"), func(s *core.JobSpec) { s.UID = 7 })
	c.planned()
	c.wants(own, core.JobRunning)
	c.wants(moved, core.JobPending)
	move := func(partition string) error {
		jobs := core.JobSelection{Refs: []core.JobRef{{ID: moved}}}
		return c.must(core.UpdateJobs{JobSelection: jobs, Changes: core.JobChanges{Partition: &partition}, By: "root"}).(core.Controlled).Errors[0]
	}
	if err := move("booked"); core.CodeOf(err) != "partition_needs_reservation" {
		t.Errorf("a move without a reservation gives %v", err)
	}
	if err := move("main"); err != nil || c.job(moved).Spec.On().ExclusiveUser {
		t.Errorf("after a move (%v) the job has %+v", err, c.job(moved).Spec.On())
	}
}
