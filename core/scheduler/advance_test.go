package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// book adds the reservation r of n1 for ada, for ten hours from the start.
func (c *cluster) book(edit func(*core.Reservation)) {
	c.t.Helper()
	r := core.Reservation{Name: "r", Start: start, End: start.Add(10 * time.Hour), Nodes: "n1", Users: []string{"ada"}}
	edit(&r)
	c.specify(func(s *core.ClusterSpec) { s.Licenses, s.Reservations = "matlab:4", append(s.Reservations, r) })
}

func booked(s *core.JobSpec) {
	s.Terms = new(*s.On())
	s.Terms.Reservation = "r"
}

// schedulesAll runs cycles until none starts a job. Apply must accept every start.
func (c *cluster) schedulesAll(s *scheduler.Scheduler) {
	c.t.Helper()
	for started := 1; started > 0; {
		out, err := s.Cycle(c.t.Context())
		if err != nil || out.Refused > 0 || out.FellBack {
			c.t.Fatalf("%+v: %v", out, err)
		}
		started = out.Started
	}
}

func (c *cluster) firstFitScheduler() *scheduler.Scheduler {
	return c.scheduler(scheduler.Config{}, newPolicy("honest@1.0.0", firstFit), newPolicy("fallback@1.0.0", firstFit))
}

func (c *cluster) wantNodes(want string, ids ...core.JobID) {
	c.t.Helper()
	var got [][]string
	for _, id := range ids {
		got = append(got, c.nodesOf(id))
	}
	if fmt.Sprint(got) != want {
		c.t.Errorf("jobs %v run on %v, want %s", ids, got, want)
	}
}

func TestReservedCoresAreKeptFromOthersAndBoundTheirOwn(t *testing.T) {
	c := newCluster(t, size(8, 1000), size(2, 1000))
	c.book(func(r *core.Reservation) { r.Parts = []core.ReservedPart{{Nodes: "n1", CPUs: 4}} })
	s, others := c.firstFitScheduler(), []core.JobID{c.submit(2), c.submit(2), c.submit(2), c.submit(2)}
	large, outgrown := c.submit(5), c.submit(5, booked)
	c.schedulesAll(s)
	c.wantNodes("[[n1] [n1] [n2] []]", others...)
	c.waitsFor(large, core.ReasonNodesNotAvailable, "reserved: r from")
	c.waitsFor(outgrown, core.ReasonBadConstraints, "only parts of nodes")
	if planned := c.must(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: others[3], Nodes: []string{"n1"}}}}}); len(planned.(core.Planned).Started) > 0 {
		t.Error("Apply gives reserved cores to another job")
	}
	c.end(others[0])
	c.schedulesAll(s)
	c.wantNodes("[[n1]]", others[3])
	c.end(others[3])
	own := []core.JobID{c.submit(2, booked), c.submit(2, booked), c.submit(2, booked)}
	c.schedulesAll(s)
	c.wantNodes("[[n1] [n1] []]", own...)
	c.waitsFor(own[2], core.ReasonResources, "partly reserved")
}

func TestSmallJobsDoNotStarveALargeOneBesideReservedCores(t *testing.T) {
	c := newCluster(t, size(8, 1000))
	c.book(func(r *core.Reservation) { r.Parts = []core.ReservedPart{{Nodes: "n1", CPUs: 4}} })
	s, first := c.firstFitScheduler(), c.submit(1)
	c.schedulesAll(s)
	c.pass(time.Minute)
	large, long, own := c.submit(4), c.submit(1), c.submit(4, booked)
	short := c.submit(1, func(s *core.JobSpec) { s.TimeLimit = time.Minute })
	c.schedulesAll(s)
	c.wantNodes("[[] [] [n1] [n1]]", large, long, own, short)
	c.end(first)
	c.end(short)
	c.schedulesAll(s)
	c.wantNodes("[[n1] []]", large, long)
}

