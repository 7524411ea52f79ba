package api

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

func TestEachRequestOfABatchHasItsOwnOutcome(t *testing.T) {
	f := newFixture(t)
	each := func(requests ...*wire.SubmitRequest) (codes []core.Code) {
		for _, o := range valueOf(ask(asAlice, jobService{f.server}.SubmitEach, &wire.SubmitEachRequest{Requests: requests})).Outcomes {
			codes = append(codes, wire.ToMessage(o.GetCoded()).Specific().Code())
		}
		return codes
	}
	f.must(core.SubmitJobs{RequestKey: "used", Jobs: []core.Submission{jobWith()}})
	f.config.Replica = batchLog{f}
	got := each(submitting(jobWith()), onlyTesting("", jobWith()), &wire.SubmitRequest{RequestKey: "used"},
		submitting(jobWith(withTerms(core.Terms{Priority: 1}))))
	sameList(t, "new, tested, repeated and refused", got, "", "", "", "priority_needs_operator")
	same(t, "commands", len(f.proposed), 1)
	f.refuse = refusing[core.SubmitJobs]
	sameList(t, "refused by the log", each(submitting(jobWith())), injected)
	asked := 0
	f.admitWith(func(*core.Submission) error { asked++; return activation.ErrLoading })
	loading := core.CodeOf(activation.ErrLoading)
	sameList(t, "while the rules load", each(submitting(jobWith()), submitting(jobWith())), loading, loading)
	same(t, "requests that wait for them", asked, 1)
	for n, want := range map[int]core.Code{rpc.MaxBatch: "", rpc.MaxBatch + 1: "submissions_too_many"} {
		q := &wire.SubmitEachRequest{Requests: slices.Repeat([]*wire.SubmitRequest{{RequestKey: "used"}}, n)}
		coded(t, fmt.Sprint(n, " requests"), errOf(ask(asAlice, jobService{f.server}.SubmitEach, q)), want)
	}
}

// batchLog is the fixture's log for commands that are proposed together.
type batchLog struct{ *fixture }

func (l batchLog) ProposeEach(ctx context.Context, commands []core.Command) (results []core.Result) {
	for _, command := range commands {
		result, err := l.Propose(ctx, command)
		if err != nil {
			result = err
		}
		results = append(results, result)
	}
	return results
}

func TestImportedJobNeverShowsThePayloadOfAnotherJob(t *testing.T) {
	f := newFixture(t)
	imported := pastJob(50)
	imported.ArrayID, imported.Placed = f.pending(ofBob), &core.Placer{Imported: "\x00State=COMPLETED"}
	f.past = []*core.Job{imported}
	same(t, "the payload", valueOf(ask(asAlice, jobService{f.server}.Get, &wire.GetJobRequest{Ref: refTo(50)})).Payload, nil)
}
