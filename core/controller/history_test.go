package controller

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
)

func TestGapInTheHistoryStaysUntilTheMembersAreKnown(t *testing.T) {
	dir := t.TempDir()
	oneRound, cancel := context.WithCancel(t.Context())
	cancel()
	withHistory := func(do func(*history.History) error) {
		h, err := history.Open(filepath.Join(dir, history.FileName), hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		if err := do(h); err != nil {
			t.Fatal(err)
		}
	}
	installed := state.New() // as from a snapshot: the history has missed its entries
	if _, err := installed.Apply(100, time.Now(), nil); err != nil {
		t.Fatal(err)
	}
	withHistory(func(h *history.History) error { return h.Run(oneRound, installed.View) })

	joining, stop := launch(t, func(c *config.Config) {
		c.DataDir, c.Raft.Peers, c.Raft.BootstrapExpect = dir, []string{"127.0.0.1:1"}, 2
	})
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := joining.repairHistory(ctx); err != nil {
		t.Fatal(err)
	}
	stop()

	hasGap := false
	withHistory(func(h *history.History) error {
		return h.Mend(oneRound, func() []history.Other { hasGap = true; return nil })
	})
	if !hasGap {
		t.Error("a controller that knew no members has closed the gap")
	}
}
