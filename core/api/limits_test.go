package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestOutputReadersAreLimitedForEachUser(t *testing.T) {
	s := alone(t, false).server
	running := func(id core.JobID) *core.Job {
		return &core.Job{ID: id, State: core.JobRunning, Placements: []core.Placement{{Node: "n1"}}}
	}
	var release func()
	for i := range maxOutputReaders + 1 {
		var err error
		if release, err = s.limitReader(identity{User: "ann"}, running(1)); err != nil {
			t.Fatalf("reader %d: %v", i, err)
		}
	}
	if _, err := s.limitReader(identity{User: "ann"}, running(1)); core.KindOf(err) != core.Exhausted {
		t.Errorf("one reader more: %v", err)
	}
	if _, err := s.limitReader(identity{User: "ann"}, running(2)); err != nil {
		t.Errorf("the first reader of another running job: %v", err)
	}
	for range 2 {
		if _, err := s.limitReader(identity{User: "bob"}, running(1)); err != nil {
			t.Errorf("another user: %v", err)
		}
	}
	release()
	if _, err := s.limitReader(identity{User: "ann"}, running(1)); err != nil {
		t.Errorf("after a reader has ended: %v", err)
	}
}

func TestStepQueriesAreLimitedForEachUser(t *testing.T) {
	s := alone(t, false).server
	for i := range maxStepQueries + 1 {
		if _, err := s.limitStepQuery(identity{User: "ann"}); (err != nil) != (i == maxStepQueries) {
			t.Fatalf("query %d: %v", i, err)
		}
	}
	if _, err := s.limitStepQuery(identity{User: "bob"}); err != nil {
		t.Errorf("another user: %v", err)
	}
}
