package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestAgentStaysWithItsClusterUntilItIsReset(t *testing.T) {
	t.Parallel()
	own, foreign := newCluster(t, 1, ""), newCluster(t, 1, "")
	node := own.addAgent("n1", 1)
	id := own.startGated("first")
	for _, spoolHasID := range []bool{true, false} {
		if !spoolHasID { // as the previous release left it
			if err := os.Remove(filepath.Join(own.dir, "n1", "spool", "cluster")); err != nil {
				t.Fatal(err)
			}
		}
		own.restartAgent(node, foreign, own)
		node.awaitLogged("cluster ID mismatch")
		node.awaitLogged("node registered")
	}
	foreign.replicas[0].awaitLogged("cluster ID mismatch")
	own.finishGated("first", id)

	own.startGated("second")
	reset := func(want int, more ...string) {
		t.Helper()
		if _, stderr, code := cli(t, own, "", slices.Concat(node.args, []string{"--reset"}, more)...); code != want {
			t.Fatalf("reset %v: exit %d, want %d: %s", more, code, want, stderr)
		}
	}
	reset(core.ExitCannotOpen)
	node.stop()
	reset(core.ExitFailure)
	reset(core.ExitOK, "--kill-jobs")
	own.restartAgent(node, foreign)
	if stdout, _, _ := cli(t, foreign, "", "run", "-D", "/nonexistent", "--", "true"); stdout != "" {
		t.Errorf("a job that never ran printed %q", stdout)
	}
	if stdout, stderr, _ := cli(t, foreign, "", "run", "--", "echo", "mine"); stdout != "mine\n" {
		t.Errorf("a job with a reused ID printed %q, %q", stdout, stderr)
	}
}

func TestAgentFollowsAForeignRestore(t *testing.T) {
	t.Parallel()
	lost, successor := newCluster(t, 1, ""), newCluster(t, 1, "")
	node := lost.addAgent("n1", 1)
	id := lost.startGated("saved")
	snapshot := filepath.Join(lost.dir, "saved.snap")
	lost.rowel("snapshot", "save", snapshot)
	lost.restartAgent(node, successor)
	node.awaitLogged("cluster ID mismatch")
	successor.rowel("snapshot", "restore", "--foreign", snapshot)
	successor.dir = lost.dir
	successor.finishGated("saved", id)
	// That result may have come before the agent's welcome. A new job starts only after the agent has stored its cluster.
	successor.finish(successor.submit(successor.script("later", "true"))[0], hangTimeout)
	lost.restartAgent(node, lost)
	node.awaitLogged("cluster ID mismatch")
}

func TestRefusedAgentIsToldWhy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	var labels strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&labels, "l%d = \"x\"\n", i)
	}
	for _, test := range []struct{ name, labels, want string }{
		{"n1", "", "duplicate node name"},
		{"n2", labels.String(), "labels, the limit is"},
	} {
		dir := t.TempDir()
		config := fmt.Sprintf("name = %q\ndata_dir = %q\ninsecure = true\nagent {\ncontrollers = %s\nsocket = \"none\"\nlabels = {\n%s}\n}\n",
			test.name, dir, hclList(c.addresses()), test.labels)
		start(t, test.name, "agent", "-config", writeFile(t, dir, "config.hcl", config, 0o644)).awaitLogged(test.want)
		c.replicas[0].awaitLogged(test.want)
	}
}
