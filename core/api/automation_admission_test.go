package api

import (
	"context"
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/state"
)

// admitting is plugins whose admission rules a function plays.
type admitting struct {
	fakePlugins
	admit func(*core.Submission) error
}

func (a admitting) Admit(_ context.Context, _ string, job *core.Submission) ([]string, error) {
	return nil, a.admit(job)
}

func (f *fixture) admitWith(admit func(*core.Submission) error) {
	f.config.Plugins = admitting{admit: admit}
}

func withName(name string) jobChange { return func(s *core.JobSpec) { s.Name = name } }

func (f *fixture) admitAction(action core.Action) (refusal, err error) {
	admission := valueOf(f.server.BeginAdmission(context.Background()))
	defer admission.End()
	return admission.Admit(f.view(), core.PluginUserPrefix+"mender", &action)
}

func TestSubmissionsOfAutomationsPassEveryCheck(t *testing.T) {
	forUser := func(name string) jobChange { return func(s *core.JobSpec) { s.User, s.UID = name, core.DelegatedUID } }
	full := func(f *fixture) {
		f.config.CheckQueue = func(*state.View, *core.Submission) error { return errInjected }
	}
	for name, c := range map[string]struct {
		job   core.Submission
		setUp func(*fixture)
		want  core.Code
	}{
		"for a user": {jobWith(forUser("bob")), func(*fixture) {}, ""},
		"for root":   {jobWith(forUser("root")), func(*fixture) {}, "submit_for_superuser"},
		"during an outage": {
			jobWith(forUser("dan")), func(f *fixture) { f.server.fakeNames().fail("dan", 7050, account{}, nameservice.ErrNoAnswer) },
			"account_unavailable",
		},
		"on a full disk":  {jobWith(), func(f *fixture) { f.full = errInjected }, injected},
		"an invalid job":  {jobWith(withTerms(core.Terms{AdminComment: "x"})), func(*fixture) {}, "admin_comment_denied"},
		"in a full queue": {jobWith(), full, injected},
		"against a rule": {
			jobWith(withName("refused")), full, core.CodeOf(errOf(fakePlugins{}.Admit(t.Context(), "alice", new(named("refused"))))),
		},
	} {
		f := newFixture(t)
		c.setUp(f)
		refusal, err := f.admitAction(core.Action{Submit: &c.job})
		must(t, err)
		coded(t, name, refusal, c.want)
	}
}

func TestUpdatesOfAutomationsPassEveryCheck(t *testing.T) {
	f := newFixture(t)
	id := f.pending()
	rename := func(jobs core.JobSelection, name string) core.Action {
		return core.Action{Update: &core.UpdateJobs{JobSelection: jobs, Changes: core.JobChanges{Name: &name}, By: "root"}}
	}
	refusal, _ := f.admitAction(rename(selecting(id), "fine"))
	coded(t, "a valid update", refusal, "")
	refusal, _ = f.admitAction(rename(selecting(id), "refused"))
	ofKind(t, "against a rule", refusal, core.Denied)
	refusal, _ = f.admitAction(rename(selecting(), "fine"))
	ofKind(t, "of no job", refusal, core.Invalid)
	f.admitWith(func(*core.Submission) error { return activation.ErrLoading })
	if refusal, err := f.admitAction(rename(selecting(id), "fine")); refusal != nil || !errors.Is(err, activation.ErrLoading) {
		t.Errorf("while the rules load: the refusal is %v, the error %v", refusal, err)
	}
}

func TestUpdatesAndAutomationsWaitForEachOther(t *testing.T) {
	f := newFixture(t)
	defer valueOf(f.server.BeginAdmission(t.Context())).End()
	coded(t, "another automation", errOf(f.server.BeginAdmission(cancelled(t.Context()))), "updates_busy")
	coded(t, "an update", errOf(f.server.update(cancelled(t.Context()), asAlice, core.UpdateJobs{})), "updates_busy")
}

func TestUpdateOfAnAutomationFollowsAlternates(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "old", State: core.PartitionDrain, Alternate: "new"}, core.Partition{Name: "new"})
	})
	update := &core.UpdateJobs{JobSelection: selecting(f.pending()), Changes: core.JobChanges{Partition: new("old")}, By: "root"}
	refusal, _ := f.admitAction(core.Action{Update: update})
	must(t, refusal)
	same(t, "the partition", *update.Changes.Partition, "new")
}
