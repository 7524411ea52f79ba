package gate

import (
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func (s *site) scoreOf(scorer *Scorer, id core.JobID) float64 {
	_, value, _ := scorer.Scores.Priority(s.Job(id), core.DefaultPartition)
	return value
}

func TestFirstRuleSeesTheJobsOwnPriorityAndMayUseItsState(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(func(spec *core.JobSpec) { spec.Nice = 5 })
	s.rule("a", each(func(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
		r.Data.Set("seen", []byte("1"))
		a.Scores = append(a.Scores, 2*job.Priority)
	}), abi.InputScoring, abi.InputState)
	var scorer Scorer
	s.score(&scorer)
	sitetest.Equal(t, "the score", s.scoreOf(&scorer, 1), -10)
}

func TestJobThatMakesTheScoresTrapIsIsolatedAndTriedAgain(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	trap := trapping(0, 1)
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		return errors.Join(scoringBy(map[any]float64{1: 7})(r, a), trap(r, a))
	}, abi.InputScoring)
	var scorer Scorer
	s.score(&scorer)
	s.troubles(Trouble{Rule: "a", Jobs: 1, Job: 1, Reason: "trap"})
	trap, s.Now = trapping(0), epoch.Add(firstRetry)
	s.score(&scorer)
	sitetest.Equal(t, "the score", s.scoreOf(&scorer, 1), 7)
	s.troubles()
}

func TestJobThatTrapsForVerdictsIsStillScored(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		if r.Scoring {
			return scoringBy(map[any]float64{1: 7})(r, a)
		}
		return trapping(0, 1)(r, a)
	}, abi.InputScoring)
	s.pass()
	var scorer Scorer
	s.score(&scorer)
	sitetest.Equal(t, "the score", s.scoreOf(&scorer, 1), 7)
}

func TestLastScoreStandsWhileAnEarlierRuleFails(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	var fault error
	s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
		return errors.Join(scoringBy(map[any]float64{1: 7})(r, a), fault)
	}, abi.InputScoring)
	s.rule("b", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Scores = append(a.Scores, job.Priority+1)
	}), abi.InputScoring)
	var scorer Scorer
	s.score(&scorer)
	fault, s.Now = errors.New("trap"), epoch.Add(verdictLife)
	s.score(&scorer)
	sitetest.Equal(t, "the score", s.scoreOf(&scorer, 1), 8)
	_, foreseen := scorer.Scores.Foresee(t.Context(), s.cycle(), s.scope(), s.Job(1))
	sitetest.Equal(t, "of a job that has no last score", foreseen, 1)
}

func TestFixedPriorityIsNeitherScoredNorReportedByAShadow(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(func(spec *core.JobSpec) { spec.Terms = &core.Terms{Priority: core.BasePriority + 5} })
	s.Submit()
	var findings []core.ShadowFinding
	s.rule("a", scoringBy(map[any]float64{1: 9, 2: 1}), abi.InputScoring)
	shadow := s.rule("a", scoringBy(map[any]float64{1: 1, 2: 9}), abi.InputScoring)
	shadow.Shadow = func(f core.ShadowFinding) { findings = append(findings, f) }
	var scorer Scorer
	s.score(&scorer)
	_, _, isGiven := scorer.Scores.Priority(s.Job(1), core.DefaultPartition)
	sitetest.Equal(t, "is given", isGiven, false)
	sitetest.Equal(t, "findings", findings, []core.ShadowFinding{{Outcome: "unmoved"}})
}

func TestShadowThatTrapsIsReportedWithItsError(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(abi.ScoringBatch)
	s.Submit()
	var findings []core.ShadowFinding
	shadow := s.rule("a", func(*abi.GateRequest, *abi.GateAnswer) error { return errors.New("trap") }, abi.InputScoring)
	shadow.Shadow = func(f core.ShadowFinding) { findings = append(findings, f) }
	s.score(new(Scorer))
	sitetest.Equal(t, "findings", findings, []core.ShadowFinding{{Outcome: "fault", Subject: "its scores", Reason: "trap"}})
}
