package raftstate

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
)

func TestServersAreResolvedByIDNameOrAddress(t *testing.T) {
	var c Committed
	c.Record(7, raft.Configuration{Servers: []raft.Server{
		{ID: "a#1", Address: WithDemotedMark("a:1")}, {ID: "b#1", Address: "b:1"}, {ID: "b#2", Address: "b:2"},
	}})
	c.Record(6, raft.Configuration{}) // an older one is ignored
	for ref, want := range map[string]raft.ServerID{"a": "a#1", "a:1": "a#1", "b#2": "b#2"} {
		if s, err := c.Get().Resolve(ref); s.ID != want {
			t.Errorf("%s is %q, want %s: %v", ref, s.ID, want, err)
		}
	}
	for ref, want := range map[string]core.Kind{"b": core.Conflict, "c": core.NotFound} {
		if _, err := c.Get().Resolve(ref); core.KindOf(err) != want {
			t.Errorf("%s: %v, want %v", ref, err, want)
		}
	}
}
