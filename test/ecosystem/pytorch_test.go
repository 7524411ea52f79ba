//go:build ecosystem

package ecosystem

import (
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testguest"
)

// trainingConfig has a health check that fails on a node with the file /tmp/fault.
const trainingConfig = `health { down_after = "20s" }
command "gpus" {
  argv = ["/bin/sh", "-c", "! cat /tmp/fault 2>/dev/null"]
}`

// TestPyTorch trains on four nodes with a spare. Each scenario is a function of testdata/pytorch/scenarios.sh. They share
// a cluster, and only the last one leaves it without a node.
func TestPyTorch(t *testing.T) {
	t.Parallel()
	variables := append(pythonSettings(t),
		"PYTHON="+pythonWith(t, "pytorch", "ROWEL_TEST_PYTHON_TORCH"), "OWN_HOSTNAMES=1", "MORE_CONFIG="+trainingConfig)
	c := startCluster(t, defaultSpec, []string{"n0", "n1", "n2", "n3", "n4"}, variables...)
	for _, plugin := range []string{"plugins/check/command", "plugins/automation/heal"} {
		mustRun(t, "install", testguest.File(t, plugin), filepath.Join(c.dir, filepath.Base(plugin)+".wasm"))
	}
	const functions = `. "$TESTDATA/pytorch/scenarios.sh"` + "\n"
	c.want(t, functions+"activate_plugins", "")

	const resumed = "start at step 0\nstart at step 10\nthe weights equal those of an uninterrupted run\n"
	for _, scenario := range []struct{ name, want string }{
		{
			name: "code_has_a_bug",
			want: "FAILED|n[0-3]|\nstart at step 0\n" +
				"First failure: task 2 of step 0 on n2 exited with code 1\nmat1 and mat2 shapes cannot be multiplied\n5 idle\n",
		},
		{
			name: "rank_hangs",
			want: "Node n2 differs from the others\nIts last output was\nstep 12\nn0 n1 n2 n3\n" +
				"REQUEUED|n[0-3]|\nCOMPLETED|n[0-3]|\n" + resumed,
		},
		{
			name: "rank_dies_on_a_faulty_node",
			want: "NODE_FAIL|n[0-3]|n2\nCOMPLETED|n[0-1,3-4]|\n" + resumed +
				"Xid 79\ntask 2 of step 0 on n2 was killed by signal 6\nn2 command: GPU time lost\n",
		},
		{
			name: "node_dies",
			want: "NODE_FAIL|n[0-3]|n2\nCOMPLETED|n[0-1,3-4]|\n" + resumed + "n2 down: GPU time lost\n",
		},
	} {
		t.Run(scenario.name, func(t *testing.T) { c.want(t, functions+scenario.name, scenario.want) })
	}
}
