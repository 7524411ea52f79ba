package api

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/wire"
)

// talkativeAgents have the same output for every job.
type talkativeAgents struct{ Agents }

func (talkativeAgents) LiveFailure(context.Context, *core.Job) *core.Failure      { return nil }
func (talkativeAgents) Activity(context.Context, *core.Job) []diagnose.NodeReport { return nil }

func (talkativeAgents) ReadExcerpt(context.Context, *core.Job, wire.OutputStream, uint64) (diagnose.Excerpt, error) {
	return diagnose.Excerpt{Before: []byte("private\n")}, nil
}

func TestADiagnosisHasOutputOnlyForThoseWhoMayReadIt(t *testing.T) {
	f := newFixture(t)
	f.config.Agents = talkativeAgents{}
	request := &wire.ExplainRequest{Ref: refTo(f.running()), Diagnose: true}
	viewer := asAlice
	viewer.Role = core.RoleViewer
	for _, others := range []string{core.OthersFull, core.OthersRedacted} {
		f.showOthers(others)
		for caller, want := range map[identity]string{asAlice: "private\n", asOperator: "private\n", asBob: "", viewer: ""} {
			same(t, caller.User, valueOf(ask(caller, jobService{f.server}.Explain, request)).GetDiagnosis().GetOutput(), want)
		}
	}
}

func TestAnArrayIsDiagnosedByItsEarliestFailure(t *testing.T) {
	record := func(state core.JobState, ended int64) *core.Job {
		return &core.Job{State: state, Spec: &core.JobSpec{}, EndedAt: time.Unix(ended, 0)}
	}
	first, running := record(core.JobFailed, 5), record(core.JobRunning, 0)
	jobs := []*core.Job{record(core.JobCompleted, 1), running, record(core.JobTimeout, 9), first}
	same(t, "with failures", slices.MinFunc(jobs, byInterest), first)
	same(t, "without", slices.MinFunc(jobs[:2], byInterest), running)
}
