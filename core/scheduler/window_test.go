package scheduler_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testenv"
)

// backlog is one way in which many jobs are blocked on newBackloggedCluster.
type backlog struct {
	name   string
	reason core.Reason
	edit   func(i int, s *core.JobSpec)
}

func backlogs() []backlog {
	const limited = "QOSGrpCpuLimit"
	user := func(i int) string { return fmt.Sprint("user", i%100_000) }
	with := func(cpus uint32, terms core.Terms) func(int, *core.JobSpec) {
		return func(_ int, s *core.JobSpec) { s.CPUsPerTask, s.Terms = cpus, &terms }
	}
	return []backlog{
		{"full partition", core.ReasonPriority, func(_ int, s *core.JobSpec) { s.Partition = "full" }},
		{"same user and partition", core.ReasonPriority, func(_ int, s *core.JobSpec) { s.CPUsPerTask = 8 }},
		{"many users", core.ReasonPriority, func(i int, s *core.JobSpec) { s.User, s.CPUsPerTask, s.Nice = user(i), 8, uint32(i%97) }},
		{"distinct shapes", core.ReasonPriority, func(i int, s *core.JobSpec) { s.CPUsPerTask, s.MemoryMiB = uint32(5+i%4), uint64(i) }},
		{"too long to backfill", core.ReasonPriority, func(i int, s *core.JobSpec) {
			s.User, s.Nice, s.TimeLimit = user(i), uint32(i%97), 1000*time.Hour-time.Duration(i)*time.Second
		}},
		{"limit", limited, func(_ int, s *core.JobSpec) { s.QOS = "capped" }},
		{"limit with many users and shapes", limited, func(i int, s *core.JobSpec) { s.QOS, s.User, s.MemoryMiB = "capped", user(i), uint64(i) }},
		{"too large", core.ReasonBadConstraints, func(i int, s *core.JobSpec) { s.MemoryMiB = uint64(1<<23 + i) }},
		{"held", core.ReasonJobHeldUser, func(_ int, s *core.JobSpec) { s.Hold = true }},
		{"dependency", core.ReasonDependency, with(1, core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 1}}}})},
		{"begin time", core.ReasonBeginTime, with(1, core.Terms{Begin: start.Add(time.Hour)})},
		{"partition list", core.ReasonPriority, with(8, core.Terms{Partitions: "main,full"})},
		{"node list", core.ReasonPriority, with(8, core.Terms{NodeList: "n1"})},
	}
}

// newBackloggedCluster has a full partition, a QOS at its limit, and four CPUs in partition main that are free for an hour.
func newBackloggedCluster(t testing.TB) *cluster {
	c := newCluster(t, size(8, 1<<22), size(8, 1<<22))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Nodes: "n1"}, {Name: "full", Nodes: "n2"}}
		s.QOS = []core.QOS{{Name: "capped", Limits: core.Limits{Group: core.Bounds{CPUs: bound(4)}}}}
	})
	c.submit(4, func(s *core.JobSpec) { s.QOS = "capped" })
	c.submit(8, func(s *core.JobSpec) { s.Partition = "full" })
	c.submit(8)
	c.cycle()
	return c
}

func (c *cluster) submitMany(n int, edit func(int, *core.JobSpec)) {
	for first := 0; first < n; first += 1000 {
		batch := core.SubmitJobs{RequestKey: fmt.Sprint("many-", c.store.View().NextJob())}
		for i := first; i < min(first+1000, n); i++ {
			spec := core.JobSpec{Name: "job", User: "ada", Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: time.Hour}
			edit(i, &spec)
			batch.Jobs = append(batch.Jobs, core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}})
		}
		c.must(batch)
	}
}

func (c *cluster) windowed(size int, o backfill.Options) *scheduler.Scheduler {
	p := newPolicy("test@1", func(p *abi.Picture) (*abi.Plan, error) {
		return sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, o) }, p), nil
	})
	return c.scheduler(scheduler.Config{MaxJobs: size}, p, p)
}

