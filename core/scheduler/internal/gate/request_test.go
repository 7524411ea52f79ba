package gate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func sizeOf(job abi.GateJob) []uint64 {
	return []uint64{uint64(job.NodeCount), job.CPUs, job.MemoryMiB, job.GPUs, job.TimeSeconds}
}

func TestPendingJobHasTheLeastThatItWouldBeAllocated(t *testing.T) {
	s := newSite(t, 0)
	s.Register("n1", core.Resources{CPUs: 8, MemoryMiB: 900, Gres: "gpu:4"})
	s.Register("n2", core.Resources{CPUs: 6, MemoryMiB: 700, Gres: "gpu:2"})
	s.Register("n3", core.Resources{CPUs: 7, MemoryMiB: 800, Gres: "gpu:3"})
	s.Submit(sitetest.Wide(2), sitetest.CPUs(2), func(spec *core.JobSpec) { spec.MemoryMiB, spec.Gres = 100, "gpu:1" })
	s.Submit(sitetest.Wide(2), func(spec *core.JobSpec) { spec.Exclusive = true })
	s.Submit(sitetest.Wide(2), func(spec *core.JobSpec) { spec.Terms = &core.Terms{MinTime: time.Minute} })
	s.rule("a", deferring())
	s.pass()
	var sizes [][]uint64
	for _, job := range s.requests[0].Jobs {
		sizes = append(sizes, sizeOf(job))
	}
	sitetest.Equal(t, "sizes", sizes, [][]uint64{{2, 4, 200, 2, 3600}, {2, 12, 1400, 4, 3600}, {2, 2, 0, 0, 3600}})
}

func TestPlannedJobHasWhatItsStartGivesIt(t *testing.T) {
	s := newSite(t, 1)
	s.Register("n2", core.Resources{CPUs: 8, MemoryMiB: 800, Gres: "gpu:2"})
	s.Submit(sitetest.Wide(2), func(spec *core.JobSpec) { spec.Exclusive = true })
	s.Submit()
	s.rule("a", deferring(), abi.InputCounts)
	s.pass()
	s.review(planOf(sitetest.StartOn(1, "n2", "n1"), core.Start{Job: 2, Nodes: []string{"n1"}, TimeLimit: time.Minute}))
	jobs := s.requests[len(s.requests)-1].Jobs
	sitetest.Equal(t, "sizes", [][]uint64{sizeOf(jobs[0]), sizeOf(jobs[1])}, [][]uint64{{2, 12, 1200, 2, 3600}, {1, 1, 0, 0, 60}})
	sitetest.Equal(t, "the start", []any{jobs[0].Nodes, jobs[0].Start, jobs[0].Elements}, []any{[]string{"n2", "n1"}, epoch.UnixMilli(), uint32(1)})
}

func TestRuleGetsOnlyTheOptionalInputsThatItDeclares(t *testing.T) {
	s := newSite(t, 0)
	s.Register("n1", core.Resources{CPUs: 8, MemoryMiB: 800, Gres: "gpu:3"})
	s.Specify(func(spec *core.ClusterSpec) {
		spec.QOS = []core.QOS{{Name: "fast"}}
		spec.Accounts = []core.Account{{Name: "science"}, {Name: "physics", Parent: "science"}}
	})
	job := s.Job(s.Run("n1", sitetest.CPUs(2), func(spec *core.JobSpec) {
		spec.MemoryMiB, spec.Gres, spec.QOS, spec.Account = 100, "gpu:1", "fast", "physics"
	}))
	s.pass()
	c := s.cycle()
	c.TimeZone, c.JobValues = "UTC0", func(*core.Job) map[string]float64 { return map[string]float64{"step": 7} }
	request := func(inputs ...string) *abi.GateRequest {
		g := &Gate{Inputs: append(inputs, abi.InputNodes)}
		return newRequestSource(c, g, &s.queue, &new(verdictCache).data).running([]*eligible.Candidate{runningCandidate(job)})
	}
	plain, full := request(), request(abi.InputTimeZone, abi.InputFree, abi.InputRequests)
	sitetest.Equal(t, "undeclared", []bool{plain.TimeZone == "", plain.Nodes[0].Free == nil, plain.Jobs[0].Request == nil}, []bool{true, true, true})
	sitetest.Equal(t, "declared", []any{full.TimeZone, *full.Nodes[0].Free, full.Jobs[0].Request.JobName}, []any{"UTC0", abi.FreeResources{CPUs: 6, MemoryMiB: 700, GPUs: 2}, "job"})
	got := plain.Jobs[0]
	sitetest.Equal(t, "the job", []any{got.QOS, got.ParentAccounts[0], got.Values}, []any{"fast", "science", map[string]float64{"step": 7}})
}

