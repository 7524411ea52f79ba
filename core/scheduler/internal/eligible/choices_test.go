package eligible

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestPartitionWithRoomComesFirstThenTheHigherTierThenTheEarlierStart(t *testing.T) {
	s := newSite(t, 3)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1"}, core.Partition{Name: "b", Nodes: "n2"}, core.Partition{Name: "high", Nodes: "n3", Tier: 2})
	s.Submit(sitetest.In("main,b,high"))
	s.Submit(sitetest.In("main,b"))
	s.offers("1/high@n3 2@n1")
	s.Run("n3", sitetest.In("high"), exclusive, sitetest.Lasts(9*time.Hour))
	s.offers("1@n1 2@n1")
	s.Run("n1", exclusive, sitetest.Lasts(2*time.Hour))
	s.offers("1/b@n2 2/b@n2")
	s.Run("n2", sitetest.In("b"), exclusive)
	jobs := s.offers("1/high@n3 2/b@n2")
	others := s.Queue.OtherPartitions(jobs[0])
	sitetest.Equal(t, "the others", s.Queue.describe(&others[0], &others[1]), "1/b@n2 1@n1")
	want := expected(2, time.Hour, "n2")
	want.Partition = "b"
	sitetest.Equal(t, "a forecast", s.Queue.Forecast(jobs[1]), want)
	sitetest.Equal(t, "explained", Explain(s.scope(), s.Job(2), Restriction{}, true).Expected, want)
	sitetest.Equal(t, "in one partition", Explain(s.scope(), s.Job(2), Restriction{Partition: "main"}, true).Expected, expected(2, 2*time.Hour, "n1"))

	s.given.Partitions = []string{"b"}
	s.offers("1/b@n2 2/b@n2")
	s.explains()
}

func TestPreferenceHoldsUnlessItDelaysTheJobAndIsNeverItsReason(t *testing.T) {
	s := newSite(t, 2)
	s.Specify(func(spec *core.ClusterSpec) { spec.Nodes = []core.NodeSpec{{Nodes: "n2", Features: []string{"fast"}}} })
	prefers := terms(core.Terms{Prefer: "fast"})
	s.Submit(prefers)
	s.Submit(prefers, sitetest.Wide(2))
	s.Submit()
	jobs := s.offers("1@n2 2@n1,n2 3@n1,n2")
	sitetest.Equal(t, "has chosen", []bool{s.Queue.HasChosenNodes(jobs[0]), s.Queue.HasChosenNodes(jobs[2])}, []bool{true, false})
	s.Run("n2", exclusive)
	s.offers("1@n1,n2 2@n1,n2 3@n1,n2")
	s.Run("n1", exclusive)
	s.offers("1@n2 2@n1,n2 3@n1,n2")
	s.given.Hidden = map[string]bool{"n1": true}
	s.update()
	s.explains("1 Priority", "2 ReqNodeNotAvail", "3 Priority")
}

func TestSpreadJobTakesAsManyNodesAsHaveRoomAndItsLimitAllows(t *testing.T) {
	s := newSite(t, 4)
	s.Submit(tasks(4, 4), terms(core.Terms{Spread: true}))
	s.Submit(tasks(4, 4))
	counts := func() []uint32 {
		jobs := s.update()
		return []uint32{jobs[0].Nodes, jobs[1].Nodes}
	}
	sitetest.Equal(t, "on an idle cluster", counts(), []uint32{4, 1})
	s.Run("n1", exclusive)
	sitetest.Equal(t, "with a full node", counts(), []uint32{3, 1})
	s.Partitions(core.Partition{Name: "main", MaxNodes: 2})
	sitetest.Equal(t, "with a limit", counts(), []uint32{2, 1})
}

func TestChoicesAreMadeAgainWithoutTheNodesThatARuleExcludes(t *testing.T) {
	s := newSite(t, 4)
	s.Specify(func(spec *core.ClusterSpec) { spec.Nodes = []core.NodeSpec{{Nodes: "n2", Features: []string{"fast"}}} })
	s.Submit(terms(core.Terms{Prefer: "fast", Exclude: "n1"}), sitetest.Array("1-3"))
	s.given.Claims = []Claim{{ExpectedStart: expected(9, 0, "n4"), Rank: Rank{Tier: 9}}}
	q, c := &s.Queue, s.offers("1x3@n2")[0]
	c.Count = 2
	sitetest.Equal(t, "without all", q.Replace(c, q.RequestWithout(c, []string{"n2", "n3", "n4"})), false)
	sitetest.Equal(t, "without one", q.Replace(c, q.RequestWithout(c, []string{"n2"})), true)
	sitetest.Equal(t, "the candidate", q.describe(c), "1x2@n3")

	sitetest.Equal(t, "asks for whole nodes", []any{q.MakeExclusive(c), c.Whole, c.Need.CPUs, c.Allocation().CPUs}, []any{true, true, uint32(4), uint32(1)})
	nodes := q.Nodes.NewSet()
	sitetest.Equal(t, "avoids none", q.Avoid(c, nodes), true)
	q.Nodes.InsertNames(nodes, []string{"n3"})
	sitetest.Equal(t, "avoids its last", q.Avoid(c, nodes), false)
	sitetest.Equal(t, "its start", []any{q.AvailableAt(c), q.Forecast(c)}, []any{int64(inventory.Never), core.ExpectedStart{Job: 1}})
}

