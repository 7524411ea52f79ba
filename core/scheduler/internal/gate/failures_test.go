package gate

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

// trapping fails for each request that has one of some jobs, after a delay.
func trapping(delay time.Duration, ids ...uint64) answerer {
	return func(r *abi.GateRequest, _ *abi.GateAnswer) error {
		if slices.ContainsFunc(r.Jobs, func(job abi.GateJob) bool { return slices.Contains(ids, job.ID) }) {
			time.Sleep(delay)
			return errors.New("trap")
		}
		return nil
	}
}

func (s *site) troubles(want ...Trouble) {
	s.T.Helper()
	sitetest.Equal(s.T, "troubles", s.failures.Troubles(s.View()), want)
}

func TestJobThatMakesARuleTrapIsFoundByHalving(t *testing.T) {
	s := newSite(t, 1)
	for _, user := range []string{"bob", "ann", "bob", "ann"} {
		s.Submit(sitetest.By(user))
	}
	s.rule("a", trapping(0, 3)).Deny = true
	s.offers("1@n1 2@n1 4@n1")
	sitetest.Equal(t, "asked", s.asked(), "[1 2 3 4][][2 4][1 3][1][3][1 2 4]")
	s.defers("3 a: the rule fails for this job: trap")
	s.troubles(Trouble{Rule: "a", Jobs: 1, Job: 3, Reason: "trap"})

	s.gates[0].Deny, s.Now = false, epoch.Add(verdictLife)
	s.offers("1@n1 2@n1 3@n1 4@n1")
	sitetest.Equal(t, "asked later", s.asked(), "[1 2 4]")
	s.Cancel(3)
	s.troubles()
}

func TestIsolatedJobIsTriedAgainLessAndLessOften(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.rule("a", trapping(0, 1))
	var tries []time.Duration
	for s.Now.Sub(epoch) < 100*time.Minute {
		s.pass()
		if len(s.requests) > 0 {
			tries = append(tries, s.Now.Sub(epoch)/firstRetry)
		}
		s.Now = s.Now.Add(firstRetry)
	}
	sitetest.Equal(t, "tries, in half minutes", tries, []time.Duration{0, 1, 3, 7, 15, 31, 63, 123, 183})

	s.Apply(core.UpdateJobs{JobSelection: sitetest.Selecting(1), Changes: core.JobChanges{TimeLimit: new(time.Minute)}, By: "root"})
	s.pass()
	sitetest.Equal(t, "asked after a change", s.asked(), "[1][]")
	s.gates[0].Edition[1]++
	s.pass()
	sitetest.Equal(t, "asked after a reset", s.asked(), "[1][]")
}

func TestSlowSearchPausesWhileItsSuspectsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 2 * time.Minute
		s := newSite(t, 1)
		s.SubmitMany(8)
		s.rule("a", trapping(timeout, 5))
		s.offers("1@n1 2@n1 3@n1 4@n1")
		sitetest.Equal(t, "the reason", s.reason(8), "Policy a: the rule has failed for some job, and has not judged this one yet")
		s.troubles(Trouble{Rule: "a", Suspects: 4, Reason: "trap"})
		sitetest.Equal(t, "is omitted from a review", s.failures.omits(&s.gates[0], place{job: 8, partition: core.DefaultPartition}), true)

		s.Now = epoch.Add(maxSuspicion - verdictLife)
		s.offers("1@n1 2@n1 3@n1 4@n1")
		s.Now = epoch.Add(maxSuspicion)
		s.offers("1@n1 2@n1 3@n1 4@n1 5@n1 6@n1 7@n1 8@n1")
		sitetest.Equal(t, "asked during the pause", s.asked(), "[1 2 3 4]")

		s.Now = epoch.Add(searchPause * timeout)
		s.offers("1@n1 2@n1 3@n1 4@n1 5@n1 6@n1 7@n1 8@n1")
		sitetest.Equal(t, "asked after it", s.asked(), "[5 6][1 2 3 4]")
	})
}

