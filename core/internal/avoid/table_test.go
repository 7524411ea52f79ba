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

var (
	ann  = avoid.User{Name: "ann", UID: 1}
	bob  = avoid.User{Name: "bob", UID: 2}
	carl = avoid.User{Name: "carl", UID: 3}
)

type site struct {
	avoid.Table
	t         *testing.T
	questions int
}

func inSite(t *testing.T, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, Table: avoid.Table{Lease: time.Minute}}
		s.Ask = func(node string, _ avoid.User) bool {
			s.questions++
			return node != "old"
		}
		test(s)
	})
}

// change requires a new edition after do.
func (s *site) change(do func()) {
	s.t.Helper()
	before := s.Edition()
	do()
	if s.Edition() == before {
		s.t.Error("the edition is unchanged")
	}
}

func (s *site) report(node string, r avoid.Report) {
	s.t.Helper()
	s.change(func() { s.Note(node, r) })
}

func (s *site) expect(user avoid.User, questions int, want ...string) {
	s.t.Helper()
	s.questions = 0
	var reasons []string
	for _, nodes := range s.For(user) {
		reasons = append(reasons, nodes.Reason)
	}
	if !slices.Equal(reasons, want) || s.questions != questions {
		s.t.Errorf("%s: %q after %d questions, want %q after %d", user.Name, reasons, s.questions, want, questions)
	}
}

func missing(users ...avoid.User) avoid.Report { return avoid.Report{Missing: users} }

func TestNodeThatMissesAUserIsAskedAboutTheOthers(t *testing.T) {
	inSite(t, func(s *site) {
		const waits = "user bob is being looked up on n1"
		s.report("n1", missing(ann))
		s.expect(ann, 0, "the name service cannot find user ann on n1")
		s.expect(avoid.User{Name: "7", UID: 7}, 0)
		s.expect(bob, 1, waits)
		s.expect(bob, 0, waits)
		soon := s.HasJustAsked()
		time.Sleep(s.Lease)
		if !soon || s.HasJustAsked() {
			s.t.Error("an answer should be expected only at first")
		}
		s.Note("n1", missing(ann))
		s.expect(bob, 1, waits) // the question was lost
		s.report("n1", avoid.Report{Found: []avoid.User{bob}})
		s.expect(bob, 0)

		s.expect(carl, 1, "user carl is being looked up on n1")
		s.report("n1", avoid.Report{Missing: []avoid.User{ann}, LaunchFailed: true})
		s.Note("n1", avoid.Report{Found: []avoid.User{carl}}) // from before the failure
		s.expect(bob, 1, waits)
		s.expect(carl, 1, "user carl is being looked up on n1")
	})
}

func TestOldAgentGetsOtherUsersJobsUnasked(t *testing.T) {
	inSite(t, func(s *site) {
		s.report("old", missing(ann))
		s.expect(bob, 1)
	})
}

func TestFaultsEndWithTheirLeases(t *testing.T) {
	inSite(t, func(s *site) {
		wait := func() { time.Sleep(s.Lease / 3) }
		s.report("n1", avoid.Report{SpoolHangs: true})
		wait()
		s.report("n2", missing(ann))
		wait()
		s.report("n1", missing(ann))
		before := s.Edition()
		s.Note("n1", missing(ann))
		if s.Edition() != before {
			s.t.Error("a renewal has changed the edition")
		}
		s.expect(ann, 0, "the agent's spool directory hangs on n1", "the name service cannot find user ann on n2")
		s.change(wait)
		s.expect(ann, 0, "the name service cannot find user ann on n[1-2]")
		s.change(wait)
		s.change(wait)
		if s.Edition() != 0 {
			s.t.Error("a fault is left")
		}
	})
}

// someJobs has a running job of ann's, and a pending one of bob's.
type someJobs struct{}

func (someJobs) Allocated() iter.Seq[*core.Job] {
	return slices.Values([]*core.Job{{Spec: &core.JobSpec{User: ann.Name}}})
}

func (someJobs) PendingOf(user string) iter.Seq[*core.Job] {
	pending := map[string][]*core.Job{bob.Name: {{}}}
	return slices.Values(pending[user])
}

func TestWarningsNameEachUsersOwnNodes(t *testing.T) {
	inSite(t, func(s *site) {
		s.Note("n1", missing(ann, bob))
		s.Note("n2", missing(bob))
		s.Note("n3", missing(carl))
		s.Note("n4", avoid.Report{SpoolHangs: true})
		warnings, nodes := s.Warnings(someJobs{})
		if !slices.EqualFunc(warnings, []string{"hangs on n4,", "find ann on n1,", "find bob on n[1-2],"}, strings.Contains) || nodes != 3 {
			s.t.Errorf("%d nodes: %q", nodes, warnings)
		}
		time.Sleep(s.Lease)
		if warnings, _ := s.Warnings(someJobs{}); len(warnings) > 0 {
			s.t.Errorf("afterwards: %q", warnings)
		}
	})
}

func TestNodeThatCannotLimitMemoryIsAvoidedAndNamed(t *testing.T) {
	inSite(t, func(s *site) {
		s.Note("n1", avoid.Report{MemoryUnlimited: true})
		avoided := s.For(ann)
		warnings, nodes := s.Warnings(someJobs{})
		if len(avoided) != 1 || nodes != 1 || !slices.EqualFunc(warnings, []string{"control_groups"}, strings.Contains) {
			s.t.Errorf("jobs avoid %v, and the warnings are %q", avoided, warnings)
		}
		time.Sleep(s.Lease)
		if s.Edition() != 0 {
			s.t.Error("the fault has outlived its lease")
		}
	})
}
