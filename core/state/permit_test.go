package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// limitedBy has the nodes n1 to n3, and a partition whose QOS has limits.
func limitedBy(t *testing.T, level uint32, limits core.Limits) *replica {
	r := withNodes(atLevel(level, newReplica(t)))
	r.specify(func(s *core.ClusterSpec) {
		s.QOS, s.Partitions[0].QOS = []core.QOS{{Name: "few", Limits: limits}}, "few"
	})
	return r
}

// startsOn submits a job for each node, and returns how many of them one plan starts there.
func (r *replica) startsOn(spec core.JobSpec, nodes ...string) int {
	var starts []core.Start
	for _, node := range nodes {
		starts = append(starts, core.Start{Job: r.submit(spec)[0], Nodes: []string{node}})
	}
	return len(r.plan(starts...).Started)
}

func TestLimitOnNodesCountsEachNodeOnce(t *testing.T) {
	for level, c := range map[uint32]struct{ starts, used int }{feature.Shares - 1: {2, 2}, feature.Shares: {4, 2}} {
		r := limitedBy(t, level, core.Limits{Group: core.Bounds{Nodes: most(2), CPUs: most(9)}})
		want(t, "starts", r.startsOn(job(), "n1", "n1", "n1", "n2", "n3"), c.starts)
		for _, l := range r.View().Limits() {
			want(t, string(l.Measure), int(l.Used), map[bool]int{true: c.used, false: c.starts}[l.Measure == cluster.Nodes])
		}
	}
}

func TestLimitOnRunningMinutesCountsEarlierStarts(t *testing.T) {
	r := limitedBy(t, 6, core.Limits{Group: core.Bounds{Minutes: "cpu=200", Accruing: most(9)}})
	want(t, "in one plan", r.startsOn(job(), "n1", "n2"), 2)
	want(t, "beside those", r.startsOn(job(), "n1", "n2"), 1)
	want(t, "limits that do not depend on the time", len(r.View().Limits()), 0)
	want(t, "all limits", len(r.View().LimitsAt(r.now)), 2)
}

func TestLimitOnSubmissionsCountsElementsAndTheWholeRequest(t *testing.T) {
	r := limitedBy(t, 6, core.Limits{Group: core.Bounds{Submitted: most(3)}})
	want(t, "an array", r.code(submission("a", job(array(t, "1-4")))), "submit_limit_reached")
	want(t, "several jobs", r.code(submission("b", job(array(t, "1-3")), job())), "submit_limit_reached")
	want(t, "usage after a refusal", len(slices.Collect(r.View().Usage())), 0)
	want(t, "the most", r.code(submission("c", job(array(t, "1-3")))), "")
	want(t, "an earlier refusal comes first", r.code(submission("d", job(inReservations("none")))), "reservation_not_found")
	want(t, "and that of the partition", r.code(submission("e", job(inReservations("none"), in("none")))), "partition_not_found")
}

func TestComponentsCountAgainstLimitsTogether(t *testing.T) {
	for _, bounds := range []core.Bounds{{CPUs: most(3)}, {Nodes: most(3)}} {
		r := limitedBy(t, 6, core.Limits{Group: bounds})
		r.addNode("n0", 4, 0)
		r.run("n3")
		r.run("n2")
		leader := r.submitHet(job(), job())
		want(t, "starts", r.plan(r.hetStarts(leader)...).Started, nil)
		r.report(1, core.JobCompleted)
		want(t, "once there is room", len(r.plan(r.hetStarts(leader)...).Started), 2)
	}
	r := hetReplica(t)
	first, second := r.submitHet(job(), job()), r.submitHet(job(), job())
	want(t, "two jobs in a row", len(r.plan(append(r.hetStarts(first), r.hetStarts(second)...)...).Started), 4)
	starts := r.hetStarts(r.submitHet(job(), job()))
	starts[0].Nodes, starts[1].Nodes, starts[0].Partition = []string{"n2"}, []string{"n3"}, "other"
	want(t, "a partition that it has not named", r.plan(starts...).Started, nil)
}

func TestPartitionBoundsItsCPUsOnEachNode(t *testing.T) {
	r := withNodes(newReplica(t))
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "half", MaxCPUsPerNode: 2})
	})
	r.run("n1")
	want(t, "starts", r.startsOn(job(in("half")), "n1", "n1", "n1", "n2"), 3)
}

