package api

import (
	"net/http"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestOlderPeerHasNoBatchesButOtherErrorsCount(t *testing.T) {
	f := newFixture(t)
	coded(t, "an older peer", errOf(f.server.HistoryPeer(f.followFake(http.NotFoundHandler())).Batches(t.Context(), nil)), "")
	ofKind(t, "a dead one", errOf(f.server.HistoryPeer(deadAddress(t)).Batches(t.Context(), nil)), core.Unavailable)
}
