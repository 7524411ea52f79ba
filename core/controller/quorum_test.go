package controller

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus"
)

func TestQuorumSaysWhoIsSilentAndWhatThatLeaves(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	server := func(name string, voter bool, silentFor time.Duration) consensus.Server {
		s := consensus.Server{Name: name, Address: name + ":6821", Voter: voter, Health: consensus.HealthOK, LastContact: now.Add(-silentFor)}
		if silentFor > time.Second {
			s.Health = consensus.HealthUnreachable
		}
		return s
	}
	never := server("e", false, time.Hour)
	never.LastContact = time.Time{}
	for name, tc := range map[string]struct {
		servers   []consensus.Server
		tolerance int
		warnings  []string
	}{
		"alone":       {[]consensus.Server{server("a", true, 0)}, 0, nil},
		"two":         {[]consensus.Server{server("a", true, 0), server("b", true, 0)}, 0, nil},
		"three":       {[]consensus.Server{server("a", true, 0), server("b", true, 0), server("c", true, 0)}, 1, nil},
		"a non-voter": {[]consensus.Server{server("a", true, 0), server("b", true, 0), server("c", true, 0), server("d", false, 0)}, 1, nil},
		"three less one": {
			[]consensus.Server{server("a", true, 0), server("b", true, 0), server("c", true, 75*time.Second)},
			0,
			[]string{"controller c at c:6821 has been unreachable for 1m15s", "2 of 3 voters are reachable and the quorum is 2: one more failure stops the cluster"},
		},
		"a silent non-voter": {
			[]consensus.Server{server("a", true, 0), server("b", true, 0), server("c", true, 0), never},
			1,
			[]string{"controller e at e:6821 has been unreachable since this leader was elected"},
		},
	} {
		q := quorumOf(tc.servers)
		if got := q.tolerance(); got != tc.tolerance {
			t.Errorf("%s: %d may fail, want %d", name, got, tc.tolerance)
		}
		if diff := cmp.Diff(tc.warnings, q.warnings(now)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