func TestExplanationHasTheReasonTheSizeAndTheFirstNodesWithRoom(t *testing.T) {
	s := newSite(t, 3)
	s.Run("n1", exclusive, sitetest.Lasts(core.Unlimited))
	s.Run("n2", exclusive)
	for name, test := range map[string]struct {
		edits []sitetest.Edit
		want  string
		start core.ExpectedStart
	}{
		"now":       {edits: []sitetest.Edit{sitetest.CPUs(2)}, want: "None 1x2 of 3", start: expected(0, 0, "n3")},
		"later":     {edits: []sitetest.Edit{tasks(6, 3)}, want: "None 2x3 of 3", start: expected(0, time.Hour, "n3", "n2")},
		"never":     {edits: []sitetest.Edit{sitetest.Wide(3)}, want: "None 3x1 of 3"},
		"too large": {edits: []sitetest.Edit{sitetest.CPUs(9)}, want: "BadConstraints 1x9 of 3"},
		"not yet":   {edits: []sitetest.Edit{tasks(6, 3), terms(core.Terms{Begin: epoch.Add(time.Hour)})}, want: "BeginTime 2x3 of 3"},
	} {
		e := Explain(s.scope(), s.Job(s.Submit(test.edits...)), Restriction{}, true)
		e.Expected.Job = 0
		sitetest.Equal(t, name, []any{fmt.Sprintf("%s %dx%d of %d", e.Reason, e.Nodes, e.Need.CPUs, e.Total), e.Expected}, []any{test.want, test.start})
	}
}

func TestJobThatFitsOnlyInUnequalSharesHasRoomAndKeepsThem(t *testing.T) {
	s := newSite(t, 3)
	s.given.Splits = true
	s.Run("n1", sitetest.CPUs(3))
	s.Run("n3", exclusive)
	s.Submit(tasks(5, 2))
	q, c := &s.Queue, s.update()[0]
	forecast := q.Forecast(c)
	sitetest.Equal(t, "its start", []any{after(q.AvailableAt(c)), forecast.At, len(forecast.Nodes)}, []any{"now", epoch, 2})
	start := core.Start{Job: 3, Nodes: []string{"n1", "n2"}, Shares: []core.Share{{Tasks: 1}, {Tasks: 4}}}
	sitetest.Equal(t, "may start", []bool{q.Allows(start), q.Covers(c, start)}, []bool{true, true})
	start.Shares = []core.Share{{Tasks: 1}, {Tasks: 1}}
	sitetest.Equal(t, "with too few tasks", q.Covers(c, start), false)
}

func TestJobIsReadyBetweenItsBeginAndItsDeadline(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(terms(core.Terms{Begin: epoch.Add(time.Minute), End: epoch.Add(2 * time.Hour)}))
	s.Submit(terms(core.Terms{End: epoch.Add(3 * time.Hour)}))
	s.Submit(terms(core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 1}}}}))
	for _, step := range []struct {
		at, next time.Duration
		want     string
		expired  []core.JobID
	}{
		{next: time.Minute, want: "2@n1"},
		{at: time.Minute, next: time.Hour + time.Millisecond, want: "1@n1 2@n1"},
		{at: time.Hour + time.Millisecond, next: 2*time.Hour + time.Millisecond, want: "2@n1", expired: []core.JobID{1}},
		{at: 2 * time.Hour, next: 2*time.Hour + time.Millisecond, want: "2@n1", expired: []core.JobID{1}},
	} {
		s.Now = epoch.Add(step.at)
		s.offers(step.want)
		sitetest.Equal(t, "the next cycle and the expired jobs", []any{s.Queue.Due, s.Queue.Expired}, []any{epoch.Add(step.next), step.expired})
	}
}

