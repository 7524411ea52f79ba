package move

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/rowelhq/rowel/core"
)

// Memory is what a part imported last. It tells a change in Slurm from one in Rowel, and is stored in the cluster as the
// data feed slurm-import-PART, so that a pass can run on any machine.
type Memory struct {
	run    *Run
	feed   string
	stored []byte
}

// Recall decodes a part's memory into value, which stays as it is before the first import.
func (r *Run) Recall(ctx context.Context, part string, value any) (*Memory, error) {
	m := &Memory{run: r, feed: "slurm-import-" + part}
	feed, err := r.Rowel.Feed(ctx, m.feed, false)
	switch {
	case core.KindOf(err) == core.NotFound:
	case err != nil:
		return nil, err
	case json.Unmarshal(feed.Content, value) != nil:
		return nil, fmt.Errorf("invalid data feed %s: run \"rowel plugin data remove %[1]s\" to start again", m.feed)
	}
	m.stored, err = json.Marshal(value)
	return m, err
}

// Store saves a value, except in a dry run. Call it after the changes that it records.
func (m *Memory) Store(ctx context.Context, value any) error {
	text, err := json.Marshal(value)
	if err != nil || m.run.DryRun || bytes.Equal(text, m.stored) {
		return err
	}
	m.stored = nil // a later call may return to the recalled value
	_, err = m.run.Rowel.PutFeed(ctx, m.feed, text)
	return err
}

// IsRefusal reports whether Rowel has refused one change, as opposed to being unable to make any.
func IsRefusal(err error) bool {
	if err == nil {
		return false
	}
	kind := core.KindOf(err)
	return kind == core.Invalid || kind == core.Conflict || kind == core.NotFound || kind == core.Exhausted
}
