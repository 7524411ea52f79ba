package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// The program makes the calls of NHC's helpers and always exits 0. It has no way to reach a controller.
func TestHealthCheckProgramDrainsNodesInScope(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	marker := writeFile(t, c.dir, "broken", "", 0o644)
	program := writeFile(t, c.dir, "health", `#!/bin/sh
if [ -e "$1" ] && [ "$(sinfo -o '%t %E' -hn "$(uname -n)")" = "idle none" ]; then
	scontrol show node "$SLURMD_NODENAME" | grep -q State=IDLE &&
		scontrol update State=DRAIN NodeName="$(uname -n)" Reason="NHC: no scratch"
fi
exit 0
`, 0o755)
	block := "}\ncommand \"site\" {\nargv = " + hclList([]string{program, marker})
	c.addAgent("n1", 1, `labels = { rack = "a" }`, block)
	c.addAgent("n2", 1, block)
	check := c.install(t, buildGuest(t, "../../plugins/check/command")).String()
	if _, stderr, code := cli(t, c, "", "plugin", "activate", check); code == 0 || !strings.Contains(stderr, "missing grant") {
		t.Errorf("without a command: exit %d, %s", code, stderr)
	}
	c.rowel("plugin", "activate", check, "--grant", "command:site", "--grant", "command:typo",
		"--partition", core.DefaultPartition, "--label", "rack=a", "--interval", "1s", "--fail-after", "1", "--recover-after", "1")
	eventually(t, hangTimeout, "n1 is drained", func() bool { return c.node("n1").Why() == "check command: NHC: no scratch" })
	if shown := c.rowel("node", "show", "n1"); !strings.Contains(shown, "undefined command typo") {
		t.Errorf("the undefined command is not reported:\n%s", shown)
	}
	if shown := c.rowel("node", "show", "n2"); strings.Contains(shown, "Check=") || !strings.Contains(shown, "State=IDLE") {
		t.Errorf("n2 is outside the scope:\n%s", shown)
	}
	if err := os.Remove(marker); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "n1 is back", func() bool { return c.node("n1").State() == core.NodeIdle })
}
