//go:build compat

package compat

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestPluginsOfTheReleasedSDK(t *testing.T) {
	t.Parallel()
	release := testenv.LastRelease()
	c := newCluster(t, testenv.Binary(t))
	c.start("controller")
	c.start("agent")
	c.await("n1", "nodes")

	c.activateReleased(release, "require-account", `{"help": "ask the help desk"}`)
	if _, err := c.try("submit", "--wrap", "true"); err == nil || !strings.Contains(err.Error(), "ask the help desk") {
		t.Errorf("a job without an account gives %v, want the admission plugin's message", err)
	}

	c.activateReleased(release, "fifo", "{}")
	job := c.submit("true", "--account=physics", "--wait")
	c.await(`"policy": "fifo@`, "job", "show", job, "--json") // not the fallback policy

	c.activateReleased(release, "disk", `{"min_free_percent": 100}`, "--fail-after=1")
	c.await(`disk.*% .*free`, "node", "show", "n1")
}
