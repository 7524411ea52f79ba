package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
)

// checkForecast fails if the forecast and the running jobs together need more CPUs than a node has, or if Explain differs
// from it. It counts only jobs with equal shares.
func (c *cluster) checkForecast(s *scheduler.Scheduler) {
	c.t.Helper()
	type use struct {
		node     string
		from, to time.Time
		cpus     uint32
	}
	var uses []use
	view, forecast := c.store.View(), s.Estimates()
	for job := range view.Allocated() {
		for _, p := range job.Placements {
			if job.State == core.JobCompleting {
				break
			}
			uses = append(uses, use{p.Node, job.StartedAt, job.StartedAt.Add(job.Spec.TimeLimit), p.Resources.CPUs})
		}
	}
	seen := map[core.JobID]bool{}
	for _, start := range forecast {
		job := view.Job(start.Job)
		limit := job.Spec.TimeLimit
		if job.Spec.On().MinTime > 0 {
			limit = job.Spec.On().MinTime
		}
		for _, node := range start.Nodes {
			cpus := job.Spec.CPUsPerTask
			if len(start.Nodes) == 1 {
				cpus *= job.Spec.Tasks
			}
			uses = append(uses, use{node, start.At, start.At.Add(limit), cpus})
		}
		if got := s.Explain(job).Expected.At; !seen[job.ID] && !got.Equal(start.At) {
			c.t.Fatalf("job %d is explained with %v, but forecast for %v", job.ID, got, start.At)
		}
		seen[job.ID] = true
	}
	for _, at := range uses {
		cpus, moment := uint32(0), at.from.Add(2*time.Second)
		for _, other := range uses {
			if other.node == at.node && !other.from.After(moment) && other.to.After(moment) {
				cpus += other.cpus
			}
		}
		if cpus > view.Node(at.node).Capacity.CPUs {
			c.t.Fatalf("at %v, %s has %d CPUs in use: %+v\nreserved: %+v\n%s", at.from, at.node, cpus, forecast, s.Expected(), c.describe())
		}
	}
}

func TestForecastPlansAroundAJobThatLacksLicenses(t *testing.T) {
	c := newCluster(t, size(8, 0))
	c.specify(func(s *core.ClusterSpec) { s.Licenses = "cad:1" })
	s := c.ruled(nativePolicy(sdk.Policy{}))
	for _, submit := range []func(){
		func() { c.submit(6) },
		func() { c.submit(6, lasts(2*time.Hour), licenses("cad:1")) },
		func() { c.submit(6, lasts(2*time.Hour)) },
		func() { c.submit(1, lasts(30*time.Minute), licenses("cad:1")) },
	} {
		submit()
		c.runCycles(s)
	}
	c.checkForecast(s)
	same(t, "forecast jobs", len(s.Estimates()), 2)
}

func TestForecastPlansTheJobsAfterAMaintenanceOneByOne(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0), size(4, 0))
	end := start.Add(5 * time.Hour)
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Nodes: "n[1-2]"}}
		s.Reservations = []core.Reservation{{Name: "m", Nodes: "n[1-3]", Maintenance: true, Start: start.Add(time.Hour), End: end, Users: []string{"root"}}}
	})
	first, second := c.submit(1, tasks(8, 0), lasts(48*time.Hour)), c.submit(1, tasks(3, 0), lasts(48*time.Hour))
	s := c.ruled(nativePolicy(sdk.Policy{}))
	c.runCycles(s)
	for id, at := range map[core.JobID]time.Time{first: end, second: end.Add(48 * time.Hour)} {
		c.waitsFor(id, core.ReasonNodesNotAvailable, "maintenance")
		if e := s.Explain(c.job(id)); !e.Expected.At.Equal(at) || e.Reason != core.ReasonNodesNotAvailable {
			t.Errorf("job %d waits for %s until %v, want %v", id, e.Reason, e.Expected.At, at)
		}
	}
	same(t, "nodes of the job with three tasks", s.Explain(c.job(second)).Nodes, 1)
}

func TestMaintenanceIsNotBlamedForADrainedNode(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0))
	c.book(func(r *core.Reservation) { r.Maintenance, r.Users = true, []string{"root"} })
	c.drain("n2", "fan")
	id := c.submit(1, terms(core.Terms{NodeList: "n2"}))
	c.cycle()
	c.waitsFor(id, core.ReasonNodesNotAvailable, "out of service: n2")
}

func TestForecastOmitsADeferredJob(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1)
	c.submit(1, otherUser)
	id := c.submit(1)
	c.submit(1, otherUser)
	s := c.gated(0, newGate("g", deferUser("bob")))
	c.cycles(s, 1)
	if got := s.Estimates(); len(got) != 1 || got[0].Job != id {
		t.Errorf("got %+v", got)
	}
}

func TestBudgetShortensAJobWithAMinimumTime(t *testing.T) {
	c := newHetCluster(t, 1, func(s *core.ClusterSpec) {
		s.Accounts = []core.Account{{Name: "lab", Limits: core.Limits{Budget: "cpu=100"}}}
		s.Users = []core.User{{Name: "ada", Accounts: []core.Membership{{Account: "lab"}}}}
	})
	c.fund("cpu")
	id := c.submit(4, terms(core.Terms{MinTime: 5 * time.Minute}))
	c.runCycles(c.sharingScheduler())
	c.wants(id, core.JobRunning)
	same(t, "its limit", c.job(id).Spec.TimeLimit, 25*time.Minute)
}

// fund lets an automation set the allowance of the only budget.
func (c *cluster) fund(resource string) {
	bank := core.Plugin{Name: "bank", Version: "1.0.0", Kind: core.PluginAutomation, SHA256: strings.Repeat("0", 64), Size: 1, InstalledBy: "root"}
	c.must(core.BeginUpload{Upload: "bank", SHA256: bank.SHA256, Packed: 1})
	c.must(core.UploadPiece{Upload: "bank", Data: []byte{0}})
	c.must(core.InstallPlugin{Upload: "bank", Plugin: bank})
	active := c.must(core.ActivatePlugin{Plugin: bank.Ref(), Grants: []string{"action:allow"}, By: "root"}).(core.Activated).Activation
	allow := core.Action{Kind: core.ActionAllow, Resource: resource}
	for holder := range c.store.View().Rules().Budgeted() {
		allow.Holder = holder.Name
	}
	at := c.store.View().EventCursor("bank").Next
	c.must(core.ApplyActions{Slot: "bank", Activation: active.Index, From: at, To: at, Actions: []core.Action{allow}})
}

func TestForecastPutsAJobBehindAMaintenanceThatItWouldRunInto(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.book(func(r *core.Reservation) {
		r.Maintenance, r.Users, r.Start = true, []string{"root"}, start.Add(90*time.Minute)
	})
	c.occupy("n1", 1)
	id, s := c.submit(1), c.ruled(nativePolicy(sdk.Policy{}))
	c.runCycles(s)
	same(t, "its start", s.Explain(c.job(id)).Expected.At, start.Add(10*time.Hour))
}

func TestForecastKeepsThePolicysReservation(t *testing.T) {
	c := newCluster(t, size(1, 0))
	first, second := c.submit(1), c.submit(1, lasts(2*time.Hour))
	s := c.ruled(newPolicy("reserving@1", reserving))
	c.cycles(s, 1)
	same(t, "the forecast", s.Estimates(), []core.ExpectedStart{
		{Job: first, At: start.Add(time.Hour), Nodes: []string{"n1"}}, {Job: second, At: start.Add(2 * time.Hour), Nodes: []string{"n1"}},
	})
}
