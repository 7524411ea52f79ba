package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobsThatDifferOnlyInOriginShareACohort(t *testing.T) {
	var cs cohorts
	of := func(cpus uint32, script string) *cohort {
		return cs.of(&core.JobSpec{User: "ann", Nodes: 1, Tasks: 1, CPUsPerTask: cpus, Origin: &core.Origin{Command: script}})
	}
	first := of(1, "/a.sh")
	if of(1, "/b.sh") != first {
		t.Error("another script made another cohort")
	}
	if of(2, "/a.sh") == first {
		t.Error("another request has the same cohort")
	}
}

func TestCohortIsFoundAgainAfterADifferentRequest(t *testing.T) {
	for name, edit := range map[string]sitetest.Edit{
		"its size":        sitetest.CPUs(2),
		"its owner":       sitetest.By("bob"),
		"omitted options": omits(core.OmittedTime),
	} {
		var cs cohorts
		first := cs.of(new(sitetest.Submission().Spec))
		sitetest.Equal(t, name+" differs", cs.of(new(sitetest.Submission(edit).Spec)) == first, false)
		sitetest.Equal(t, name+" is the same", cs.of(new(sitetest.Submission().Spec)) == first, true)
	}
}

func TestDeadlinesSeparateCohortsIfAnotherPartitionMayGiveALongerLimit(t *testing.T) {
	for name, test := range map[string]struct {
		partitions string
		omitted    core.Omitted
		isShared   bool
	}{
		"one partition":        {partitions: "main", omitted: core.OmittedTime, isShared: true},
		"a limit of its own":   {partitions: "main,other", isShared: true},
		"the limits of a list": {partitions: "main,other", omitted: core.OmittedTime},
	} {
		var cs cohorts
		until := func(d time.Duration) *cohort {
			job := sitetest.Submission(sitetest.In(test.partitions), omits(test.omitted), terms(core.Terms{End: epoch.Add(d)}))
			return cs.of(&job.Spec)
		}
		sitetest.Equal(t, name, until(2*time.Hour) == until(3*time.Hour), test.isShared)
	}
}

func TestReasonChangesWhenAReservationBegins(t *testing.T) {
	s := newSite(t, 2)
	s.reserve(reservation("n1", time.Hour, 9*time.Hour))
	s.given.Hidden = map[string]bool{"n1": true}
	s.Submit(inside)
	s.settles("1 Reservation")
	s.Now = epoch.Add(time.Hour)
	s.settles("1 ReqNodeNotAvail")
}
