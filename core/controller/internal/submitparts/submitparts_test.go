package submitparts

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// replica applies commands to a real store, and continues its backlog.
type replica struct {
	t       *testing.T
	store   *state.Store
	weights []int                 // of the proposed entries
	fault   func(entry int) error // keeps an entry out of the log; may be nil
}

func newSplitter(t *testing.T) (*Splitter, *replica) {
	r := &replica{t: t, store: state.New()}
	return New(r, r.store.View), r
}

func (r *replica) Barrier(context.Context) error { return nil }

func (r *replica) ProposeEach(_ context.Context, commands []core.Command) []core.Result {
	weight := 0
	for _, command := range commands {
		weight += state.CommandWeight(command)
	}
	r.weights = append(r.weights, weight)
	if r.fault != nil {
		if err := r.fault(len(r.weights)); err != nil {
			return slices.Repeat([]core.Result{err}, len(commands))
		}
	}
	results := r.apply(commands...)
	for r.store.View().Backlog() > 0 {
		r.apply(core.ContinueBacklog{})
	}
	return results
}

func (r *replica) apply(commands ...core.Command) []core.Result {
	var entry [][]byte
	for _, command := range commands {
		data, err := wire.EncodeCommand(command)
		if err != nil {
			r.t.Fatal(err)
		}
		entry = append(entry, data)
	}
	results, err := r.store.Apply(r.store.View().Index()+1, time.Unix(1, 0), entry)
	if err != nil {
		r.t.Fatal(err)
	}
	return results
}

func (r *replica) pending() (ids []core.JobID) {
	for job := range r.store.View().Pending() {
		ids = append(ids, job.ID)
	}
	return ids
}

func submission(key string, jobs int) core.SubmitJobs {
	spec := core.JobSpec{Name: "job", User: "ann", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/"}
	job := core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}
	return core.SubmitJobs{RequestKey: key, Jobs: slices.Repeat([]core.Submission{job}, jobs)}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

const most = state.MaxWeight

func TestNoEntryExceedsTheWeight(t *testing.T) {
	s, r := newSplitter(t)
	large := core.Audited{Command: submission("c", 2*most+1), Event: core.AuditEvent{User: "root", Call: "submit"}}
	results := s.ProposeEach(t.Context(), []core.Command{submission("a", 1), submission("b", most-1), submission("x", 2), large, large})
	equal(t, "weights", r.weights, []int{most, 2, most, most, 1})
	equal(t, "the large submission", results[3].(core.Submitted), core.Submitted{Jobs: r.pending()[most+2:]})
	equal(t, "its repeat", results[4].(core.Submitted), core.Submitted{Jobs: r.pending()[most+2:], Duplicate: true})
}

func TestInvalidLastJobQueuesNone(t *testing.T) {
	s, r := newSplitter(t)
	large := submission("a", 2*most)
	large.Jobs[2*most-1].Spec.Partition = "none"
	if _, refused := s.ProposeEach(t.Context(), []core.Command{large})[0].(error); !refused {
		t.Error("it was accepted")
	}
	equal(t, "entries", r.weights, nil)
}

func TestRefusedPartWithdrawsTheOthers(t *testing.T) {
	s, r := newSplitter(t)
	r.fault = func(entry int) error {
		if entry == 3 {
			return core.Errorf(core.Exhausted, "limit")
		}
		return nil
	}
	err, _ := s.ProposeEach(t.Context(), []core.Command{submission("a", 3*most)})[0].(error)
	equal(t, "kind", core.KindOf(err), core.Exhausted)
	equal(t, "pending", r.pending(), nil)
}

// interrupted returns the splitter of a new leader, whose predecessor has failed within a submission.
func interrupted(t *testing.T, large core.SubmitJobs) (*Splitter, *replica) {
	s, r := newSplitter(t)
	r.fault = func(entry int) error {
		if entry > 1 {
			return core.Errorf(core.Unknown, "leadership lost")
		}
		return nil
	}
	s.ProposeEach(t.Context(), []core.Command{large})
	equal(t, "pending", len(r.pending()), most)
	r.fault = nil
	return New(r, r.store.View), r
}

func TestRetryAfterAFailoverQueuesEachJobOnce(t *testing.T) {
	large := submission("a", 2*most)
	s, r := interrupted(t, large)
	submitted := s.ProposeEach(t.Context(), []core.Command{large})[0].(core.Submitted)
	equal(t, "jobs", len(submitted.Jobs), 2*most)
	equal(t, "pending", r.pending(), submitted.Jobs)
}

func TestOnlyAbandonedSubmissionsAreWithdrawn(t *testing.T) {
	s, r := interrupted(t, submission("abandoned", 2*most))
	r.fault = func(entry int) error {
		if entry == 5 { // between the parts of the next
			return s.WithdrawAbandoned(t.Context())
		}
		return nil
	}
	submitted := s.ProposeEach(t.Context(), []core.Command{submission("sent", 3*most)})[0].(core.Submitted)
	equal(t, "pending", r.pending(), submitted.Jobs)
}
