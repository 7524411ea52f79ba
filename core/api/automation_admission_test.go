package api

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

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

func (a admitting) AdmitUpdate(_ context.Context, _ activation.Update, job *core.Submission) ([]string, error) {
	return nil, a.admit(job)
}

// readingGroups is plugins with an admission rule that reads a user's groups.
type readingGroups struct{ fakePlugins }

func (readingGroups) ReadsGroups() bool { return true }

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
	tooLarge := core.Refuse(core.Exhausted, "submissions_too_large", 1)
	full := func(f *fixture) {
		f.config.CheckQueue = func(*state.View, *core.Submission) error { return tooLarge }
	}
	for name, c := range map[string]struct {
		job   core.Submission
		setUp func(*fixture)
		want  core.Code
	}{
		"for a user":      {jobWith(forUser("bob")), func(*fixture) {}, ""},
		"for root":        {jobWith(forUser("root")), func(*fixture) {}, "submit_for_superuser"},
		"an invalid job":  {jobWith(withTerms(core.Terms{AdminComment: "x"})), func(*fixture) {}, "admin_comment_denied"},
		"in a full queue": {jobWith(), full, "submissions_too_large"},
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

func TestActionsWaitForAnOutage(t *testing.T) {
	hangs := nameservice.ErrNoAnswer
	forDan := func(s *core.JobSpec) { s.User, s.UID = "dan", core.DelegatedUID }
	withGroups := func(f *fixture) {
		f.respecify(func(s *core.ClusterSpec) { s.Partitions[0].Deny.Groups = []string{"lab"} })
		f.server.fakeNames().gids.set("lab", labGroup(500), nil)
	}
	submit := func(changes ...jobChange) func(*fixture) core.Action {
		return func(*fixture) core.Action { return core.Action{Submit: new(jobWith(changes...))} }
	}
	updating := func(changes core.JobChanges) func(*fixture) core.Action {
		return func(f *fixture) core.Action {
			return core.Action{Update: &core.UpdateJobs{JobSelection: selecting(f.pending()), Changes: changes, By: "root"}}
		}
	}
	update, move := updating(core.JobChanges{Name: new("later")}), updating(core.JobChanges{Account: new("")})
	ruleLacksGroups := func(f *fixture) {
		f.config.Plugins = readingGroups{}
		f.server.fakeNames().groups.set(ownerUID, nil, hangs)
	}
	groupsFail := func(lastKnown []uint32, err error) func(*fixture) {
		return func(f *fixture) {
			withGroups(f)
			f.server.fakeNames().groups.set(ownerUID, lastKnown, err)
		}
	}
	for name, c := range map[string]struct {
		action func(*fixture) core.Action
		setUp  func(*fixture)
		waits  bool
	}{
		"a new user's lookup hangs": {
			action: submit(forDan), waits: true,
			setUp: func(f *fixture) { f.server.fakeNames().fail("dan", 7050, account{}, hangs) },
		},
		"the disk is full": {
			action: submit(), waits: true,
			setUp: func(f *fixture) { f.full = core.Errorf(core.Exhausted, "full") },
		},
		"the groups of a copy hang":  {action: submit(), setUp: groupsFail(nil, hangs), waits: true},
		"the groups of a move hang":  {action: move, setUp: groupsFail(nil, hangs), waits: true},
		"the groups for a rule hang": {action: update, setUp: ruleLacksGroups, waits: true},
		"a group has just vanished": {
			action: update, waits: true,
			setUp: func(f *fixture) {
				f.config.Plugins = readingGroups{}
				f.server.fakeNames().vanished = errNoSuchUser
			},
		},
		"the user has just vanished":   {action: move, setUp: groupsFail(nil, errNoSuchUser), waits: true},
		"the last groups are known":    {action: move, setUp: groupsFail([]uint32{ownerUID}, errNoSuchUser)},
		"only the begin time changes":  {action: updating(core.JobChanges{Begin: new(time.Now().Add(time.Hour))}), setUp: ruleLacksGroups},
		"the job's own groups suffice": {action: update, setUp: groupsFail(nil, hangs)},
		"no group matters":             {action: update, setUp: func(f *fixture) { f.server.fakeNames().groups.set(ownerUID, nil, hangs) }},
	} {
		f := newFixture(t)
		action := c.action(f)
		c.setUp(f)
		refusal, err := f.admitAction(action)
		if refusal != nil || (err != nil) != c.waits {
			t.Errorf("%s: the refusal is %v, and the temporary error %v", name, refusal, err)
		}
	}
}

func TestDeletedUserDelaysAnAutomationOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := nameservice.New(nameservice.Wait)
		const deleted = 3_999_999_001
		if _, err := names.GroupIDs(deleted); !mayRecover(err) {
			t.Errorf("at first: %v is final", err)
		}
		time.Sleep(outageLimit)
		if _, err := names.GroupIDs(deleted); mayRecover(err) || !nameservice.IsNotFound(err) {
			t.Errorf("after %v: %v is not final", outageLimit, err)
		}
	})
}

