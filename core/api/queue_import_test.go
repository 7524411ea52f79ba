package api

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestLeasePassesOnlyIfExpiredOrReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lease importLease
		for i, c := range []struct {
			after                  time.Duration
			holder, replaces, want string
		}{
			{0, "a", "", "a"},
			{time.Minute, "a", "", "a"},
			{importLeaseLife, "b", "", "a"},
			{1, "b", "", "b"},
			{0, "", "b", ""},
			{0, "c", "b", "c"},
		} {
			time.Sleep(c.after)
			same(t, fmt.Sprint("request ", i),
				valueOf(lease.lock(t.Context(), asAdmin, &wire.LockImportRequest{Holder: c.holder, Replaces: c.replaces})).Holder, c.want)
		}
	})
}

func adopting(jobs ...core.Submission) *wire.MoveJobsRequest {
	return &wire.MoveJobsRequest{
		Jobs: wire.FromMoveJobs(core.MoveJobs{Adopt: []core.Adoption{{Job: core.ExternalJob{ID: 500}, Parts: jobs}}}),
	}
}

func TestMoveIsCheckedBeforeItIsProposed(t *testing.T) {
	f := newFixture(t)
	s := queueImportService{server: f.server}
	f.refuse = refusing[core.MoveJobs]
	f.server.fakeNames().groups.set(ownerUID, []uint32{500}, nil)
	reports := func(n int) *wire.MoveJobsRequest {
		return &wire.MoveJobsRequest{Jobs: wire.FromMoveJobs(core.MoveJobs{Report: make([]core.ExternalJob, n)})}
	}
	costly := slices.Repeat([]core.Submission{jobWith(withTerms(core.Terms{NodeList: "n[1-60000]"}))}, 40)
	for name, c := range map[string]struct {
		q    *wire.MoveJobsRequest
		want core.Code
	}{
		"in the user's own group": {adopting(jobWith()), injected},
		"in another of theirs":    {adopting(jobWith(func(s *core.JobSpec) { s.GID = 500 })), injected},
		"in a foreign group":      {adopting(jobWith(func(s *core.JobSpec) { s.GID = 501 })), "adopted_owner_differs"},
		"as many as allowed":      {reports(core.MaxSubmissions), injected},
		"one more":                {reports(core.MaxSubmissions + 1), "submissions_too_many"},
		"too many node names":     {adopting(costly...), core.CodeOf(f.view().CheckCost(core.SubmitJobs{Jobs: costly}))},
	} {
		coded(t, name, errOf(ask(asAdmin, s.Move, c.q)), c.want)
	}
	malformed := adopting(jobWith())
	malformed.Jobs.Adopt[0].Parts[0].Spec = nil
	ofKind(t, "a test of a malformed job", errOf(ask(asAdmin, s.Test, malformed)), core.Invalid)
	q := adopting(jobWith(), jobWith())
	q.Options = []*wire.GivenOptions{{Names: []string{"time"}}}
	command, _, err := f.drafterAs(asAdmin).draftMove(q)
	must(t, err)
	same(t, "options", [][]string{command.Adopt[0].Parts[0].Options, command.Adopt[0].Parts[1].Options}, [][]string{{"time"}, nil})
}
