package state

import (
	"cmp"
	"reflect"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// These propose commands as the leader does.

// complete applies a command, its continuations and the backlog, and returns their merged outcome. It fails the test if
// the command is refused as a whole.
func (r *replica) complete(command core.Command) (done core.Controlled) {
	r.t.Helper()
	return r.completeWith(command, func(c core.Command) core.Result { return r.apply(c)[0] })
}

func (r *replica) completeWith(command core.Command, apply func(core.Command) core.Result) (done core.Controlled) {
	r.t.Helper()
	accepted := func(c core.Command) core.Result {
		result := apply(c)
		if err, refused := result.(error); refused {
			r.t.Fatalf("%T was refused: %v", c, err)
		}
		return result
	}
	switch c := command.(type) {
	case interface{ Selection() core.JobSelection }:
		done = r.completeSelection(command, c.Selection(), accepted)
	case core.SubmitJobs:
		for _, part := range r.View().SplitSubmission(c) {
			accepted(part)
		}
	case core.Forget:
		for next := new(core.ForgetCursor); next != nil; next = accepted(c).(core.Forgotten).Next {
			c.From = *next
		}
	default:
		accepted(command)
	}
	for r.View().Backlog() > 0 {
		accepted(core.ContinueBacklog{})
	}
	return done
}

func (r *replica) completeSelection(command core.Command, s core.JobSelection, apply func(core.Command) core.Result) (done core.Controlled) {
	s, narrowed := r.View().Candidates(s, "root")
	if narrowed && len(s.Refs) == 0 {
		return done
	}
	split, _ := r.View().Split(s)
	var parts []core.JobSelection
	for _, part := range split { // a smaller budget stands for shorter commands too
		refs := part.Refs
		for some := range slices.Chunk(refs, max(1, min(r.budget, db.DefaultBudget)*maxSelected/db.DefaultBudget)) {
			part.Refs = some
			parts = append(parts, part)
		}
		if len(refs) == 0 {
			parts = append(parts, part)
		}
	}
	for _, part := range parts {
		refused := make([]error, len(part.Refs))
		for next := new(core.SelectionCursor); next != nil; {
			part.From = *next
			controlled := apply(withSelection(command, part)).(core.Controlled)
			done.Changed, next = done.Changed+controlled.Changed, controlled.Next
			for i, err := range controlled.Errors {
				refused[i] = cmp.Or(refused[i], err)
			}
		}
		done.Errors = append(done.Errors, refused...)
	}
	return done
}

func withSelection(command core.Command, s core.JobSelection) core.Command {
	copied := reflect.New(reflect.TypeOf(command)).Elem()
	copied.Set(reflect.ValueOf(command))
	copied.FieldByName("JobSelection").Set(reflect.ValueOf(s))
	return copied.Interface().(core.Command)
}

func cancelOf(s core.JobSelection) core.Command { return core.CancelJobs{JobSelection: s, By: "ann"} }

func holdOf(s core.JobSelection) core.Command {
	return core.HoldJobs{JobSelection: s, Hold: core.HeldByUser, By: "ann"}
}

func updateOf(s core.JobSelection, changes core.JobChanges) core.Command {
	return core.UpdateJobs{JobSelection: s, Changes: changes, By: "ann"}
}

func indicesIn(t testing.TB, text string) core.IndexSet {
	t.Helper()
	var set core.IndexSet
	if err := set.UnmarshalText([]byte(text)); err != nil {
		t.Fatal(err)
	}
	return set
}

func awaiting(kind string, on ...core.JobID) *core.Terms {
	terms := &core.Terms{}
	for _, id := range on {
		terms.Dependencies = append(terms.Dependencies, dependency(kind, whole(id)))
	}
	return terms
}

// catchUp does the backlog.
func (r *replica) catchUp() {
	r.t.Helper()
	for r.View().Backlog() > 0 {
		r.accepted(core.ContinueBacklog{})
	}
}
