package scheduler_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testenv"
)

var ruleSeeds = flag.Uint64("rule-seeds", 40, "seeds of each property test of rules")

// site is a random cluster with limits, a reservation and priority weights, whose jobs run to their time limits.
type site struct {
	*cluster
	random *rand.Rand
	starts []string
	known  map[string]bool
}

func forEachSite(t *testing.T, test func(t *testing.T, seed uint64)) {
	for seed := range *ruleSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(t, seed) })
	}
}

// newSite returns one with preemption and shared CPUs unless it is plain.
func newSite(t *testing.T, seed uint64, plain bool) *site {
	w := &site{cluster: newCluster(t), random: rand.New(rand.NewPCG(seed, 7)), known: map[string]bool{}}
	w.store.Reach(wire.FeatureLevel)
	for i := range 4 {
		w.register(fmt.Sprint("n", i+1), core.Resources{CPUs: 4 << w.random.IntN(2), MemoryMiB: 1000, Gres: "gpu:2,shard:8"}.Divided())
	}
	w.weigh(func(s *core.ClusterSpec) {
		randomRules(w.random, s, w.clock())
		s.Reservations[0].End = s.Reservations[0].Start.Add(2 * time.Hour)
		if seed%2 == 0 {
			s.Priority = core.PriorityRules{Age: 100_000, JobSize: 1000, FairShare: 1000}
		}
		if plain {
			s.Partitions[1].Tier = 0
		} else {
			s.Partitions[0].Preempt, s.Partitions[2].Jobs.Oversubscribe = core.PreemptRequeue, core.Oversubscribe{Jobs: 2}
		}
	})
	return w
}

// submitAny submits a job of any kind. The cluster's limits may refuse it.
func (w *site) submitAny() {
	random := w.random
	jobs := make([]core.Submission, 1+random.IntN(5)/4)
	for i := range jobs {
		spec := core.JobSpec{Name: fmt.Sprint(random.IntN(4)), User: "ada", Nodes: 1, Nice: 10 * random.Uint32N(3)}
		ruledRequest(random, 4)(&spec)
		spec.TimeLimit = time.Duration(10+10*random.IntN(9)) * time.Minute
		switch random.IntN(8) {
		case 0:
			spec.Gres = "shard:3"
		case 1:
			spec.Terms.MinTime = 5 * time.Minute
		case 2:
			spec.Terms.Oversubscribe = !spec.Exclusive && !spec.Terms.ExclusiveUser
		case 3:
			array("0-2")(&spec)
		}
		jobs[i] = core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}
	}
	if len(jobs) > 1 {
		core.JoinComponents(jobs)
	}
	_, _ = w.apply(core.SubmitJobs{RequestKey: fmt.Sprint(random.Uint64()), Jobs: jobs})
}

// step schedules, and returns the jobs that have started.
func (w *site) step(s *scheduler.Scheduler) (started []*core.Job) {
	w.t.Helper()
	for busy := true; busy; {
		out, err := s.Cycle(w.t.Context())
		// A plan counts what jobs request, so the state may find that whole nodes have used up a limit.
		w.refusals = slices.DeleteFunc(w.refusals, func(text string) bool { return strings.Contains(text, "at the limit") })
		if err != nil || out.Fault != nil || len(w.refusals) > 0 {
			w.t.Fatalf("cycle: %v, fault %+v, refused %q\n%s", err, out.Fault, w.refusals, w.describe())
		}
		busy = out.Started+out.Preempted > 0
	}
	for job := range w.store.View().Allocated() {
		if key := fmt.Sprint(job.ID, job.Attempt); !w.known[key] {
			w.known[key], started = true, append(started, job)
			w.starts = append(w.starts, fmt.Sprint(job.DisplayID(), w.now.Sub(start), job.Spec.Partition, job.Spec.TimeLimit, w.nodesOf(job.ID)))
		}
	}
	return started
}

// advance lets five minutes pass.
func (w *site) advance() {
	w.now = w.now.Add(5 * time.Minute)
	for job := range w.store.View().Allocated() {
		if job.State == core.JobCompleting || !job.StartedAt.Add(job.Spec.TimeLimit).After(w.now) {
			_, _ = w.apply(core.ReportJobs{Reports: []core.JobReport{{Job: job.ID, Attempt: job.Attempt, State: core.JobCompleted}}})
		}
	}
	w.must(core.ApplyPlan{})
}

// live runs a scheduler for five hours, with submissions in the first two.
func (w *site) live(s *scheduler.Scheduler, check func(started *core.Job)) {
	for step := range 60 {
		if step < 24 {
			w.submitAny()
		}
		for _, job := range w.step(s) {
			check(job)
		}
		w.advance()
	}
}

func TestDefaultPriorityAsScoreChangesNothing(t *testing.T) {
	testenv.Slow(t)
	forEachSite(t, func(t *testing.T, seed uint64) {
		without, with := newSite(t, seed, false), newSite(t, seed, false)
		without.live(without.ruled(nativePolicy(sdk.Policy{})), func(*core.Job) {})
		with.live(with.ruled(nativePolicy(sdk.Policy{}), scoreBy(func(job *sdk.Job) float64 { return job.Priority })), func(*core.Job) {})
		if diff := cmp.Diff(without.starts, with.starts); diff != "" {
			t.Error(diff)
		}
	})
}