func TestRuleSeesThePriorityAndItsFactors(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(func(spec *core.JobSpec) { spec.Nice = 7 })
	s.rule("a", deferring())
	s.pass()
	job := s.requests[0].Jobs[0]
	sitetest.Equal(t, "the priority and the nice value", []float64{job.Priority, float64(job.Factors.Nice)}, []float64{-7, 7})
}

// try tries a rule on the pending jobs.
func (s *site) try(answer answerer, inputs ...string) ([]string, error) {
	s.gates, s.requests = nil, nil
	g := *s.rule("new", answer, inputs...)
	c, jobs := Cycle{View: s.View(), TimeZone: "UTC0"}, slices.Collect(s.View().Pending())
	return Try(s.T.Context(), c, g, s.scope(), jobs, func(job *core.Job) string { return "job " + job.DisplayID() })
}

func TestTrialMakesEachKindOfRequestThatTheRuleDeclares(t *testing.T) {
	s := newSite(t, 3)
	s.Run("n1")
	s.Submit(sitetest.Wide(2))
	kinds := func(inputs ...string) (all [][3]bool) {
		warnings, err := s.try(limited(9, overall), inputs...)
		sitetest.Equal(t, "has no findings", len(warnings) == 0 && err == nil, true)
		for _, r := range s.requests {
			all = append(all, [3]bool{r.Counting, r.Costing, r.Scoring})
		}
		return all
	}
	sitetest.Equal(t, "a plain rule", kinds(), [][3]bool{{}})
	sitetest.Equal(t, "one that only scores", kinds(abi.InputScoring, abi.InputOnlyScoring), [][3]bool{{2: true}})
	sitetest.Equal(t, "one that does all", kinds(abi.InputCounts, abi.InputCosts, abi.InputScoring, abi.InputTimeZone),
		[][3]bool{{0: true}, {0: true}, {1: true}, {2: true}, {}})
	counted, last := s.requests[1], s.requests[4]
	sitetest.Equal(t, "as if it ran", []any{counted.Jobs[0].Nodes, counted.Jobs[0].Start, len(counted.Counts)}, []any{[]string{"n1", "n2"}, epoch.UnixMilli(), 0})
	sitetest.Equal(t, "as it waits", []any{last.Counts["all"], last.TimeZone, last.Jobs[0].Elements, len(last.Nodes)}, []any{1.0, "UTC0", uint32(1), 0})
}

func TestTrialInventsANodeOnlyIfThereIsNone(t *testing.T) {
	for nodes, want := range []abi.GateNode{{Name: "trial", CPUs: 1, Free: &abi.FreeResources{CPUs: 1}}, {Name: "n1", CPUs: 4, MemoryMiB: 400, Partitions: []string{"main"}}} {
		s := newSite(t, nodes)
		s.Submit()
		if _, err := s.try(deferring(), abi.InputNodes); err != nil {
			t.Fatal(err)
		}
		sitetest.Equal(t, "nodes", s.requests[0].Nodes, []abi.GateNode{want})
	}
}

func TestTrialRefusesARuleThatAlwaysFailsAndWarnsOfOthers(t *testing.T) {
	answering := func(answer abi.GateAnswer) answerer {
		return func(_ *abi.GateRequest, a *abi.GateAnswer) error {
			*a = answer
			return nil
		}
	}
	failing := func(errs ...abi.JobError) answerer { return answering(abi.GateAnswer{Errors: errs}) }
	nilAt := func(index uint32) abi.JobError {
		return abi.JobError{Index: index, Function: abi.FunctionDefer, Reason: "nil"}
	}
	for name, test := range map[string]struct {
		answer   answerer
		warnings []string
		refusal  string
	}{
		"some jobs": {
			answer:   failing(nilAt(1), nilAt(2), abi.JobError{Function: abi.FunctionExclude, Reason: "nil"}),
			warnings: []string{"defer fails for 2 of 3 trial jobs, such as job 2: nil", "exclude fails for 1 of 3 trial jobs, such as job 1: nil"},
		},
		"a trap for one": {answer: trapping(0, 3), warnings: []string{"the rule fails for 1 of 3 trial jobs, such as job 3: trap"}},
		"all jobs":       {answer: failing(nilAt(0), nilAt(1), nilAt(2)), refusal: "defer fails for 3 of 3 trial jobs, such as job 1: nil"},
		"a mistake": {
			answer:  failing(abi.JobError{Function: abi.FunctionDefer, Reason: "typo", Mistake: true}),
			refusal: "defer fails for 1 of 3 trial jobs, such as job 1: typo",
		},
		"a trap":                       {answer: func(*abi.GateRequest, *abi.GateAnswer) error { return errors.New("trap") }, refusal: "trap"},
		"the best score, with a limit": {answer: answering(abi.GateAnswer{Scores: []float64{math.MaxFloat64, 1, 1}})},
		"the best score, without one": {
			answer:   answering(abi.GateAnswer{Scores: []float64{1, math.MaxFloat64, math.MaxFloat64}}),
			warnings: []string{"a job without a time limit gets an infinite score, and so starts first: its time_seconds is 0"},
		},
	} {
		s := newSite(t, 1)
		s.Submit()
		s.SubmitMany(2, sitetest.Lasts(core.Unlimited))
		warnings, err := s.try(test.answer)
		refusal := ""
		if err != nil {
			refusal = err.Error()
		}
		sitetest.Equal(t, name, []any{warnings, refusal}, []any{test.warnings, test.refusal})
	}
}

