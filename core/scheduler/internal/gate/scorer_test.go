package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// queue is a state with one node, and a scorer whose gate gives every job the same score.
type queue struct {
	t      *testing.T
	store  *state.Store
	scorer Scorer
	gates  []Gate
	now    time.Time

	mu      sync.Mutex
	value   float64       // guarded by mu
	delay   time.Duration // guarded by mu; of each call
	batches []int         // guarded by mu; the jobs of each call since the last update
}

func newQueue(t *testing.T) *queue {
	q := &queue{t: t, store: state.New(), now: time.Unix(1000, 0), value: 1}
	q.apply(core.RegisterNode{Name: "n1", Agent: "a", Labels: map[string]string{"rack": "r"}, Capacity: core.Resources{CPUs: 8, MemoryMiB: 800, Gres: "gpu:4"}})
	q.gates = []Gate{{Name: "a", Inputs: []string{abi.InputScoring}, Call: q.score}}
	return q
}

func (q *queue) score(_ context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
	q.mu.Lock()
	q.batches = append(q.batches, len(r.Jobs))
	value, delay := q.value, q.delay
	q.mu.Unlock()
	time.Sleep(delay)
	return abi.GateAnswer{Scores: slices.Repeat([]float64{value}, len(r.Jobs))}, nil
}

func (q *queue) set(value float64, delay time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.value, q.delay = value, delay
}

func (q *queue) apply(command core.Command) {
	q.t.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		q.t.Fatal(err)
	}
	results, err := q.store.Apply(q.store.View().Index()+1, q.now, [][]byte{data})
	if _, refused := results[0].(error); err != nil || refused {
		q.t.Fatal(results, err)
	}
}

func (q *queue) submit(n int, spec core.JobSpec) {
	spec.Name, spec.User, spec.Partition, spec.Nodes, spec.Tasks, spec.CPUsPerTask = "job", "ann", core.DefaultPartition, 1, 2, 1
	job := core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}
	q.apply(core.SubmitJobs{RequestKey: fmt.Sprint(q.store.View().Index()), Jobs: slices.Repeat([]core.Submission{job}, n)})
}

// update lets time pass, and returns the sizes of the calls since the last one.
func (q *queue) update(after time.Duration) []int {
	q.t.Helper()
	q.now = q.now.Add(after)
	c := Cycle{Gates: q.gates, View: q.store.View(), Values: func(node string) map[string]float64 { return map[string]float64{node: 1} }}
	take := func() (Cycle, func()) { return c, func() {} }
	if err := q.scorer.Update(q.t.Context(), take, eligible.Scope{Source: c.View, Now: q.now}); err != nil {
		q.t.Fatal(err)
	}
	synctest.Wait()
	q.mu.Lock()
	defer q.mu.Unlock()
	batches := q.batches
	q.batches = nil
	return batches
}

func (q *queue) calls(when string, after time.Duration, want ...int) {
	q.t.Helper()
	if got := q.update(after); !slices.Equal(got, want) {
		q.t.Errorf("%s: calls with %v jobs, want %v", when, got, want)
	}
}

func (q *queue) has(id core.JobID, want float64) {
	q.t.Helper()
	if _, got, _ := q.scorer.Scores.Priority(q.store.View().Job(id), core.DefaultPartition); got != want {
		q.t.Errorf("job %d has the score %v, want %v", id, got, want)
	}
}

func inQueue(t *testing.T, test func(*queue)) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t)
		defer q.scorer.Stop()
		test(q)
	})
}

func TestNewJobsAreScoredAtOnceAndAllAfterAWhile(t *testing.T) {
	inQueue(t, func(q *queue) {
		q.submit(3, core.JobSpec{})
		q.calls("at first", 0, 3)
		q.calls("without a change", verdictLife-1)
		q.set(0.5, 0)
		q.submit(2, core.JobSpec{})
		q.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 3}}}, By: "ann"})
		q.calls("after a submission", 0, 2)
		q.has(1, 1)
		q.has(5, 0.5)
		q.set(2, 0)
		q.calls("later", 1, 4)
		q.has(1, 2)
		if q.scorer.Scores.scale == nil {
			t.Error("whole scores have dropped the logarithm")
		}
		q.calls("after the clock was set back", -time.Hour, 4)
		q.gates[0].Edition[1]++
		q.calls("after an activation", 0, 4)
		q.gates[0].Inputs = nil
		q.calls("without a gate that scores", 0)
		if q.scorer.Scores != nil || q.scorer.Active {
			t.Error("the scores remain")
		}
	})
}

