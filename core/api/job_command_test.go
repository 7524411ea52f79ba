package api

import (
	"context"
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/wire"
)

func submitting(jobs ...core.Submission) *wire.SubmitRequest {
	q := &wire.SubmitRequest{}
	for i := range jobs {
		q.Jobs = append(q.Jobs, wire.FromSubmission(&jobs[i]))
	}
	return q
}

func onlyTesting(key string, jobs ...core.Submission) *wire.SubmitRequest {
	q := submitting(jobs...)
	q.RequestKey, q.TestOnly = key, true
	return q
}

func TestTestOfASubmissionForecastsOneJobAndQueuesNothing(t *testing.T) {
	f := newFixture(t)
	submit := func(q *wire.SubmitRequest) (*wire.SubmitResponse, error) {
		return ask(asAlice, jobService{f.server}.Submit, q)
	}
	f.must(core.SubmitJobs{RequestKey: "used", Jobs: []core.Submission{jobWith()}})
	same(t, "a forecast, even with a used key", valueOf(submit(onlyTesting("used", jobWith()))).Forecast != nil, true)
	coded(t, "two jobs", errOf(submit(onlyTesting("", jobWith(), jobWith()))), "test_needs_one_job")
	ofKind(t, "an invalid job", errOf(submit(onlyTesting("", jobWith(func(s *core.JobSpec) { s.Tasks = 0 })))), core.Invalid)
	same(t, "commands", len(f.proposed), 0)
}

func TestSubmissionIsRefusedByTheFirstCheckThatFails(t *testing.T) {
	f := newFixture(t)
	f.register("n1")
	f.respecify(func(s *core.ClusterSpec) {
		s.Accounts[0].Limits.PerJob.CPUs, s.Jobs.DenyOnLimit = new(uint32(2)), new(true)
	})
	f.refuse = refusing[core.SubmitJobs]
	submit := func(q *wire.SubmitRequest) error { return errOf(ask(asAlice, jobService{f.server}.Submit, q)) }
	position := func(err error) core.Code { return core.MessageOf(err).Code() }
	same(t, "a job without a specification", position(submit(&wire.SubmitRequest{Jobs: []*wire.Submission{{}}})), "in_request")
	coded(t, "a job for another user", submit(submitting(jobWith(func(s *core.JobSpec) { s.UID = core.DelegatedUID }))),
		"submit_for_other_needs_admin")
	coded(t, "a missing component", submit(submitting(twoComponents()[0])), "component_missing")
	ofKind(t, "a whole node beyond a limit", submit(submitting(jobWith(func(s *core.JobSpec) { s.Exclusive = true }))), core.Denied)
	refused := jobWith(withName("refused"))
	same(t, "one of two refused jobs is named", position(submit(submitting(refused, refused))) == "in_request", true)
	same(t, "a single one is", position(submit(submitting(refused))) == "in_request", false)
	f.activate(core.PluginAdmission, "rule")
	f.server.fakeNames().groups.set(ownerUID, nil, nameservice.ErrNoAnswer)
	coded(t, "groups that rules may need", submit(submitting(jobWith())), "account_unavailable")
}

func TestMailIsWarnedOfOnlyWhereNoneIsSent(t *testing.T) {
	for sends, notes := range map[bool]int{true: 0, false: 1} {
		f := newFixture(t)
		f.register("n1")
		f.config.SendsMail = sends
		q := submitting(jobWith(withTerms(core.Terms{MailOn: "END"})))
		same(t, fmt.Sprint(sends), len(valueOf(ask(asAlice, jobService{f.server}.Submit, q)).Notes), notes)
	}
}

// userRule notes for whom admission rules are called.
type userRule struct {
	fakePlugins
	user *string
}

func (r userRule) Admit(_ context.Context, user string, _ *core.Submission) ([]string, error) {
	*r.user = user
	return nil, nil
}

func TestRulesSeeTheCallersNameForTheCallersUID(t *testing.T) {
	f, got := newFixture(t), ""
	f.config.Plugins = userRule{user: &got}
	for caller, want := range map[identity]string{asAlice: "alice", asAdmin: "claimed"} {
		valueOf(f.drafterAs(caller).admitJob(t.Context(), new(jobWith(func(s *core.JobSpec) { s.User = "claimed" }))))
		same(t, caller.User, got, want)
	}
}