func TestReservedLicenses(t *testing.T) {
	c := newCluster(t, size(8, 1000))
	c.book(func(r *core.Reservation) { r.Nodes, r.Licenses, r.Start = "", "matlab:3", start.Add(30*time.Minute) })
	licensed := terms(core.Terms{Licenses: "matlab:1"})
	s, a, b := c.firstFitScheduler(), c.submit(1, licensed), c.submit(1, licensed)
	short := c.submit(1, licensed, func(s *core.JobSpec) { s.TimeLimit = time.Minute })
	own := c.submit(1, terms(core.Terms{Licenses: "matlab:3"}), booked)
	c.schedulesAll(s)
	c.wantNodes("[[n1] [] [n1] []]", a, b, short, own)
	c.waitsFor(b, core.ReasonLicenses, "by reservation r")
	free, _ := c.job(a).ExpectedEnd() // of the one license that is not reserved
	listed := slices.ContainsFunc(s.Estimates(), func(e core.ExpectedStart) bool { return e.Job == b && e.At.Equal(free) })
	if got := s.Explain(c.job(b)).Expected.At; !listed || !got.Equal(free) {
		t.Errorf("want a start at %v, got %v and %v", free, got, s.Estimates())
	}
	c.end(short)
	c.pass(30 * time.Minute)
	c.schedulesAll(s)
	c.wantNodes("[[] [n1]]", b, own)
}

func TestFlagsOfReservations(t *testing.T) {
	byBob := func(s *core.JobSpec) { s.User = "bob" }
	t.Run("flex", func(t *testing.T) {
		c := newCluster(t, size(1, 1000), size(1, 1000))
		c.book(func(r *core.Reservation) {
			r.Flex, r.Start, r.End = true, start.Add(time.Minute), start.Add(2*time.Minute)
		})
		wide := c.submit(1, booked, func(s *core.JobSpec) { s.Nodes, s.Tasks = 2, 2 })
		c.schedulesAll(c.firstFitScheduler())
		c.wantNodes("[[n1 n2]]", wide)
	})
	t.Run("magnetic", func(t *testing.T) {
		c := newCluster(t, size(1, 1000), size(1, 1000), size(1, 1000))
		c.book(func(r *core.Reservation) {
			r.Magnetic, r.Nodes, r.Users, r.DenyUsers = true, "n3", nil, []string{"bob"}
		})
		first := c.submit(1, func(s *core.JobSpec) { s.Requeue = true })
		second, denied, waiting := c.submit(1), c.submit(1, byBob), c.submit(1, byBob, nice(5))
		c.schedulesAll(c.firstFitScheduler())
		c.wantNodes("[[n3] [n1] [n2] []]", first, second, denied, waiting)
		if got := [2]string{c.job(first).Spec.On().Reservation, c.job(second).Spec.On().Reservation}; got != [2]string{"r", ""} {
			t.Errorf("the jobs are in %q", got)
		}
		c.must(core.DrainNode{Name: "n3", Drain: true, Down: true, Reason: "x"})
		if job := c.job(first); job.State != core.JobPending || job.Spec.On().Reservation != "" {
			t.Errorf("after a requeue it is %v in %q", job.State, job.Spec.On().Reservation)
		}
	})
	t.Run("overlap", func(t *testing.T) {
		c := newCluster(t, size(1, 1000), size(1, 1000))
		c.book(func(r *core.Reservation) { r.Name, r.Nodes = "wide", "n[1-2]" })
		c.book(func(r *core.Reservation) { r.Overlap, r.Users, r.Groups = true, nil, []string{"lab"} })
		wide, own := c.submit(1, terms(core.Terms{Reservation: "wide"})), c.submit(1, terms(core.Terms{Groups: "lab"}), booked)
		c.schedulesAll(c.firstFitScheduler())
		c.wantNodes("[[n2] [n1]]", wide, own)
	})
}

func TestJobEndsWithItsShortenedReservation(t *testing.T) {
	c := newCluster(t, size(1, 1000))
	c.book(func(*core.Reservation) {})
	id := c.submit(1, booked)
	c.cycle()
	end := start.Add(10 * time.Minute)
	c.specify(func(s *core.ClusterSpec) {
		s.Reservations = slices.Clone(s.Reservations)
		s.Reservations[0].End = end
	})
	if got, _ := c.job(id).ExpectedEnd(); got.After(end) || end.Sub(got) > time.Second {
		t.Errorf("the job ends at %v, want %v", got, end)
	}
}

func TestJobBehindAMaintenanceHasAStartTime(t *testing.T) {
	c := newCluster(t, size(1, 1000))
	c.book(func(r *core.Reservation) {
		r.Name, r.Maintenance, r.Start, r.End = "fans", true, start.Add(30*time.Minute), start.Add(time.Hour)
	})
	c.book(func(r *core.Reservation) { r.Start, r.End = start.Add(90*time.Minute), start.Add(3*time.Hour) })
	s, other, own := c.firstFitScheduler(), c.submit(1), c.submit(1, booked)
	c.schedulesAll(s)
	estimates := s.Estimates()
	for id, want := range map[core.JobID]time.Time{other: start.Add(3 * time.Hour), own: start.Add(90 * time.Minute)} {
		listed := slices.ContainsFunc(estimates, func(e core.ExpectedStart) bool { return e.Job == id && e.At.Equal(want) })
		if !listed || !s.Explain(c.job(id)).Expected.At.Equal(want) || !s.Foresee(c.job(id)).Expected.At.Equal(want) {
			t.Errorf("job %d: want %v, got %v and %v", id, want, estimates, s.Explain(c.job(id)).Expected)
		}
	}
}