func TestLongQueueIsScoredAgainInTheBackground(t *testing.T) {
	inQueue(t, func(q *queue) {
		q.scorer.Background = true
		q.submit(abi.ScoringBatch, core.JobSpec{})
		q.calls("a short queue", 0, abi.ScoringBatch, abi.ScoringBatch)
		q.submit(1, core.JobSpec{})
		q.calls("one more job", 0, 1)

		q.set(2, 100*time.Millisecond)
		q.calls("the first batch of a refresh", verdictLife, 100)
		q.has(1, 1)
		q.set(3, 100*time.Millisecond)
		q.submit(1, core.JobSpec{})
		q.update(verdictLife)
		time.Sleep(time.Minute)
		q.update(0)
		q.has(1, 2)
		q.has(abi.ScoringBatch+2, 3)
		if want := 11 * time.Second; q.scorer.interval != want || q.scorer.running != nil {
			t.Errorf("after 11 batches of 0.1 s, the interval is %v, want %v", q.scorer.interval, want)
		}
	})
}

func TestSlowRefreshTakesATenthAndAtMostHalfOfTheTime(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{0: verdictLife, 10 * time.Second: longInterval, time.Minute: 2 * time.Minute} {
		r := &refresh{cancel: func() {}, done: make(chan struct{}), took: took}
		close(r.done)
		s := Scorer{running: r}
		if s.adopt(); s.interval != want {
			t.Errorf("after %v, the interval is %v, want %v", took, s.interval, want)
		}
	}
}

func TestFailedGateLeavesTheScoresOfTheOneBefore(t *testing.T) {
	for _, fault := range []error{nil, errors.New("trap")} {
		inQueue(t, func(q *queue) {
			q.gates = append(q.gates, Gate{Name: "b", Inputs: []string{abi.InputScoring}, Call: func(_ context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
				if len(r.Jobs) > 0 && r.Jobs[0].Priority != 1 || !r.Scoring {
					t.Errorf("the second gate gets %+v", r)
				}
				if fault == nil {
					return abi.GateAnswer{}, nil // too few scores
				}
				return abi.GateAnswer{Scores: []float64{9}}, fault
			}})
			q.submit(1, core.JobSpec{})
			q.update(0)
			q.has(1, 1)
			if q.scorer.Scores.Failed("a") || !q.scorer.Scores.Failed("b") {
				t.Error("the wrong gate has failed")
			}
		})
	}
}

func TestGateSeesWhatItDeclares(t *testing.T) {
	inQueue(t, func(q *queue) {
		spec := core.JobSpec{Account: "physics", Comment: "note", MemoryMiB: 100, Gres: "gpu:3", TimeLimit: time.Minute, Terms: &core.Terms{Hints: []string{"k=v"}}}
		q.submit(1, spec)
		q.now = q.now.Add(time.Second)
		q.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: 1, Nodes: []string{"n1"}}}}})
		spec.TimeLimit, spec.Exclusive = core.Unlimited, true
		q.submit(1, spec)

		running := abi.GateJob{
			ID: 1, Attempt: 1, Name: "job", User: "ann", Account: "physics", Partition: core.DefaultPartition, Comment: "note", Hints: []string{"k=v"},
			NodeCount: 1, CPUs: 2, MemoryMiB: 100, GPUs: 3, TimeSeconds: 60, Submitted: 1000_000, Start: 1001_000, Nodes: []string{"n1"},
		}
		pending := abi.GateJob{
			ID: 2, Elements: 1, Attempt: 1, Name: "job", User: "ann", Account: "physics", Partition: core.DefaultPartition, Comment: "note", Hints: []string{"k=v"},
			NodeCount: 1, CPUs: 8, MemoryMiB: 800, GPUs: 4, Submitted: 1001_000, WaitedSeconds: 9,
		}
		node := abi.GateNode{Name: "n1", CPUs: 8, GPUs: 4, Labels: map[string]string{"rack": "r"}, Values: map[string]float64{"n1": 1}}
		node.MemoryMiB, node.Features, node.Partitions = 800, []string{"rack=r"}, []string{core.DefaultPartition}
		q.now = q.now.Add(9 * time.Second)
		for input, want := range map[string]abi.GateRequest{
			abi.InputScoring: {}, abi.InputRunning: {Running: []abi.GateJob{running}}, abi.InputNodes: {Nodes: []abi.GateNode{node}},
		} {
			var got abi.GateRequest
			q.gates[0].Edition[0]++
			q.gates[0].Inputs = []string{abi.InputScoring, input}
			q.gates[0].Call = func(_ context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
				got = *r
				got.Data = nil
				return abi.GateAnswer{}, nil
			}
			q.update(0)
			want.Now, want.Scoring, want.Jobs = 1010_000, true, []abi.GateJob{pending}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("with %s: %s", input, diff)
			}
		}
	})
}