func TestOversubscribedCPUsAreSharedByAFewJobs(t *testing.T) {
	r := withNodes(newReplica(t))
	r.specify(func(s *core.ClusterSpec) { s.Jobs.Oversubscribe = core.Oversubscribe{Jobs: 2, Force: true} })
	want(t, "starts", r.startsOn(job(cpus(4)), "n1", "n1", "n1", "unknown"), 2)
	r.suspend(1)
	want(t, "has suspended jobs", r.View().HasSuspendedJobs(), true)
	r.apply(core.ResumeJobs{JobSelection: selected(1), By: "ada"})
	want(t, "once it has resumed on shared CPUs", r.View().HasSuspendedJobs(), false)
}

func TestJobIsChargedWholeCoresAndItsBillingWeights(t *testing.T) {
	for level, billing := range map[uint32]uint64{feature.Shares - 1: 0, feature.Shares: 3} {
		r := withNodes(atLevel(level, newReplica(t)))
		r.specify(func(s *core.ClusterSpec) { s.Partitions[0].Billing.CPU = 3000 })
		id := r.runAs()
		want(t, "billing", r.View().Job(id).Placed.Billing, billing)
	}
	r := newReplica(t)
	r.accepted(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 4}, Labels: map[string]string{core.LabelThreads: "2"}})
	cores := job(onTerms(core.Terms{Layout: core.CPULayout{ThreadsPerCore: 1}}))
	want(t, "starts", r.startsOn(cores, "unknown", "n1", "n1", "n1"), 2)
}

func TestPlanNotesOnlyWhatHoldsForAPendingJob(t *testing.T) {
	r := withNodes(newReplica(t))
	running, pending := r.runAs(), r.submit(job())[0]
	held, dependent := r.submit(job(func(s *core.JobSpec) { s.Hold = true }))[0], r.submit(job(after(dependency(core.AfterOK, whole(running)))))[0]
	changed := func(plan func(core.JobID) core.Plan) []core.JobID {
		before := r.index
		for _, id := range []core.JobID{running, pending, held, dependent, 99} {
			r.apply(core.ApplyPlan{Plan: plan(id)})
		}
		return ids(slices.Collect(r.View().JobsModifiedSince(before)))
	}
	wait := func(reason core.Reason, partition string) func(core.JobID) core.Plan {
		return func(id core.JobID) core.Plan {
			return core.Plan{Waits: []core.Wait{{Job: id, Reason: reason, Coded: core.NewMessage("partition_not_found", partition)}}}
		}
	}
	stop := func(id core.JobID) core.Plan { return core.Plan{Accruals: []core.Accrual{{Job: id, Stops: true}}} }
	want(t, "a reason", changed(wait(core.ReasonResources, "a")), []core.JobID{pending})
	want(t, "the same", changed(wait(core.ReasonResources, "a")), nil)
	want(t, "another message", changed(wait(core.ReasonResources, "b")), []core.JobID{pending})
	want(t, "another reason", changed(wait(core.ReasonPriority, "b")), []core.JobID{pending})
	want(t, "a stopped age", changed(stop), []core.JobID{pending, held, dependent})
	want(t, "stopped again", changed(stop), nil)
	r.apply(core.ApplyPlan{Plan: core.Plan{Promises: []core.Promise{{Job: running, At: r.now, Nodes: "n1"}}}})
	want(t, "promises to a running job", slices.Collect(r.View().Promises()), nil)
}

func TestStartChoosesATimeLimitWithinTheJobsRange(t *testing.T) {
	for _, c := range []struct {
		shortest, longest, chosen time.Duration
		starts                    bool
	}{
		{0, time.Hour, time.Minute, false},
		{time.Minute, time.Hour, time.Minute, true},
		{time.Minute, time.Hour, time.Hour, true},
		{time.Minute, core.Unlimited, time.Hour, true},
	} {
		r := withNodes(newReplica(t))
		id := r.submit(job(func(s *core.JobSpec) { s.TimeLimit, s.Terms = c.longest, &core.Terms{MinTime: c.shortest} }))[0]
		start := core.Start{Job: id, Nodes: []string{"n1"}, TimeLimit: c.chosen}
		want(t, fmt.Sprint(c), len(r.plan(start).Started) == 1, c.starts)
		want(t, "a second start", r.plan(start, core.Start{Job: 99, TimeLimit: time.Hour}).Started, nil)
	}
}

