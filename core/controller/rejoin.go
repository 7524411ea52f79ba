package controller

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
)

// removedName is a directory in data_dir. It records a removal for raft.on_removed = "rejoin", and then takes the old data.
const removedName = "removed"

// markRemoved has the next start begin with empty stores. If it fails, that start learns of the removal again.
func (c *Controller) markRemoved() {
	if err := os.MkdirAll(filepath.Join(c.config.DataDir, removedName), 0o700); err != nil {
		c.log.Warn("cannot record the removal", "error", err)
	}
}

// setAsideRemovedData moves the stores of a removed controller to a directory removed-TIME, so that it joins as a new
// member. It deletes nothing, and the next start completes an interrupted move.
func (c *Controller) setAsideRemovedData(context.Context) error {
	marker := filepath.Join(c.config.DataDir, removedName)
	if info, err := os.Stat(marker); err != nil || !info.IsDir() {
		return nil
	}
	if c.config.Raft.OnRemoved != config.OnRemovedRejoin && os.Remove(marker) == nil { // it may be added again with its data
		return nil
	}
	aside := marker + "-" + time.Now().UTC().Format("2006-01-02T150405.000Z")
	if err := moveStores(c.config.DataDir, marker); err != nil {
		return cannotOpen(fmt.Errorf("set the data of a removed controller aside: %w", err))
	}
	if err := os.Rename(marker, aside); err != nil {
		return cannotOpen(err)
	}
	if err := consensus.SyncDir(c.config.DataDir); err != nil { // or a crash could bring the marker back for the new stores
		return cannotOpen(err)
	}
	c.log.Warn("joining as a new member, because this controller was removed; its old data is kept", "dir", aside)
	return nil
}

// moveStores fails while another process uses them.
func moveStores(from, to string) error {
	release, err := consensus.LockDir(filepath.Join(from, "raft"))
	if errors.Is(err, fs.ErrNotExist) { // it moves last
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	for _, name := range []string{"history.db", "raft"} {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return consensus.SyncDir(to)
}
