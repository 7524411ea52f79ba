package api

import (
	"context"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func (f *fixture) change(caller identity, changes core.JobChanges, ids ...core.JobID) (*wire.ControlResponse, error) {
	return ask(caller, jobService{f.server}.Update,
		&wire.UpdateRequest{Jobs: refsTo(ids...), Changes: valueOf(wire.FromJobChanges(&changes))})
}

func TestUpdatePassesTheChecksOfWhatItChanges(t *testing.T) {
	rejection := core.Refuse(core.Denied, "not_authenticated")
	reject := func(f *fixture) { f.admitWith(func(*core.Submission) error { return rejection }) }
	refusing := func(f *fixture) { f.respecify(func(s *core.ClusterSpec) { s.Jobs.RefuseInfeasible = new(true) }) }
	limited := func(f *fixture) {
		f.respecify(func(s *core.ClusterSpec) {
			s.Accounts[0].Limits.PerJob.CPUs, s.Jobs.DenyOnLimit = new(uint32(2)), new(true)
		})
	}
	nothing, plain := func(*fixture) {}, func(*core.JobSpec) {}
	exclusive, huge := func(s *core.JobSpec) { s.Exclusive = true }, func(s *core.JobSpec) { s.CPUsPerTask = 99 }
	rename, resize := core.JobChanges{Name: new("x")}, core.JobChanges{Size: core.SizeChanges{CPUsPerTask: new(uint32(99))}}
	for name, c := range map[string]struct {
		job     jobChange
		started bool
		changes core.JobChanges
		setUp   func(*fixture)
		want    core.Kind // Internal: accepted
	}{
		"a rule refuses":              {plain, false, rename, reject, core.Denied},
		"it refuses a size":           {plain, false, resize, reject, core.Denied},
		"it refuses a recipient":      {plain, false, core.JobChanges{MailTo: new("ann")}, reject, core.Denied},
		"it is not asked of priority": {plain, false, core.JobChanges{Priority: new(uint32(1))}, reject, core.Internal},
		"beyond a limit":              {exclusive, false, rename, limited, core.Denied},
		"so, but running":             {exclusive, true, rename, limited, core.Internal},
		"to a size that no node has":  {plain, false, resize, refusing, core.Invalid},
		"of that size already":        {huge, false, rename, refusing, core.Internal},
		"an invalid recipient":        {plain, false, core.JobChanges{MailTo: new("a b")}, nothing, core.Invalid},
		"a user who gets no mail":     {func(s *core.JobSpec) { s.User = "a b" }, false, rename, nothing, core.Internal},
	} {
		f := newFixture(t)
		f.register("n1")
		id := f.pending(c.job)
		if c.started {
			f.start(id)
		}
		c.setUp(f)
		owner := with(asAlice, func(caller *identity) { caller.User = f.job(id).Spec.User })
		answer := valueOf(f.change(owner, c.changes, id))
		same(t, name, core.KindOf(wire.ToOutcome(answer.Outcomes[0])), c.want)
		same(t, name+" is proposed and applied", []bool{len(f.proposed) == 1, answer.Changed == 1},
			[]bool{c.want == core.Internal, c.want == core.Internal})
	}
}

func TestWholeUpdateFailsOnlyIfItCannotBeJudged(t *testing.T) {
	f := newFixture(t)
	id, comment := f.pending(), core.JobChanges{AdminComment: new("x")}
	coded(t, "a user's admin comment", errOf(f.change(asAlice, comment, id)), "admin_comment_denied")
	coded(t, "an operator's", errOf(f.change(asOperator, comment, id)), "")
	ofKind(t, "no changes", errOf(f.change(asAlice, core.JobChanges{}, id)), core.Invalid)
	f.config.Agents = checkingAgents{err: errInjected}
	coded(t, "a node that is unavailable", errOf(f.change(asOperator, core.JobChanges{TimeLimit: new(time.Hour)}, f.running())), injected)
	f.activate(core.PluginAdmission, "rule")
	f.server.fakeNames().groups.set(ownerUID, nil, nameservice.ErrNoAnswer)
	coded(t, "groups that are", errOf(f.change(asAlice, core.JobChanges{Name: new("x")}, id)), "account_unavailable")
}

// updateRule is an admission rule that is told of the job before an update.
type updateRule struct {
	fakePlugins
	amend func(old *core.Job, job *core.Submission)
}

func (r updateRule) AdmitUpdate(_ context.Context, u activation.Update, job *core.Submission) ([]string, error) {
	r.amend(u.Old, job)
	return []string{"seen"}, nil
}

func TestJobsThatRulesAmendAlikeShareACommand(t *testing.T) {
	f := newFixture(t)
	f.config.Plugins = updateRule{amend: func(old *core.Job, job *core.Submission) {
		job.Spec.Comment = old.Spec.Name + job.Payload.Argv[0]
	}}
	first, second, other := f.pending(withName("a")), f.pending(withName("a")), f.pending(withName("b"))
	sameList(t, "notes", valueOf(f.change(asAlice, core.JobChanges{Name: new("x")}, first, second, other)).Notes, "seen")
	same(t, "commands", len(f.proposed), 2)
	sameList(t, "comments", []string{f.view().Job(second).Spec.Comment, f.view().Job(other).Spec.Comment}, "asleep", "bsleep")
	for name, c := range map[string]core.UpdateJobs{"size": {Size: &core.JobSize{}}, "scope": {Running: true}} {
		same(t, "another "+name, sameChanges(&core.UpdateJobs{}, &c), false)
	}
	f.proposed = nil
	q := &wire.UpdateRequest{Jobs: refsTo(f.finished()), Changes: &wire.JobChanges{Name: new("y")}}
	valueOf(ask(asAlice, jobService{f.server}.Update, q))
	same(t, "commands for a finished job", len(f.proposed), 0)
}

func TestElementsOfAnArrayMustBeAmendedAlike(t *testing.T) {
	f := newFixture(t)
	preview := &state.UpdatePreview{Pending: true}
	for _, name := range []string{"a", "b"} {
		preview.Jobs = append(preview.Jobs, *f.job(f.pending(withName(name))))
	}
	admit := func(amend func(*core.Job, *core.Submission)) error {
		f.config.Plugins = updateRule{amend: amend}
		_, _, err := f.server.admitUpdate(t.Context(), asAlice, f.view(),
			core.UpdateJobs{Changes: core.JobChanges{Nice: new(uint32(1))}}, preview, f.server.checkGroups)
		return err
	}
	resize := func(_ *core.Job, job *core.Submission) { job.Spec.Tasks = 2 }
	coded(t, "alike", admit(resize), "")
	coded(t, "unevenly", admit(func(old *core.Job, job *core.Submission) { job.Spec.Comment = old.Spec.Name }), "array_amended_unevenly")
}

func TestAmendmentsOfRulesJoinTheUpdateWhereTheyCanApply(t *testing.T) {
	longer, nothing := func(s *core.JobSpec) { s.TimeLimit, s.Nice = time.Hour, 1 }, func(*core.JobSpec) {}
	even, after := withTerms(core.Terms{EvenShares: true}), []core.Dependency{{Kind: core.Singleton}}
	for name, c := range map[string]struct {
		given, amended   jobChange
		running, pending bool
		want             core.JobChanges
	}{
		"none":                {nothing, nothing, true, true, core.JobChanges{}},
		"of a pending job":    {nothing, longer, false, true, core.JobChanges{TimeLimit: new(time.Hour), Nice: new(uint32(1))}},
		"of a running job":    {nothing, longer, false, false, core.JobChanges{}},
		"whose limit changes": {nothing, longer, true, false, core.JobChanges{TimeLimit: new(time.Hour)}},
		"a throttle": {
			asArray, func(s *core.JobSpec) { asArray(s); s.Array.MaxAtOnce = 2 }, false, true, core.JobChanges{MaxAtOnce: new(uint32(2))},
		},
		"an array is dropped":   {asArray, nothing, false, true, core.JobChanges{}},
		"an array is added":     {nothing, asArray, false, true, core.JobChanges{}},
		"even shares":           {nothing, even, false, true, core.JobChanges{EvenShares: true}},
		"even shares as before": {even, even, false, true, core.JobChanges{}},
		"any dependency": {
			nothing, withTerms(core.Terms{AnyOf: true}), false, true, core.JobChanges{Dependencies: &core.Dependencies{AnyOf: true}},
		},
		"a dependency": {
			nothing, withTerms(core.Terms{Dependencies: after}), false, true,
			core.JobChanges{Dependencies: &core.Dependencies{List: after}},
		},
	} {
		same(t, name, amendUpdate(core.UpdateJobs{Running: c.running}, new(jobWith(c.given).Spec), new(jobWith(c.amended).Spec),
			c.pending).Changes, c.want)
	}
	asked := core.JobChanges{EvenShares: true}
	amendTerms(&asked, &core.Terms{}, &core.Terms{})
	same(t, "even shares that were asked for", asked.EvenShares, true)
}
