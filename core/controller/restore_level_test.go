package controller

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRestoreRefusesSnapshotOfHigherFeatureLevel(t *testing.T) {
	replica, client := run(t, func(*config.Config) {})
	var saved bytes.Buffer
	if err := client.SaveSnapshot(t.Context(), false, func(int64) (io.Writer, error) { return &saved, nil }); err != nil {
		t.Fatal(err)
	}
	replica.store.Reach(wire.FeatureLevel - 1)
	if _, err := replica.member.Propose(t.Context(), core.RecordEvents{}); err != nil { // publishes a view at that level
		t.Fatal(err)
	}
	_, err := client.RestoreSnapshot(t.Context(), saved.Bytes(), api.RestoreOptions{}, nil)
	if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "upgrade all controllers") {
		t.Errorf("got %v, want a conflict that asks for an upgrade", err)
	}
	if replica.store.View().Restored() != 0 {
		t.Error("the snapshot was restored")
	}
}