// unequalShares is a policy that declares abi.InputShares.
type unequalShares struct{ *policy }

func (unequalShares) Inputs() []string { return []string{abi.InputShares} }

func TestReservedPartsHoldAndEveryJobRuns(t *testing.T) {
	easy := func(p *abi.Picture) (*abi.Plan, error) {
		c := cycle.New(p)
		backfill.EASY(c)
		return c.Plan(), nil
	}
	part, node := core.Resources{CPUs: 3, Gres: "gpu:1"}, core.Resources{CPUs: 8, MemoryMiB: 1000, Gres: "gpu:2"}
	for seed := range uint64(30) {
		random, c := rand.New(rand.NewPCG(seed, 1)), newCluster(t, node, node, node)
		c.book(func(r *core.Reservation) {
			r.Nodes, r.Parts, r.Magnetic = "n[1-2]", []core.ReservedPart{{Nodes: "n[1-2]", CPUs: part.CPUs, Gres: part.Gres}}, seed%3 == 0
		})
		var policy scheduler.Policy = unequalShares{newPolicy("easy@1.0.0", easy)}
		if seed%2 == 0 {
			policy = newPolicy("easy@1.0.0", easy)
		}
		s := c.scheduler(scheduler.Config{}, policy, newPolicy("fallback@1.0.0", firstFit))
		var ids []core.JobID
		for range 25 {
			ids = append(ids, c.submit(1, func(s *core.JobSpec) {
				s.Tasks, s.MaxNodes, s.Gres = 1+random.Uint32N(6), 3, []core.Gres{"", "", "gpu:1"}[random.IntN(3)]
				if kind := random.IntN(5); kind < 2 {
					booked(s)
				} else if kind == 2 {
					s.Tasks += 8
				}
			}))
		}
		for range ids {
			c.schedulesAll(s)
			used, running := map[[2]string]core.Resources{}, slices.Collect(c.store.View().Allocated())
			for _, job := range running {
				for _, p := range job.Placements {
					key := [2]string{p.Node, job.Spec.On().Reservation}
					used[key] = used[key].Plus(p.Resources)
				}
			}
			for _, name := range []string{"n1", "n2"} {
				if !used[[2]string{name, "r"}].FitsIn(part) || !used[[2]string{name, ""}].FitsIn(node.Minus(part)) {
					t.Fatalf("seed %d: %v", seed, used)
				}
			}
			if len(running) == 0 {
				t.Fatalf("seed %d: no job runs, and %d wait", seed, c.store.View().Counts()[core.JobPending])
			}
			c.end(running[random.IntN(len(running))].ID)
		}
	}
}

func TestComponentsTogetherLeaveReservedLicenses(t *testing.T) {
	c := newCluster(t, size(1, 1000), size(1, 1000))
	c.book(func(r *core.Reservation) { r.Nodes, r.Licenses = "", "matlab:3" })
	var jobs []core.Submission
	for offset := range uint32(2) {
		jobs = append(jobs, core.Submission{Payload: core.Payload{Argv: []string{"true"}}, Spec: core.JobSpec{
			Name: "job", User: "ada", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1,
			Terms: &core.Terms{Licenses: "matlab:1", HetOffset: offset, HetSize: 2},
		}})
	}
	ids := c.must(core.SubmitJobs{RequestKey: "het", Jobs: jobs}).(core.Submitted).Jobs
	starts := []core.Start{{Job: ids[0], Nodes: []string{"n1"}}, {Job: ids[1], Nodes: []string{"n2"}}}
	c.must(core.ApplyPlan{Plan: core.Plan{Starts: starts}})
	c.wantNodes("[[] []]", ids...)
	other := c.submit(1, func(s *core.JobSpec) { s.Nodes, s.Tasks = 2, 2 })
	c.schedulesAll(c.firstFitScheduler())
	c.wantNodes("[[] [] [n1 n2]]", ids[0], ids[1], other)
	c.waitsFor(ids[0], core.ReasonLicenses, "by reservation r")
}