func TestScorerIsActiveWhileAGateScores(t *testing.T) {
	inQueue(t, func(q *queue) {
		if q.update(0); !q.scorer.Active {
			t.Error("not active with a gate that scores")
		}
		q.gates[0].Inputs = nil
		if q.update(0); q.scorer.Active {
			t.Error("active without one")
		}
	})
}

func TestFaultOfAShadowGateIsReported(t *testing.T) {
	inQueue(t, func(q *queue) {
		var findings []core.ShadowFinding
		q.gates = append(q.gates, Gate{
			Name: "b", Inputs: []string{abi.InputScoring},
			Call: func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
				return abi.GateAnswer{}, errors.New("trap")
			},
			Shadow: func(f core.ShadowFinding) { findings = append(findings, f) },
		})
		q.submit(1, core.JobSpec{})
		q.update(0)
		if len(findings) != 1 || findings[0].Outcome != "fault" || findings[0].Reason != "trap" {
			t.Errorf("got %+v", findings)
		}
	})
}

// refreshing has a queue that is just too long to be scored at once. A refresh has begun to give its jobs the score 2.
func refreshing(t *testing.T, test func(*queue)) {
	inQueue(t, func(q *queue) {
		q.scorer.Background = true
		q.submit(abi.ScoringBatch, core.JobSpec{})
		q.update(0)
		q.submit(1, core.JobSpec{})
		q.update(0)
		q.set(2, 100*time.Millisecond)
		q.calls("the first batch of a refresh", verdictLife, 100)
		test(q)
	})
}

func TestStopEndsARefreshAfterItsBatch(t *testing.T) {
	refreshing(t, func(q *queue) {
		began := time.Now()
		q.scorer.Stop()
		if took := time.Since(began); took != 100*time.Millisecond {
			q.t.Errorf("Stop takes %v", took)
		}
	})
}

func TestOnlyOneRefreshRunsAtATime(t *testing.T) {
	refreshing(t, func(q *queue) {
		q.calls("when the next is due", time.Hour)
	})
}

func TestRefreshThatFailsKeepsTheScores(t *testing.T) {
	inQueue(t, func(q *queue) {
		q.scorer.Background = true
		q.submit(abi.ScoringBatch, core.JobSpec{})
		q.submit(1, core.JobSpec{})
		q.update(0)
		q.update(0)
		q.gates[0].Call = func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
			return abi.GateAnswer{}, errors.New("trap")
		}
		q.update(verdictLife)
		q.update(0)
		q.has(1, 1)
	})
}

func TestShortQueueFollowsTheCountsAtOnceAlsoWithABackground(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		if r.Scoring {
			return scoringBy(map[any]float64{1: 1 + r.Counts["all"]})(r, a)
		}
		return limited(9, overall)(r, a)
	}, abi.InputScoring, abi.InputCounts)
	scorer := Scorer{Background: true}
	defer scorer.Stop()
	s.score(&scorer)
	s.Run("n1", sitetest.CPUs(3))
	s.score(&scorer)
	sitetest.Equal(t, "the score", s.scoreOf(&scorer, 1), 4)
}
