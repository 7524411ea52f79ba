//go:build compat

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestRollingUpgradeKeepsSteps runs the released srun and the new one, inside and outside jobs, while first the
// controller and then each agent is upgraded. One job runs through all of it.
func TestRollingUpgradeKeepsSteps(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	inEachReleasedMode(t, testStepsDuringUpgrade)
}

func testStepsDuringUpgrade(t *testing.T, mode releasedMode) {
	released := testenv.LastRelease().Binary(t)
	c := &cluster{t: t, dir: t.TempDir(), binary: released}
	c.form(1, "", mode.config)
	daemons := []*process{c.replicas[0].process, c.addAgent("n1", 4), c.addAgent("n2", 4)}

	const task = `echo $SLURM_PROCID $SLURMD_NODENAME`
	both := fmt.Sprintf("%s run -N2 sh -c '%s' && %s run -N2 sh -c '%[2]s'", released, task, rowel)
	long := c.script("long", both+" && until test -e go; do sleep 0.1; done && "+both)
	long.Spec.Nodes, long.Spec.Tasks, long.Spec.Output = 2, 2, "long"
	longID := c.submit(long)[0]
	eventually(t, hangTimeout, "the long job has run its first steps", func() bool {
		text, _ := os.ReadFile(filepath.Join(c.dir, "long"))
		return strings.Count(string(text), "\n") >= 4
	})

	want := []string{"0 n1", "0 n1", "1 n2", "1 n2"}
	for upgraded := 0; ; upgraded++ {
		job := c.script("inside", both)
		job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 2, 2, "out"
		if _, lines := c.outputOf(job); !slices.Equal(lines, want) {
			t.Errorf("%d daemons upgraded, inside a job: %q", upgraded, lines)
		}
		outside := exec.CommandContext(t.Context(), "sh", "-c", both)
		outside.Env = append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
		if out, err := outside.CombinedOutput(); !slices.Equal(sortedLines(string(out)), want) {
			t.Errorf("%d daemons upgraded, outside a job: %q (%v)", upgraded, out, err)
		}
		if upgraded == len(daemons) {
			break
		}
		daemon := daemons[upgraded]
		daemon.stop()
		daemon.startUpgraded()
		eventually(t, hangTimeout, "the controller is ready", c.replicas[0].ready)
	}

	writeFile(t, c.dir, "go", "", 0o644)
	ended := c.finish(longID, hangTimeout)
	text, _ := os.ReadFile(filepath.Join(c.dir, "long"))
	if ended.ExitCode != 0 || strings.Count(string(text), "0 n1\n") != 4 || strings.Count(string(text), "1 n2\n") != 4 {
		t.Errorf("the long job ended %s: %s", ended.State, text)
	}
}
