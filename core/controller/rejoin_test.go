package controller

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/test/testenv"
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

// removedData returns a data directory as a controller leaves it that was removed from the leader's cluster, and what
// configures that controller.
func removedData(t *testing.T, leader *Controller) (dir string, configure func(*config.Config)) {
	dir = t.TempDir()
	configure = func(c *config.Config) {
		c.Name, c.DataDir, c.Raft.JoinOnly, c.Raft.OnRemoved = "ctl-2", dir, true, config.OnRemovedRejoin
	}
	member, stop := launch(t, configure)
	join(t, leader, member)
	index := leader.store.View().Index()
	until(t, "its history is current", func() bool { return member.history.Index() >= index })
	stop()
	if err := (members{leader}).Remove(t.Context(), "ctl-2"); err != nil {
		t.Fatal(err)
	}
	member.markRemoved()
	return dir, configure
}

func join(t *testing.T, leader, member *Controller) {
	t.Helper()
	if _, err := (members{leader}).Add(t.Context(), member.listeners.Raft.Addr().String()); err != nil {
		t.Fatal(err)
	}
	until(t, "the controller is ready", func() bool { return member.probe.Ready() == "ok" })
}

// cancelledJob gives the history a record.
func cancelledJob(t *testing.T, leader *Controller) {
	for _, command := range []core.Command{
		core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{submission()}},
		core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 1}}}, By: "alice"},
	} {
		if _, err := leader.member.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
}

func withoutPromotion(c *config.Config) { c.Raft.StabilizationTime = time.Hour }

func TestRejoinedControllerDeletesItsOldData(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	leader, _ := run(t, withoutPromotion)
	cancelledJob(t, leader)
	dir, configure := removedData(t, leader)
	interrupted, foreign := filepath.Join(dir, "removed-2027-01-01T000000.000Z.deleting"), filepath.Join(dir, "removed-by-hand.deleting")
	if err := errors.Join(os.Mkdir(interrupted, 0o700), os.Mkdir(foreign, 0o700)); err != nil {
		t.Fatal(err)
	}
	member, _ := launch(t, configure)
	join(t, leader, member)
	until(t, "the old data is deleted", func() bool {
		left, _ := filepath.Glob(filepath.Join(dir, "removed*"))
		return slices.Equal(left, []string{foreign})
	})
}

func TestOldDataWithAnOnlyCopyIsKept(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	leader, _ := run(t, withoutPromotion)
	cancelledJob(t, leader)
	dir, _ := removedData(t, leader)
	other, _ := run(t, withoutPromotion)
	if err := other.deleteIfRedundant(t.Context(), dir); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("in another cluster: %v", err)
	}
	withoutHistory := &Controller{member: leader.member, history: other.history}
	if err := withoutHistory.deleteIfRedundant(t.Context(), dir); err == nil || !strings.Contains(err.Error(), "lacks job 1") {
		t.Errorf("without its history: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "history.db")); err != nil {
		t.Error(err)
	}
}
