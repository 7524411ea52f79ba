package api

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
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

func TestConnectionsCountAgainstTheirUserOrTheirNodesAgent(t *testing.T) {
	onNode := func(name string) identity { return identity{User: name, Role: core.RoleUser, Node: "n1"} }
	for name, c := range map[string]struct {
		first, second identity
		controller    bool // is at the other end
		stays         bool // the second connection
	}{
		"one user":            {asAlice, asAlice, false, false},
		"two users":           {asAlice, asBob, false, true},
		"an operator":         {asOperator, asOperator, false, true},
		"two users on a node": {onNode("alice"), onNode("bob"), false, false},
		"through controllers": {asAlice, asAlice, true, true},
	} {
		s, guest := newFixture(t).server, guests(t)
		s.userLimits.Connections = 1
		first, second := guest(), guest()
		if c.controller {
			second.checked.Store(&certificateCheck{holder: pki.Holder{Role: pki.Controller}})
		}
		coded(t, name+" at first", errOf(s.limit(c.first, first)), "")
		coded(t, name+" again on that connection", errOf(s.limit(c.first, first)), "")
		coded(t, name+" without a connection", errOf(s.limit(c.first, nil)), "")
		_, err := s.limit(c.second, second)
		sameList(t, name, []bool{first.authenticated.Load(), err == nil, second.authenticated.Load()}, true, c.stays, c.stays)
	}
}

func TestOperatorsHaveNoRateLimitAndRejectedClaimsTheirOwn(t *testing.T) {
	s := newFixture(t).server
	s.userLimits.Requests = 0
	for caller, limited := range map[identity]bool{
		asOperator: false, asAlice: true, {User: "alice"}: true, {User: "alice", Node: "n1"}: false,
	} {
		same(t, fmt.Sprintf("%+v", caller), errOf(s.limit(caller, nil)) != nil, limited)
	}
}
