//go:build compat

package compat

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// withOlderCommands starts this build's controller, and returns it with this build's commands and with a release's.
func withOlderCommands(t *testing.T, release testenv.Version) (current, older *cluster) {
	current = newCluster(t, testenv.Binary(t), logStores[0])
	current.start("controller")
	older = new(*current)
	older.binary = release.Binary(t)
	return current, older
}

func (c *cluster) isRefused(refusal error, args ...string) {
	c.t.Helper()
	if _, err := c.try(args...); err == nil || !strings.Contains(err.Error(), refusal.Error()) {
		c.t.Errorf("rowel %q gives %v, want %v", args, err, refusal)
	}
}

func TestOlderSaveGetsTheRemedy(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Level < 7 || release.Level > 8 {
			return
		}
		current, older := withOlderCommands(t, release)
		for _, kind := range []string{"backup", "snapshot"} {
			current.rowel(kind, "save", kind)
			older.isRefused(core.Refuse(core.Conflict, "backup_command_too_old"), kind, "save", kind)
			current.rowel(kind, "inspect", kind) // the earlier file is intact
		}
		status, _ := current.command(t.Context(), "status").CombinedOutput()
		if !strings.Contains(string(status), "backup failed") {
			t.Errorf("the status has no failed backup:\n%s", status)
		}
	})
}

func TestOlderScrontabKeepsATableThatItCannotSee(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Name != "0.5.0" {
			return
		}
		testenv.Root(t, "install root's table")
		current, older := withOlderCommands(t, release)
		current.start("agent")
		current.await("n1", "nodes")
		current.activateReleased(release, "scrontab", "{}", "--grant=action:hold", "--grant=action:requeue_finished", "--grant=action:update")
		const table = "# @daily true\n"
		current.rowel("scrontab", writeFile(t, current.dir, "table", table))
		appended := writeFile(t, current.dir, "appended", "@yearly true\n")
		older.isRefused(core.Refuse(core.Conflict, "scrontab_too_old", "root"), "scrontab", appended)
		current.await("^"+table+"$", "scrontab", "-l")
	})
}
