package avoid_test

import (
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
)

// site is an avoid.View.
type site struct {
	t       *testing.T
	table   avoid.Table
	pending map[string][]*core.Job
	running []*core.Job
}

func inSite(t *testing.T, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		test(&site{t: t, table: avoid.Table{Lease: time.Hour}, pending: map[string][]*core.Job{}})
	})
}

func (s *site) Time() time.Time { return time.Now() }

func (s *site) Allocated() iter.Seq[*core.Job] { return slices.Values(s.running) }

func (s *site) PendingOf(user string) iter.Seq[*core.Job] { return slices.Values(s.pending[user]) }

func (s *site) submit(user string) { s.pending[user] = append(s.pending[user], &core.Job{}) }

func (s *site) start(user string) *core.Job {
	job := &core.Job{State: core.JobRunning, StartedAt: time.Now(), Spec: &core.JobSpec{User: user}}
	s.running = append(s.running, job)
	return job
}

// expect compares the summary with the beginnings of its warnings.
func (s *site) expect(restricts bool, nodes int, beginnings ...string) {
	s.t.Helper()
	summary := s.table.Summary(s)
	warnings, counted := summary.Warnings(s)
	if summary.Restricts(s) != restricts || counted != nodes || len(warnings) != len(beginnings) {
		s.t.Fatalf("restricts: %t, with %d nodes and the warnings %q", summary.Restricts(s), counted, warnings)
	}
	for i, beginning := range beginnings {
		if !strings.HasPrefix(warnings[i], beginning) {
			s.t.Errorf("the warning is %q, want %q", warnings[i], beginning)
		}
	}
}

func TestMissingUserMattersOnlyWithJobs(t *testing.T) {
	inSite(t, func(s *site) {
		before := s.table.Summary(s)
		s.table.NoteMissing(s, "n2", "ann")
		s.table.NoteMissing(s, "n1", "ann")
		s.expect(false, 0)
		s.submit("ann")
		s.expect(true, 2, "the name service cannot find ann on n[1-2],")
		after := s.table.Summary(s)
		s.table.NoteMissing(s, "n1", "ann")
		if after.Edition == before.Edition || s.table.Summary(s) != after {
			s.t.Error("a new entry must change the summary, and a renewal must not")
		}
		time.Sleep(time.Hour)
		s.expect(false, 0)
	})
}

func TestOnlyLaterJobsShowThatANodeIsBroken(t *testing.T) {
	inSite(t, func(s *site) {
		for _, user := range []string{"bob", "ann"} {
			s.start(user)
			s.table.NoteMissing(s, "n1", user)
		}
		time.Sleep(time.Minute)
		s.expect(false, 0)

		s.start("carl")
		s.start("bob").State = core.JobCompleting
		s.start("ann")
		time.Sleep(50 * time.Second)
		s.expect(false, 0) // its node may still wait for the name service
		time.Sleep(10 * time.Second)
		s.table.NoteMissing(s, "n1", "ann")
		s.expect(false, 1, "the name service cannot find ann on n1,")

		s.table.NoteRun(s.start("bob"))
		time.Sleep(2 * time.Second)
		s.expect(true, 1, "the name service cannot find ann, bob on n1,", "the name service cannot find several users on n1,")

		s.table.NoteMissing(s, "n2", "bob")
		s.expect(false, 1, "the name service cannot find ann on n1,")
	})
}

func TestHungSpoolIsAvoidedByAll(t *testing.T) {
	inSite(t, func(s *site) {
		s.table.NoteHungSpool("n1")
		s.expect(true, 1, "the agent's spool directory hangs on n1,")
		time.Sleep(time.Hour)
		s.expect(false, 0)
	})
}