// scoringBy is a rule that gives each job the score of its ID or of its partition's name.
func scoringBy(scores map[any]float64) answerer {
	return each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Scores = append(a.Scores, scores[int(job.ID)]+scores[job.Partition])
	})
}

func (s *site) score(scorer *Scorer) {
	s.T.Helper()
	c := s.cycle()
	s.requests = nil
	if err := scorer.Update(context.Background(), func() (Cycle, func()) { return c, func() {} }, s.scope()); err != nil {
		s.T.Fatal(err)
	}
}

func TestShadowScoresReportTheJobsThatWouldMove(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(3)
	s.Submit(func(spec *core.JobSpec) { spec.Hold = true })
	var findings []core.ShadowFinding
	var scorer Scorer
	proposed := map[any]float64{1: 1, 2: 2, 3: 3.5, 4: 9}
	s.rule("a", scoringBy(map[any]float64{1: 3, 2: 2, 3: 1}), abi.InputScoring)
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		sitetest.Equal(t, "sees the scores of the rule that it would replace", r.Jobs[0].Priority != 0, false)
		return scoringBy(proposed)(r, a)
	}, abi.InputScoring).Shadow = func(f core.ShadowFinding) { findings = append(findings, f) }
	update := func(after time.Duration) []core.ShadowFinding {
		findings, s.Now = nil, s.Now.Add(after)
		s.score(&scorer)
		return findings
	}
	all := []core.ShadowFinding{
		{Outcome: "later", Subject: "job 1", Reason: "position 3 instead of 1, with the score 1"},
		{Outcome: "unmoved"},
		{Outcome: "earlier", Subject: "job 3", Reason: "position 1 instead of 3, with the score 3.5"},
	}
	sitetest.Equal(t, "at first", update(0), all)
	sitetest.Equal(t, "without a change", update(verdictLife), nil)
	s.gates[1].Edition[0]++
	sitetest.Equal(t, "before it is due", update(0), nil)
	sitetest.Equal(t, "after an activation", update(verdictLife), all)
	proposed[2] = 0
	sitetest.Equal(t, "after a change", len(update(verdictLife)), 1)
}

func TestScoresFollowTheCountsAtOnce(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	var scorer Scorer
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		if r.Scoring {
			a.Scores = slices.Repeat([]float64{10 - r.Counts["all"]}, len(r.Jobs))
			return nil
		}
		return limited(9, overall)(r, a)
	}, abi.InputScoring, abi.InputCounts)
	s.score(&scorer)
	s.Start(1, "n1")
	s.score(&scorer)
	_, value, _ := scorer.Scores.Priority(s.Job(2), core.DefaultPartition)
	sitetest.Equal(t, "the score", value, 9)
	s.score(&scorer)
	sitetest.Equal(t, "asked without a change", s.asked(), "")
}

