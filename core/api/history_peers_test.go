package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestDeadPeerIsUnavailable(t *testing.T) {
	f := newFixture(t)
	ofKind(t, "a dead one", errOf(f.server.HistoryPeer(deadAddress(t)).Batches(t.Context(), nil)), core.Unavailable)
}
