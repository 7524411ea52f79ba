package controller

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/probe"
)

// removedName is a directory in data_dir. It records a removal for raft.on_removed = "rejoin", and then takes the old data.
const removedName = "removed"

const (
	asideLayout    = removedName + "-2006-01-02T150405.000Z" // the name of that directory after the move
	deletingSuffix = ".deleting"                             // ends it once its data is known to be redundant
)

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
	aside := filepath.Join(c.config.DataDir, time.Now().UTC().Format(asideLayout))
	if err := moveStores(c.config.DataDir, marker); err != nil {
		return cannotOpen(fmt.Errorf("set the data of a removed controller aside: %w", err))
	}
	if err := os.Rename(marker, aside); err != nil {
		return cannotOpen(err)
	}
	if err := consensus.SyncDir(c.config.DataDir); err != nil { // or a crash could bring the marker back for the new stores
		return cannotOpen(err)
	}
	c.log.Warn("joining as a new member, because this controller was removed; its old data is kept until it has caught up", "dir", aside)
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

// deleteRemovedData deletes each directory removed-TIME once this controller has all that is in it, until ctx is done.
// It is a task.
func (c *Controller) deleteRemovedData(ctx context.Context) error {
	backoff := retry.New(time.Second, time.Hour, retry.HalfJitter) // a comparison reads all of the old data
	logged := map[string]string{}
	for delay := time.Second; len(c.removedDirs()) > 0 && retry.Sleep(ctx, delay); {
		if c.probe.Ready() != probe.OK {
			continue
		}
		for _, dir := range c.removedDirs() {
			err := c.deleteIfRedundant(ctx, dir)
			if err == nil {
				c.log.Info("data from before the removal deleted: this controller has all of it", "dir", dir)
			} else if ctx.Err() == nil && err.Error() != logged[dir] {
				logged[dir] = err.Error()
				c.log.Info("data from before the removal is kept", "dir", dir, "reason", err)
			}
		}
		delay = backoff.Next()
	}
	<-ctx.Done()
	return nil
}

// removedDirs returns the directories that setAsideRemovedData has made.
func (c *Controller) removedDirs() (dirs []string) {
	entries, _ := os.ReadDir(c.config.DataDir) // after an error, the next start deletes them
	for _, entry := range entries {
		if _, err := time.Parse(asideLayout, strings.TrimSuffix(entry.Name(), deletingSuffix)); err == nil && entry.IsDir() {
			dirs = append(dirs, filepath.Join(c.config.DataDir, entry.Name()))
		}
	}
	return dirs
}

// deleteIfRedundant renames the directory first, because the rest of an interrupted deletion could not be compared.
func (c *Controller) deleteIfRedundant(ctx context.Context, dir string) error {
	if strings.HasSuffix(dir, deletingSuffix) {
		return os.RemoveAll(dir)
	}
	if err := c.checkRedundant(ctx, dir); err != nil {
		return err
	}
	if err := os.Rename(dir, dir+deletingSuffix); err != nil {
		return err
	}
	return os.RemoveAll(dir + deletingSuffix)
}

// checkRedundant says why old stores may have the only copy of something. A cluster keeps every committed entry for as
// long as it keeps its ID, which a recovery and a rebuild change. The history is not in the log, so it is compared.
func (c *Controller) checkRedundant(ctx context.Context, dir string) error {
	store, err := OpenOffline(dir)
	if err != nil {
		return err
	}
	defer store.Close()
	old, err := store.Inspect(consensus.Selection{})
	now := c.member.Status()
	switch {
	case err != nil:
		return err
	case len(old.Damage) > 0:
		return errors.New("its Raft store is corrupt")
	case old.ClusterID != now.ClusterID:
		return fmt.Errorf("it belongs to another cluster, %s", old.ClusterID)
	case old.LastIndex > now.AppliedIndex:
		return fmt.Errorf("this controller has not applied its last entry, %d", old.LastIndex)
	}
	return c.history.CheckCovers(ctx, filepath.Join(dir, history.FileName))
}