func TestEachPartitionOfAListGivesItsOwnDefaults(t *testing.T) {
	for level, limit := range map[uint32]time.Duration{feature.PartitionAlternatives - 1: time.Minute, feature.PartitionAlternatives: time.Hour} {
		r := withNodes(atLevel(level, newReplica(t)))
		r.specify(func(s *core.ClusterSpec) {
			s.Partitions = []core.Partition{
				{Name: "a", Default: true, TimeLimit: core.Duration(time.Minute)}, {Name: "b", TimeLimit: core.Duration(time.Hour), MemPerCPU: 7},
			}
		})
		id := r.submit(job(among("a,b"), untimed, func(s *core.JobSpec) { s.SetOmitted(core.OmittedMemory) }))[0]
		r.plan(core.Start{Job: id, Nodes: []string{"n1"}, Partition: "b"})
		want(t, "time limit", r.View().Job(id).Spec.TimeLimit, limit)
		want(t, "memory", r.View().Job(id).Placements[0].MemoryMiB, 7)
	}
}

func TestRemovedPartitionLeavesTheListsOfPendingJobs(t *testing.T) {
	for _, c := range []struct {
		level   uint32
		removed []string
		left    string
		refusal core.Code
	}{
		{6, []string{"a"}, "b [b c]", ""},
		{6, []string{"b"}, "a [a c]", ""},
		{6, []string{"a", "b", "c"}, "a [a b c]", "partition_in_use"},
		{5, []string{"a"}, "a [a b c]", "partition_in_use"},
	} {
		r := atLevel(c.level, newReplica(t))
		r.specify(func(s *core.ClusterSpec) {
			s.Partitions = append(s.Partitions, core.Partition{Name: "a"}, core.Partition{Name: "b"}, core.Partition{Name: "c"})
		})
		id := r.submit(job(among("a,b,c")))[0]
		_, edit := r.changedSpec(func(s *core.ClusterSpec) {
			s.Partitions = slices.DeleteFunc(s.Partitions, func(p core.Partition) bool { return slices.Contains(c.removed, p.Name) })
		})
		want(t, fmt.Sprint(c), r.code(edit), c.refusal)
		spec := r.View().Job(id).Spec
		want(t, "partitions", fmt.Sprint(spec.Partition, " ", spec.Partitions()), c.left)
	}
}

func TestMagneticReservationTakesAJobForOneAttempt(t *testing.T) {
	for _, level := range []uint32{6, 7} {
		r := newReservingReplica(t, level)
		r.specify(func(s *core.ClusterSpec) {
			s.Reservations = slices.Clone(s.Reservations)
			s.Reservations[0].Magnetic = true
		})
		id := r.submit(job(inReservations("")))[0]
		for _, start := range []core.Start{{Nodes: []string{"n2"}}, {Nodes: []string{"unknown"}}, {}, {Nodes: []string{"n1"}, Shares: make([]core.Share, 2)}} {
			start.Job = id
			want(t, "starts", r.plan(start).Started, nil)
		}
		r.mustStart(id, "n1")
		want(t, "while it runs", r.View().Job(id).Spec.On().Reservation, "a")
		requeueRunning(r, id)
		spec := r.View().Job(id).Spec
		want(t, "once it is requeued", []any{spec.On().Reservation, spec.Origin == nil}, []any{"", true})
	}
}

func TestOnlyJobsWithProcessesEndWithAShortenedReservation(t *testing.T) {
	for _, c := range []struct {
		level   uint32
		state   string
		shorter bool
	}{{6, "suspended", true}, {6, "cancelled", false}, {5, "running", false}} {
		r := newReservingReplica(t, 6)
		id := r.runAs(inReservations("a"), func(s *core.JobSpec) { s.TimeLimit = 50 * time.Minute })
		switch r.Reach(c.level); c.state {
		case "suspended":
			r.suspend(id)
		case "cancelled":
			must(r.cancel(whole(id)))
		}
		r.specify(func(s *core.ClusterSpec) {
			s.Reservations = slices.Clone(s.Reservations[:1])
			s.Reservations[0].End, s.Reservations[0].ShortenJobs = s.Reservations[0].Start.Add(10*time.Minute), c.level >= 6
		})
		want(t, fmt.Sprint(c), r.View().Job(id).Spec.TimeLimit < 50*time.Minute, c.shorter)
	}
}
