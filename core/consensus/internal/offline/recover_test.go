package offline

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// TestServerThatCameBackEmptyIsLeftBehindOnce has another ID of it in an older snapshot.
func TestServerThatCameBackEmptyIsLeftBehindOnce(t *testing.T) {
	own, old, now := raftstate.Server{ID: "a#1", Name: "a", Address: "a:1"}, raftstate.Server{ID: "b#1", Name: "b", Address: "b:1"}, raftstate.Server{ID: "b#2", Name: "b", Address: "b:1"}
	r := Recovery{StateIndex: 9}
	err := r.findMembers(Inspection{
		ServerID: own.ID, ClusterID: "c", Configuration: &Configuration{Index: 9, Servers: []raftstate.Server{own, now}},
		Snapshots: []StoredSnapshot{{Configuration: Configuration{Index: 1, Servers: []raftstate.Server{own, old}}}},
	})
	if err != nil || !cmp.Equal(r.LeftBehind, []raftstate.Server{now}) {
		t.Errorf("left behind: %v, %v", r.LeftBehind, err)
	}
}

func TestDiagnosisTellsWhatToSuspect(t *testing.T) {
	at := func(sum string) identity.Checkpoint { return identity.Checkpoint{Index: 7, Format: 1, Sum: sum} }
	q := identity.Quarantine{Local: at("mine"), Majority: at("theirs")}
	for name, test := range map[string]struct {
		replayed identity.Checkpoint
		says     string
	}{
		"memory":        {at("theirs"), "test the machine's memory"},
		"disk":          {at("mine"), "an entry or a snapshot"},
		"state machine": {at("third"), "please report this bug"},
		"other version": {identity.Checkpoint{Index: 7, Format: 2, Sum: "mine"}, "computes state digests differently"},
		"out of reach":  {identity.Checkpoint{Index: 8, Format: 1, Sum: "mine"}, "cause unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			var c fsm.Checkpoints
			c.Record(test.replayed)
			if got := diagnose(q, &c); !strings.Contains(got, test.says) {
				t.Errorf("got %q, want %q in it", got, test.says)
			}
		})
	}
}