func TestRequeuedElementWaitsForItsArraysLimit(t *testing.T) {
	s := newSite(t, 1)
	array := s.Submit(sitetest.Array("1-2%1"), func(spec *core.JobSpec) { spec.Requeue = true })
	s.Apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{sitetest.StartOn(array, "n1")}}})
	s.Requeue(2)
	s.offers("1@n1 2@n1")
	s.Start(array, "n1")
	s.offers("")
	s.explains("2 JobArrayTaskLimit")
	sitetest.Equal(t, "the message", s.Job(2).Coded, core.NewMessage("array_throttled", 1))
	s.update()
	s.Finish(array)
	s.offers("2@n1")
}

func TestGraceTimeOfAPreemptedJobExpires(t *testing.T) {
	s := newSite(t, 1)
	s.update()
	q := &s.Queue
	job := &core.Job{ID: 7, Pause: &core.Pause{Grace: core.Grace{Until: epoch.Add(time.Minute)}}}
	sitetest.Equal(t, "before", []any{q.ExpireGrace(job), len(q.Expired)}, []any{epoch.Add(time.Minute), 0})
	job.Pause.Grace.Until = epoch
	sitetest.Equal(t, "then", q.ExpireGrace(job), epoch.Add(time.Second))
	sitetest.Equal(t, "expired", q.Expired, []core.JobID{7})
}

func TestSizerSizesAJobThatIsNotEligible(t *testing.T) {
	s := newSite(t, 2)
	s.Register("large", core.Resources{CPUs: 8})
	s.Partitions(core.Partition{Name: "main", Nodes: "n[1-2]"}, core.Partition{Name: "large", Nodes: "large"})
	s.given.Hidden = map[string]bool{"n1": true}
	job := s.Job(s.Submit(tasks(6, 2), exclusive, sitetest.In("main,large"), sitetest.Array("1-3")))
	var sizer Sizer
	size := func(partition string) []uint32 {
		sizer.Begin(s.scope())
		c := sizer.Size(job, partition)
		return []uint32{uint32(c.ID), c.Count, c.Nodes, c.Need.CPUs, c.TimeLimit}
	}
	sitetest.Equal(t, "on small nodes", size("main"), []uint32{1, 3, 2, 4, 3600})
	sitetest.Equal(t, "on a large one", size("large"), []uint32{1, 3, 1, 8, 3600})
	sitetest.Equal(t, "in a deleted partition", size("gone"), []uint32{1, 3, 1, 0, 3600})
	s.Register("large", core.Resources{CPUs: 16})
	sitetest.Equal(t, "after it has grown", size("large"), []uint32{1, 3, 1, 16, 3600})
}

func TestReasonIsSetAgainUntilTheJobHasItAndFollowsItsLimit(t *testing.T) {
	s := newSite(t, 2)
	s.limit(core.Limits{PerUser: core.Bounds{Jobs: bound(2), CPUs: bound(4)}})
	s.Submit(sitetest.CPUs(3))
	s.Run("n1", sitetest.CPUs(2))
	for range 2 {
		s.update()
		sitetest.Equal(t, "while its plan is lost", s.reasons(), []string{"1 QOSMaxCpuPerUserLimit"})
	}
	s.Apply(core.ApplyPlan{Plan: core.Plan{Waits: s.Queue.Waits}})
	s.update()
	s.explains()
	s.Run("n1")
	s.update()
	s.explains("1 QOSMaxJobsPerUserLimit")
}

func TestExplanationCountsTheNodesAndKeepsTheReasonOfAnEligibleJob(t *testing.T) {
	s := newSite(t, 3)
	s.Submit()
	coded := core.NewMessage("gate_deferred", "later")
	s.Apply(core.ApplyPlan{Plan: core.Plan{Waits: []core.Wait{{Job: 1, Reason: core.ReasonPolicy, Message: "later", Coded: coded}}}})
	e := Explain(s.scope(), s.Job(1), Restriction{Excluded: map[string]string{"n1": "hot"}}, false)
	sitetest.Equal(t, "the reason", []any{e.Reason, e.Message, e.Coded}, []any{core.ReasonPolicy, "later", coded})
	sitetest.Equal(t, "rules that eliminate nodes", slices.ContainsFunc(e.Rules, func(r core.RuleCount) bool { return r.Nodes == 1 }), true)
}

func TestJobWithoutATimeLimitIsOfferedWithItsShortest(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(sitetest.Lasts(core.Unlimited), terms(core.Terms{MinTime: time.Minute}))
	s.Submit(sitetest.Lasts(core.Unlimited), terms(core.Terms{End: epoch.Add(time.Hour)}))
	for _, left := range []uint32{3600, 1800} {
		jobs := s.update()
		sitetest.Equal(t, "time limits", []uint32{jobs[0].TimeLimit, jobs[1].TimeLimit}, []uint32{60, left})
		s.Now = s.Now.Add(30 * time.Minute)
	}
}