func TestRuleForWhichTheJobsAreTooManyRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		s := newSite(t, 1)
		s.SubmitMany(4)
		most := 2
		s.rule("a", func(r *abi.GateRequest, _ *abi.GateAnswer) error {
			if len(r.Jobs) > most {
				time.Sleep(timeout)
				return errors.New("timeout")
			}
			return nil
		})
		for range 2 {
			s.pass()
			sitetest.Equal(t, "asked", s.asked(), "[1 2 3 4][][1 2][3 4][1 2 3 4][]")
			s.troubles(Trouble{Rule: "a", Fault: "timeout"})
			s.Now = s.Now.Add(searchPause*timeout - verdictLife)
			s.pass()
			sitetest.Equal(t, "asked while it rests", s.asked(), "")
			s.isForecast = true
			s.stage.Forget()
			s.pass()
			sitetest.Equal(t, "asked by a forecast", s.asked(), "")
			s.isForecast, s.Now = false, s.Now.Add(verdictLife)
		}
		most = 4
		s.pass()
		s.troubles()
	})
}

func TestForecastOnlyReadsTheFailures(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(2)
	s.rule("a", trapping(0, 1, 3))
	s.pass()
	s.isForecast, s.Now = true, epoch.Add(time.Hour)
	s.pass()
	sitetest.Equal(t, "asked", s.asked(), "[2]")
	s.Submit()
	s.pass()
	s.troubles(Trouble{Rule: "a", Jobs: 1, Job: 1, Reason: "trap"})
}

func TestTroublesNameTheFirstJobAndErrorOfEachRule(t *testing.T) {
	s := newSite(t, 1)
	s.SubmitMany(4)
	errs := []abi.JobError{
		{Index: 1, Function: abi.FunctionDefer, Reason: "first"},
		{Index: 1, Function: abi.FunctionExclude, Reason: "second"},
		{Index: 2, Function: abi.FunctionDefer, Reason: "other"},
		{Index: 3, Function: abi.FunctionDefer, Reason: "other"},
	}
	s.rule("c", deferring())
	s.rule("b", func(_ *abi.GateRequest, a *abi.GateAnswer) error {
		a.Errors = errs
		return nil
	})
	s.rule("a", func(*abi.GateRequest, *abi.GateAnswer) error { return errors.New("trap") })
	s.pass()
	s.troubles(Trouble{Rule: "a", Fault: "trap"}, Trouble{Rule: "b", Jobs: 3, Job: 2, Function: abi.FunctionDefer, Reason: "first"})
	sitetest.Equal(t, "is omitted from a review", s.failures.omits(&s.gates[1], place{job: 2, partition: core.DefaultPartition}), false)

	errs, s.Now = nil, epoch.Add(verdictLife)
	s.pass()
	s.troubles(Trouble{Rule: "a", Fault: "trap"})
}

func TestPruneForgetsWhatNoLongerFails(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*site)
		jobs   int // of the isolated job 1, the reported job 2, and the running job 3, which cannot be counted
	}{
		"nothing":            {jobs: 3, change: func(s *site) { s.Now = epoch.Add(reportLife) }},
		"an old report":      {jobs: 2, change: func(s *site) { s.Now = epoch.Add(reportLife + 1) }},
		"a start":            {jobs: 2, change: func(s *site) { s.Start(1, "n1") }},
		"a requeue":          {jobs: 2, change: func(s *site) { s.Requeue(3) }},
		"a reset":            {jobs: 3, change: func(s *site) { s.gates[0].Edition[1]++ }},
		"another activation": {change: func(s *site) { s.gates[0].Edition[0]++ }},
		"another rule":       {change: func(s *site) { s.gates[0].Name = "b" }},
		"an update": {jobs: 2, change: func(s *site) {
			s.Apply(core.UpdateJobs{JobSelection: sitetest.Selecting(1), Changes: core.JobChanges{TimeLimit: new(time.Minute)}, By: "root"})
		}},
	} {
		s := newSite(t, 1)
		s.SubmitMany(2)
		s.Run("n1", func(spec *core.JobSpec) { spec.Requeue = true })
		s.rule("a", func(r *abi.GateRequest, a *abi.GateAnswer) error {
			if len(r.Jobs) > 0 {
				a.Errors = []abi.JobError{{Function: abi.FunctionDefer, Reason: "nil"}}
			}
			return trapping(0, 1, 3)(r, a)
		}, abi.InputCounts)
		s.pass()
		test.change(s)
		s.failures.Prune(Cycle{Gates: s.gates, View: s.View()}, s.Now)
		jobs := 0
		for _, trouble := range s.failures.Troubles(s.View()) {
			jobs += trouble.Jobs
		}
		sitetest.Equal(t, name, jobs, test.jobs)
	}
}
