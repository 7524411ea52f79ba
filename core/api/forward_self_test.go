package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestLeaderThatIsCatchingUpForwardsNothingToItself(t *testing.T) {
	s := &Server{config: Config{Name: "a", Leader: func() Leader { return Leader{Name: "a", APIAddress: "127.0.0.1:1"} }}}
	if _, err := leaderConn(s, nil); core.KindOf(err) != core.Unavailable {
		t.Errorf("got %v, want Unavailable, which clients retry", err)
	}
}
