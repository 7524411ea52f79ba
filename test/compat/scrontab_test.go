//go:build compat

package compat

import (
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestReleasedScrontabListsATableOfThisVersion(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "install root's table")
	release := testenv.LastRelease()
	c := newCluster(t, testenv.Binary(t))
	c.start("controller")
	c.start("agent")
	c.await("n1", "nodes")
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", fixtureSpec+closedPartition))
	c.activateReleased(release, "scrontab", "{}", "--grant=action:hold", "--grant=action:requeue_finished", "--grant=action:update")

	c.installsTable()
	c.binary = release.Binary(t)
	c.await("^"+yearlyTable+"$", "scrontab", "-l")
}
