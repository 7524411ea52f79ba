package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestHeterogeneousJobThatWaitsForSomethingElseClaimsNoLicenses(t *testing.T) {
	long := sitetest.Lasts(2 * time.Hour)
	for name, test := range map[string]struct {
		second   sitetest.Edit
		prepare  func(*site)
		claimant []core.JobID
	}{
		"only for licenses": {second: needs("a:2"), claimant: []core.JobID{3}},
		"for all there are": {second: needs("a:3"), claimant: []core.JobID{3}},
		"more than are left": {second: needs("a:3"), prepare: func(s *site) {
			s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:4" })
		}},
		"no policy has it": {second: needs("a:2"), prepare: func(s *site) { s.given.Schedules = nil }},
		"a begin time":     {second: terms(core.Terms{Licenses: "a:2", Begin: epoch.Add(time.Hour)})},
		"another limit": {
			second:  func(spec *core.JobSpec) { spec.CPUsPerTask, spec.Terms = 3, &core.Terms{Licenses: "a:2"} },
			prepare: func(s *site) { s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(4)}}) },
		},
		"another partition": {
			second:  func(spec *core.JobSpec) { spec.Partition, spec.Terms = "high", &core.Terms{Licenses: "a:2"} },
			prepare: func(s *site) { s.given.Partitions = []string{"main"} },
		},
	} {
		s := licensed(t)
		s.tiered()
		s.SubmitHet(sitetest.Submission(needs("a:2"), long), sitetest.Submission(test.second))
		if test.prepare != nil {
			test.prepare(s)
		}
		s.update()
		sitetest.Equal(t, name, s.claimants(), test.claimant)
	}
}

func TestEachHeterogeneousJobMayClaimALicense(t *testing.T) {
	s := licensed(t)
	s.SubmitHet(sitetest.Submission(needs("b:1")), sitetest.Submission())
	s.SubmitHet(sitetest.Submission(), sitetest.Submission(needs("a:4")))
	s.update()
	sitetest.Equal(t, "the leader of the second", s.claimants(), []core.JobID{5})
}

func TestComponentDoesNotWaitForTheClaimOfItsOwnJob(t *testing.T) {
	s := licensed(t)
	component := sitetest.Submission(needs("a:2"), sitetest.Lasts(9*time.Hour))
	s.SubmitHet(component, component)
	s.offers("3@n1,n2 4@n1,n2")
}