func TestJobKeepsItsScoreWhileTheRuleFailsAndItsPriorityAfterAnError(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	var scorer Scorer
	var fault error
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		a.Errors = []abi.JobError{{Index: 1, Function: abi.FunctionScore}}
		return errors.Join(fault, scoringBy(map[any]float64{1: 5, 2: 5})(r, a))
	}, abi.InputScoring)
	for _, fault = range []error{nil, errors.New("trap")} {
		s.Now = s.Now.Add(verdictLife)
		s.score(&scorer)
		priority, _, _ := scorer.Scores.Priority(s.Job(1), core.DefaultPartition)
		_, _, isGiven := scorer.Scores.Priority(s.Job(2), core.DefaultPartition)
		sitetest.Equal(t, "priorities", []any{priority, isGiven}, []any{uint32(core.BasePriority + 5), false})
	}
	s.Apply(core.UpdateJobs{JobSelection: sitetest.Selecting(1), Changes: core.JobChanges{TimeLimit: new(time.Minute)}, By: "root"})
	s.score(&scorer)
	_, _, isGiven := scorer.Scores.Priority(s.Job(1), core.DefaultPartition)
	sitetest.Equal(t, "a changed job has the old score", isGiven, false)
}

func TestJobThatIsNotSubmittedYetGetsTheScoreOfItsBestPartition(t *testing.T) {
	s := threePartitions(t)
	var scorer Scorer
	s.rule("a", scoringBy(map[any]float64{"a": -9, "b": -3, "c": -5}), abi.InputScoring)
	s.score(&scorer)
	job := &core.Job{ID: 1, Spec: new(sitetest.Submission(sitetest.In("a,b,c")).Spec), State: core.JobPending, Priority: core.BasePriority}
	priority, value := scorer.Scores.Foresee(t.Context(), s.cycle(), s.scope(), job)
	sitetest.Equal(t, "the priority and the score", []any{priority, value}, []any{uint32(core.BasePriority - 3), -3.0})
}

func TestRuleSeesEachFactorAndItsWeight(t *testing.T) {
	s := newSite(t, 1)
	s.Specify(func(spec *core.ClusterSpec) {
		spec.Priority = core.PriorityRules{Age: 10, FairShare: 20, JobSize: 30, Partition: 40, QOS: 50}
	})
	s.Submit()
	s.rule("a", deferring())
	s.pass()
	sitetest.Equal(t, "weights", s.requests[0].Weights, abi.PriorityFactors{Age: 10, FairShare: 20, JobSize: 30, Partition: 40, QOS: 50})
}

func TestShadowScoreThatFailsForOneJobIsReported(t *testing.T) {
	for want, answer := range map[string]answerer{
		"job 1: trap": func(r *abi.GateRequest, a *abi.GateAnswer) error {
			return errors.Join(trapping(0, 1)(r, a), scoringBy(nil)(r, a))
		},
		"job 2: nil": func(r *abi.GateRequest, a *abi.GateAnswer) error {
			a.Errors = []abi.JobError{{Index: 1, Reason: "nil"}}
			return scoringBy(nil)(r, a)
		},
	} {
		s := newSite(t, 1)
		s.SubmitMany(2)
		var findings []core.ShadowFinding
		s.rule("a", answer, abi.InputScoring).Shadow = func(f core.ShadowFinding) { findings = append(findings, f) }
		s.score(new(Scorer))
		sitetest.Equal(t, "findings", findings, []core.ShadowFinding{{Outcome: "fault", Subject: "its scores", Reason: want}})
	}
}

func TestRuleSeesTheTimeThatAJobMayRun(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(sitetest.Lasts(core.Unlimited), func(spec *core.JobSpec) { spec.Terms = &core.Terms{End: epoch.Add(time.Hour)} })
	s.Submit(sitetest.Lasts(core.Unlimited))
	s.rule("a", deferring())
	s.pass()
	jobs := s.requests[0].Jobs
	sitetest.Equal(t, "seconds", []uint64{jobs[0].TimeSeconds, jobs[1].TimeSeconds}, []uint64{3600, 0})
}

func TestJobThatTakesAllMemoryHasThatOfItsSmallestNode(t *testing.T) {
	s := newSite(t, 1)
	s.Specify(func(spec *core.ClusterSpec) { spec.Jobs.ZeroMeansAllMemory = new(true) })
	s.Submit(func(spec *core.JobSpec) { spec.Terms = &core.Terms{AllMemory: true} })
	s.rule("a", deferring())
	s.pass()
	sitetest.Equal(t, "its size", sizeOf(s.requests[0].Jobs[0]), []uint64{1, 1, 400, 0, 3600})
}

func TestRuleIsAskedAgainWhenItsFeedChanges(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.rule("a", deferring(), abi.InputFeed+"prices")
	for _, content := range [][]byte{[]byte("1"), []byte("2")} {
		s.Apply(core.PutFeed{Name: "prices", SHA256: fmt.Sprintf("%x", sha256.Sum256(content)), Content: content, By: "root"})
		s.pass()
		sitetest.Equal(t, "asked", s.asked(), "[1]")
	}
}
