package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// TestFullDiskKeepsJobsOffItsNodeUntilThereIsRoom fills a disk of a node. The check takes the
// node out of service by itself, which a new controller does not forget, and back once there
// is room; but not while an operator keeps it drained.
func TestFullDiskKeepsJobsOffItsNodeUntilThereIsRoom(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	d := newDisk(t, 16)
	c.addAgent("n1", 4)
	running := c.submit(c.script("long", "sleep 300"))[0]
	eventually(t, hangTimeout, "the job runs", func() bool { return c.node("n1").Jobs == 1 })

	check := c.install(t, buildGuest(t, "../../plugins/check/disk")).String()
	config := writeFile(t, c.dir, "disk.json", `{"paths": ["`+d.path+`"], "min_free_percent": 50}`, 0o644)
	c.rowel("plugin", "activate", check, "--config", config, "--interval", "1s", "--fail-after", "2", "--recover-after", "2")
	eventually(t, hangTimeout, "the check says fit", func() bool { return strings.Contains(c.rowel("node", "show", "n1"), "Check=disk Verdict=fit") })

	filler := writeFile(t, d.path, "filler", strings.Repeat("x", 10<<20), 0o644)
	state := func(want core.NodeState) func() bool { return func() bool { return c.node("n1").State() == want } }
	eventually(t, hangTimeout, "the node is drained", state(core.NodeDraining))
	if why := c.node("n1").Why(); !strings.HasPrefix(why, "check disk: "+d.path+" has ") {
		t.Errorf("the reason is %q", why)
	}
	waiting := c.submit(c.script("short", "true"))[0]

	c.replicas[0].kill()
	c.replicas[0].start()
	eventually(t, hangTimeout, "the controller is ready again", c.replicas[0].ready)
	c.rowel("node", "drain", "n1", "--reason", "new fan")
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "the check holds nothing against the node", func() bool { return len(c.node("n1").Objections) == 0 })
	if node := c.node("n1"); node.State() != core.NodeDraining || node.Why() != "new fan" {
		t.Errorf("the operator's node is %s: %s", node.State(), node.Why())
	}
	if jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: waiting}, false); err != nil || jobs[0].State != core.JobPending {
		t.Errorf("the job that waits is %+v, %v", jobs, err)
	}
	c.rowel("node", "resume", "n1")
	if job := c.finish(waiting, hangTimeout); job.State != core.JobCompleted {
		t.Errorf("the job that waited ended %s", job.State)
	}
	c.cancel(running)
}

// The check has no fault in its activation test. On the node, its command is not defined.
func TestCheckThatIsNotRunningIsReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	check := c.install(t, buildGuest(t, "../../plugins/check/command")).String()
	c.rowel("plugin", "activate", check, "--grant", "command:nhc", "--interval", "1s")
	eventually(t, hangTimeout, "the node has a fault", func() bool { return strings.Contains(c.rowel("node", "show", "n1"), "Fault=") })
	for command, want := range map[string]string{
		"status":               "health check " + check + " is not running (nodes: 1): node n1: undefined command nhc",
		"plugin list":          " failed ",
		"plugin show " + check: "node n1: undefined command nhc",
	} {
		if stdout, stderr, _ := cli(t, c, "", strings.Fields(command)...); !strings.Contains(stdout+stderr, want) {
			t.Errorf("rowel %s: want %q in:\n%s%s", command, want, stdout, stderr)
		}
	}
	if nodes := c.replicas[0].metric(t, "rowel_check_fault_nodes"); nodes != 1 {
		t.Errorf("the metric counts %v nodes", nodes)
	}
	c.rowel("plugin", "deactivate", "command")
	if stdout, stderr, _ := cli(t, c, "", "status"); strings.Contains(stdout+stderr, "health check") {
		t.Errorf("the warning outlasts the check:\n%s%s", stdout, stderr)
	}
}