func TestDeferredJobsAndExcludedNodesAreNeverUsed(t *testing.T) {
	testenv.Slow(t)
	rule := ruleGate("rule", sdk.Rule{
		Score: func(job *sdk.Job, _ *sdk.Cluster) float64 { return shortFirst(job) },
		Defer: func(job *sdk.Job, _ *sdk.Cluster) string {
			return map[bool]string{true: "too long"}[job.TimeSeconds > 3600]
		},
		Exclude: func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
			return map[bool]string{true: "private"}[node.Name == "n1"]
		},
		Prefer: func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 { return -float64(node.Name[1]) },
	})
	for name, begin := range map[string]func(*cluster) *scheduler.Scheduler{
		"rule":            func(c *cluster) *scheduler.Scheduler { return c.ruled(nativePolicy(sdk.Policy{}), rule) },
		"rule, released":  func(c *cluster) *scheduler.Scheduler { return c.ruled(releasedPolicy(sdk.Policy{}), rule) },
		"policy":          func(c *cluster) *scheduler.Scheduler { return c.ruled(nativePolicy(guardedPolicy)) },
		"released policy": func(c *cluster) *scheduler.Scheduler { return c.ruled(releasedPolicy(guardedPolicy)) },
	} {
		t.Run(name, func(t *testing.T) {
			components := 0
			forEachSite(t, func(t *testing.T, seed uint64) {
				w := newSite(t, seed, false)
				w.live(begin(w.cluster), func(job *core.Job) {
					components += min(int(job.HetLeader()), 1)
					if job.Spec.TimeLimit > time.Hour || slices.Contains(w.nodesOf(job.ID), "n1") {
						t.Fatalf("job %d has started\n%s", job.ID, w.describe())
					}
				})
			})
			if components == 0 {
				t.Error("no heterogeneous job has started")
			}
		})
	}
}

// Within a partition, a job starts before one that is shown ahead of it only if that one cannot start, which strict
// order rules out. The job that is shown first waits for no other.
func TestJobsStartInTheShownOrderUnlessBackfilled(t *testing.T) {
	testenv.Slow(t)
	arbitrary := scoreBy(func(job *sdk.Job) float64 { return float64(job.TimeSeconds*7919%101) / 3 })
	for name, mode := range map[string]backfill.Mode{"easy": backfill.ModeEASY, "strict": backfill.ModeStrict} {
		t.Run(name, func(t *testing.T) {
			forEachSite(t, func(t *testing.T, seed uint64) {
				w := newSite(t, seed, true)
				for range 20 {
					w.submitAny()
				}
				policy := sdk.Policy{Schedule: func(c *sdk.Cycle) { backfill.Schedule(c, backfill.Options{Mode: mode}) }, Inputs: sdk.Policy{}.AllInputs()}
				s := w.ruled(nativePolicy(policy), arbitrary)
				w.step(s)
				for range 60 {
					w.checkForecast(s)
					shown := w.shownOrder(s)
					w.advance()
					w.checkOrder(shown, w.step(s), mode)
				}
			})
		})
	}
}

func (w *site) checkOrder(shown []core.JobID, started []*core.Job, mode backfill.Mode) {
	w.t.Helper()
	simple := func(job *core.Job) bool { return job.HetLeader() == 0 && job.Spec.On().Partitions == "" }
	first := true
	for at, id := range shown {
		waiting := w.job(id)
		if waiting.State != core.JobPending || waiting.Reason != core.ReasonPriority && waiting.Reason != core.ReasonResources {
			// A job that fits its limits on some nodes, or in another partition, may hold the backfill reservation.
			first = first && simple(waiting) && !strings.Contains(string(waiting.Reason), "Grp")
			continue
		}
		if waiting.Reason == core.ReasonPriority && simple(waiting) && first {
			w.t.Fatalf("job %d is shown first in %v, but waits for others\n%s", id, shown, w.describe())
		}
		for _, job := range started {
			sameNodes := job.Spec.Partition == waiting.Spec.Partition && job.Spec.On().Reservation == waiting.Spec.On().Reservation &&
				waiting.Spec.On().NodeList+waiting.Spec.On().Exclude == ""
			behind := slices.Index(shown, job.ID) > at && sameNodes && simple(job) && simple(waiting)
			if behind && !w.isOwned(job.Placements[0].Node) && mode == backfill.ModeStrict {
				w.t.Fatalf("job %d has overtaken %d of %v\n%s", job.ID, id, shown, w.describe())
			}
		}
		return
	}
}

// isOwned reports whether a job with --exclusive=user runs on a node. Its user's other jobs are backfilled there.
func (w *site) isOwned(node string) bool {
	return slices.ContainsFunc(slices.Collect(w.store.View().Allocated()), func(job *core.Job) bool {
		return job.Spec.On().ExclusiveUser && slices.Contains(w.nodesOf(job.ID), node)
	})
}