// requiringGroups has a rule that reads groups, and refuses every job.
type requiringGroups struct{ admitting }

func (requiringGroups) ReadsGroups() bool { return true }

func TestRecurringJobOutlastsALongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const missing = 3_999_999_001
		names := nameservice.New(nameservice.Wait)
		_, _ = names.GroupIDs(missing)
		time.Sleep(2 * outageLimit)
		_, longMissing := names.GroupIDs(missing)

		f := newFixture(t)
		next := core.UpdateJobs{JobSelection: selecting(f.pending()), Changes: core.JobChanges{Begin: new(time.Now().Add(time.Hour))}, By: "root"}
		f.config.Plugins = requiringGroups{admitting{admit: func(*core.Submission) error { return core.Errorf(core.Denied, "no member") }}}
		f.server.fakeNames().groups.set(ownerUID, nil, longMissing)
		if refusal, err := f.admitAction(core.Action{Update: &next}); refusal != nil || err != nil {
			t.Errorf("without the user: the refusal is %v, and the temporary error %v", refusal, err)
		}

		f.respecify(func(s *core.ClusterSpec) { s.Partitions[0].Allow.Groups = []string{"lab"} })
		valueOf(f.Propose(t.Context(), core.UpdateJobs{JobSelection: next.JobSelection, Changes: core.JobChanges{Groups: new("lab")}, By: "root"}))
		f.server.fakeNames().groups.set(ownerUID, []uint32{ownerUID}, nil)
		f.server.fakeNames().gids.set("lab", nameservice.Group{}, longMissing)
		if refusal, err := f.admitAction(core.Action{Update: &next}); refusal != nil || err != nil {
			t.Errorf("without a local user's group: the refusal is %v, and the temporary error %v", refusal, err)
		}

		rename := core.UpdateJobs{JobSelection: next.JobSelection, Changes: core.JobChanges{Name: new("later")}, By: "root"}
		if refusal, _ := f.admitAction(core.Action{Update: &rename}); refusal == nil {
			t.Error("the rule was not asked about another update")
		}
		f.server.fakeNames().gids.set("lab", nameservice.Group{}, errNoSuchUser)
		if refusal, err := f.admitAction(core.Action{Update: &rename}); refusal != nil || err == nil {
			t.Errorf("another update in a short outage: the refusal is %v, and the temporary error %v", refusal, err)
		}
	})
}

func TestUpdateLooksUpUsersBeforeItTakesTheLock(t *testing.T) {
	f := newFixture(t)
	id := f.pending()
	f.respecify(func(s *core.ClusterSpec) { s.Partitions[0].Deny.Groups = []string{"lab"} })
	var heldAtLookups []bool
	f.server.fakeNames().groups.byKey.Store(uint32(ownerUID), func() ([]uint32, error) {
		heldAtLookups = append(heldAtLookups, len(f.server.updates) > 0)
		return []uint32{ownerUID}, nil
	})
	rename := core.UpdateJobs{JobSelection: selecting(id), Changes: core.JobChanges{Name: new("later")}, By: "root"}
	valueOf(f.server.update(t.Context(), asAlice, rename))
	if len(heldAtLookups) == 0 || heldAtLookups[0] {
		t.Errorf("the lock was held at the lookups: %v", heldAtLookups)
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
	postpone := core.UpdateJobs{JobSelection: selecting(id), Changes: core.JobChanges{Begin: new(time.Now().Add(time.Hour))}, By: "root"}
	f.admitWith(func(*core.Submission) error { return core.Errorf(core.Denied, "not then") })
	refusal, _ = f.admitAction(core.Action{Update: &postpone})
	ofKind(t, "a begin time against a rule", refusal, core.Denied)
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
