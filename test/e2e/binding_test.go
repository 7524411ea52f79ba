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

func (p *process) awaitLogged(text string) {
	p.t.Helper()
	eventually(p.t, hangTimeout, "the log says "+text, func() bool { return strings.Contains(p.log.String(), text) })
}

// startGated starts a job that appends a line to the file NAME, and exits 7 once NAME.go exists.
func (c *cluster) startGated(name string) core.JobID {
	c.t.Helper()
	job := c.script(name, fmt.Sprintf("echo private; echo ran >> %s; while [ -e %[1]s -a ! -e %[1]s.go ]; do sleep 0.05; done; exit 7", name))
	job.Spec.Output = ""
	id := c.submit(job)[0]
	eventually(c.t, hangTimeout, name+" runs", func() bool {
		_, err := os.Stat(filepath.Join(c.dir, name))
		return err == nil
	})
	return id
}

// finishGated lets a job of startGated end, and checks that it ran once and undisturbed.
func (c *cluster) finishGated(name string, id core.JobID) *core.Job {
	c.t.Helper()
	writeFile(c.t, c.dir, name+".go", "", 0o644)
	job := c.finish(id, hangTimeout)
	if runs, _ := os.ReadFile(filepath.Join(c.dir, name)); job.ExitCode != 7 || string(runs) != "ran\n" {
		c.t.Errorf("job ended %s with %d (%s) and wrote %q, want one run and exit code 7", job.State, job.ExitCode, job.Message, runs)
	}
	return job
}

// restartAgent starts the agent of n1 again with the addresses of other clusters.
func (c *cluster) restartAgent(node *process, clusters ...*cluster) {
	node.kill()
	var addresses []string
	for _, other := range clusters {
		addresses = append(addresses, other.addresses()...)
	}
	writeFile(c.t, c.dir, "n1.hcl", fmt.Sprintf("name = \"n1\"\ndata_dir = %q\ninsecure = true\nagent {\ncontrollers = %s\nsocket = \"none\"\n}\n",
		filepath.Join(c.dir, "n1"), hclList(addresses)), 0o644)
	node.log.reset()
	node.start()
}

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