// cycleUntilQuiet runs cycles until one changes nothing.
func (c *cluster) cycleUntilQuiet(s *scheduler.Scheduler) {
	c.t.Helper()
	for range 200 {
		out, err := s.Cycle(c.t.Context())
		if err != nil || out.Fault != nil || out.Refused > 0 {
			c.t.Fatalf("cycle: %+v, %v", out, err)
		}
		if out.Started+out.Waits == 0 {
			return
		}
	}
	c.t.Fatal("the scheduler keeps writing")
}

func TestRunnableJobStartsInTheMiddleOfABlockedQueue(t *testing.T) {
	testenv.Slow(t)
	for _, b := range backlogs() {
		t.Run(b.name, func(t *testing.T) {
			c := newBackloggedCluster(t)
			c.submitMany(500, b.edit)
			runnable := c.submit(1, func(s *core.JobSpec) { s.Nice = c.job(50).Spec.Nice })
			c.submitMany(500, b.edit)
			out, err := c.windowed(40, backfill.Options{}).Cycle(t.Context())
			if err != nil || out.Started != 1 || out.Jobs > 40 || c.job(runnable).State != core.JobRunning {
				t.Fatalf("the job is %v after %+v, %v", c.job(runnable).State, out, err)
			}
			for job := range c.store.View().Pending() {
				want := b.reason
				if job.ID == 3 || job.ID == 4 && job.Spec.Partition == "full" { // first in their partitions
					want = core.ReasonResources
				}
				if job.Reason != want {
					t.Fatalf("job %d waits for %v, want %v", job.ID, job.Reason, want)
				}
			}
		})
	}
}

func TestWindowDoesNotChangeAStrictSchedule(t *testing.T) {
	testenv.Slow(t)
	for name, order := range map[string]func(*sdk.Cycle, uint32) int64{
		"priority": nil,
		"fifo":     func(c *sdk.Cycle, job uint32) int64 { return -c.Jobs.Submitted[job] },
	} {
		for seed := range uint64(25) {
			o := backfill.Options{Mode: backfill.ModeStrict, Priority: order}
			if diff := cmp.Diff(randomSchedule(t, seed, 1000, o), randomSchedule(t, seed, 8+int(seed%25), o)); diff != "" {
				t.Fatalf("%s, seed %d: whole queue (-), small window (+):\n%s", name, seed, diff)
			}
		}
	}
}

// randomSchedule returns when and where the jobs of a random queue start.
func randomSchedule(t *testing.T, seed uint64, window int, o backfill.Options) map[core.JobID]string {
	r := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(t, size(32, 0), size(16, 0), size(8, 0), size(32, 0))
	partitions := []core.Partition{
		{Name: "main", Default: true, Nodes: "n[1-2]"},
		{Name: "overlap", Nodes: "n[2-3]", Tier: r.Uint32N(2)},
		{Name: "small", Nodes: "n3"},
		{Name: "apart", Nodes: "n4"},
	}
	c.specify(func(s *core.ClusterSpec) { s.Partitions = partitions })
	c.submitMany(150, func(i int, s *core.JobSpec) {
		s.Partition, s.User = partitions[r.IntN(1+i/38)].Name, fmt.Sprint("user", r.IntN(1+i/30))
		s.CPUsPerTask, s.Nice = 1+r.Uint32N(2)+r.Uint32N(10)/9*6, r.Uint32N(uint32(1+seed%3))
	})
	s, starts := c.windowed(window, o), map[core.JobID]string{}
	for round := range 6 {
		c.cycleUntilQuiet(s)
		for job := range c.store.View().Allocated() {
			if starts[job.ID] == "" {
				starts[job.ID] = fmt.Sprint(round, c.nodesOf(job.ID))
			}
			if r.IntN(2) == 0 {
				c.end(job.ID)
			}
		}
	}
	return starts
}

