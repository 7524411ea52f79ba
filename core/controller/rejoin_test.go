package controller

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
)

// controllerWithDirs returns a controller whose data directory has empty directories of these names.
func controllerWithDirs(t *testing.T, onRemoved string, names ...string) *Controller {
	c := &Controller{config: &config.Config{DataDir: t.TempDir()}, log: hclog.NewNullLogger()}
	c.config.Raft.OnRemoved = onRemoved
	for _, name := range names {
		if err := os.MkdirAll(filepath.Join(c.config.DataDir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestOnlyARemovedControllerSetsItsDataAside(t *testing.T) {
	inPlace, aside := []string{"history.db", "raft"}, []string{"removed-*", "removed-*/history.db", "removed-*/raft"}
	for name, test := range map[string]struct {
		onRemoved     string
		before, after []string
	}{
		"a member":               {config.OnRemovedRejoin, inPlace, inPlace},
		"a removed one":          {config.OnRemovedRejoin, []string{"history.db", "raft", "removed"}, aside},
		"after half of the move": {config.OnRemovedRejoin, []string{"removed/history.db", "raft"}, aside},
		"before the last step":   {config.OnRemovedRejoin, []string{"removed/history.db", "removed/raft"}, aside},
		"one that now waits":     {config.OnRemovedWait, []string{"history.db", "raft", "removed"}, inPlace},
	} {
		c := controllerWithDirs(t, test.onRemoved, test.before...)
		if err := c.setAsideRemovedData(t.Context()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, pattern := range slices.Concat(inPlace, aside, []string{"removed"}) {
			found, _ := filepath.Glob(filepath.Join(c.config.DataDir, pattern))
			if (len(found) == 1) != slices.Contains(test.after, pattern) {
				t.Errorf("%s: %s matches %q", name, pattern, found)
			}
		}
	}
}

func TestDataInUseIsNotSetAside(t *testing.T) {
	c := controllerWithDirs(t, config.OnRemovedRejoin, "raft", "removed")
	release, err := consensus.LockDir(filepath.Join(c.config.DataDir, "raft"))
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if err := c.setAsideRemovedData(t.Context()); !errors.Is(err, consensus.ErrLocked) {
		t.Errorf("got %v", err)
	}
}
