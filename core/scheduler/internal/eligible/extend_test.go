package eligible

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestExtensionIsBoundedByWhatTheJobWouldHold(t *testing.T) {
	minutes := core.Bounds{Minutes: "cpu=100"}
	for name, test := range map[string]struct {
		limits core.Limits
		edit   sitetest.Edit
		want   time.Duration
	}{
		"a whole node":    {limits: core.Limits{Group: minutes}, edit: exclusive, want: 25 * time.Minute},
		"a limit per job": {limits: core.Limits{PerJob: minutes}, edit: sitetest.CPUs(2), want: 50 * time.Minute},
	} {
		s := newSite(t, 1)
		s.Submit(test.edit, terms(core.Terms{MinTime: 10 * time.Minute}))
		s.limit(test.limits)
		c := s.update()[0]
		usage := slices.Clone(s.Queue.Limits.Usage)
		usage.Add(c.Takes)
		got := s.Queue.ExtendTime(c.Request, new(sitetest.StartOn(1, "n1")), time.Hour, usage)
		sitetest.Equal(t, name, got, test.want)
	}
}

func TestExtensionAddsOnlyToLimitsOnMinutes(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(exclusive, terms(core.Terms{MinTime: time.Minute}))
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(9)}})
	q := &s.Queue
	q.Update(Scope{Source: struct{ Source }{s.View()}, Now: s.Now}) // a source without allowances
	c := q.candidates()[0]
	usage := slices.Clone(q.Limits.Usage)
	usage.Add(c.Takes)
	before := slices.Clone(usage)
	sitetest.Equal(t, "the limit", q.ExtendTime(c.Request, new(sitetest.StartOn(1, "n1")), time.Hour, usage), time.Hour)
	sitetest.Equal(t, "usage", usage, before)
}

func TestExtensionNeverShortensAJob(t *testing.T) {
	s := newSite(t, 1)
	s.allow(100 * time.Second)
	s.Submit(physics, terms(core.Terms{MinTime: 90 * time.Second}))
	got := s.Queue.ExtendTime(s.update()[0].Request, new(sitetest.StartOn(1, "n1")), time.Hour, nil)
	sitetest.Equal(t, "the limit", got, 90*time.Second)
}