func TestWindowKeepsPriorityAmongBackfilledJobs(t *testing.T) {
	c := newCluster(t, size(101, 0))
	c.submit(1)
	c.submit(101)
	c.submitMany(200, func(i int, s *core.JobSpec) { s.User = fmt.Sprint("user", i/100) })
	c.cycleUntilQuiet(c.windowed(20, backfill.Options{}))
	for id := core.JobID(3); id < 103; id++ {
		if c.job(id).State != core.JobRunning {
			t.Fatalf("job %d was overtaken", id)
		}
	}
}

func TestWindowReachesTheOnlyJobThatThePolicyAccepts(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.submitMany(200, func(int, *core.JobSpec) {})
	s := c.windowed(40, backfill.Options{Filter: func(c *sdk.Cycle, job, _ uint32) bool { return c.Jobs.ID[job] == 123 }})
	for range 50 {
		c.cycleUntilQuiet(s)
	}
	if got := c.job(123).State; got != core.JobRunning {
		t.Errorf("the job is %v", got)
	}
}

func TestWindowIncludesAJobThatCouldPreempt(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptCancel}}
		s.QOS = []core.QOS{{Name: "low"}, {Name: "urgent", Preempts: []string{"low"}}}
	})
	c.submitMany(200, func(_ int, s *core.JobSpec) { s.QOS = "low" })
	c.cycle()
	urgent := c.submit(1, func(s *core.JobSpec) { s.QOS = "urgent" })
	seen := newPolicy("seen@1", silent)
	if _, err := c.scheduler(scheduler.Config{MaxJobs: 20}, seen, seen).Cycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if ids := seen.picture.Jobs.ID; ids[len(ids)-1] != uint64(urgent) {
		t.Errorf("the policy sees %v, not job %d", ids, urgent)
	}
}

func TestLimitsOfVeryManyUsersStayApart(t *testing.T) {
	testenv.Slow(t)
	c := newCluster(t, size(1, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{PerUser: core.Bounds{CPUs: bound(1)}}}}
	})
	c.submit(1, debugQOS)
	c.submit(1, debugQOS)
	c.cycle()
	c.submitMany(17_000, func(i int, s *core.JobSpec) { s.QOS, s.User = "debug", fmt.Sprint("user", i) })
	c.cycleUntilQuiet(c.windowed(100, backfill.Options{}))
	for job := range c.store.View().Pending() {
		if job.ID > 3 && job.Reason != core.ReasonPriority {
			t.Fatalf("job %d of %s waits for %v (%s)", job.ID, job.Spec.User, job.Reason, job.Message)
		}
	}
}

// BenchmarkStartBesideAMillionBlocked measures the time from submission to start with the scheduler's loop running,
// while it is still writing the reasons of the blocked jobs. first-ms is the first start under a new leader.
func BenchmarkStartBesideAMillionBlocked(b *testing.B) {
	for _, blocked := range backlogs() {
		b.Run(blocked.name, func(b *testing.B) {
			c := newBackloggedCluster(b)
			c.submitMany(1_000_000, blocked.edit)
			p, began := newPolicy("easy@1", easy), time.Now()
			clock := func() time.Time { return start.Add(time.Since(began)) }
			s := scheduler.New(scheduler.Config{}, c.store.View, c, newSeat(p), p, clock, hclog.NewNullLogger())
			ctx, stop := context.WithCancel(b.Context())
			done := make(chan error)
			go func() { done <- s.Run(ctx) }()
			defer func() { stop(); <-done }()
			runOne := func() time.Duration {
				submitted := time.Now()
				id := c.submit(1, nice(100), func(s *core.JobSpec) { s.TimeLimit = time.Minute })
				for view := c.store.View(); view.Job(id).State == core.JobPending; view = c.store.View() {
					select {
					case <-view.Changed():
					case <-time.After(time.Minute):
						b.Fatal("the job does not start")
					}
				}
				defer c.end(id)
				return time.Since(submitted)
			}
			first, worst := runOne(), time.Duration(0)
			for b.Loop() {
				worst = max(worst, runOne())
			}
			b.ReportMetric(float64(first.Milliseconds()), "first-ms")
			b.ReportMetric(float64(worst.Milliseconds()), "worst-ms")
		})
	}
}
