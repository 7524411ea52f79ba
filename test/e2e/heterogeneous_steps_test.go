package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const heterogeneousScript = stepPrelude + `PATH=$PWD/bin:$PATH
show SLURMD_NODENAME; show SLURM_NODELIST --het-group=1; show SLURM_JOB_ID --het-group=1 | uniq
for v in SLURM_NTASKS SLURM_NODEID SLURM_CPUS_ON_NODE SLURM_JOB_GPUS; do show $v --het-group=0,1; done
srun true : sh -c 'exit 3'; echo $?
srun --het-group=1 -N1 -n1 -wn3 srun --overlap printenv SLURMD_NODENAME
sbcast -v -f task copy 2>&1 | wc -l
srun --het-group=0,1 bash task || echo ended
srun --het-group=1 true 2>&1 | grep -o '+1 is no longer running\|+1 is ending' | cut -c1-5
srun --het-group=2 sh -c 'echo $$ >pid; exec sleep 600' & until [ -s pid ]; do sleep 0.05; done
`

const signalledTask = `for s in USR1 USR2 HUP; do trap "echo $s $SLURM_PROCID >>got" $s; done
echo >>up; while :; do sleep 0.05 & wait; done`

// TestStepsAcrossComponents uses a direct link to n2 and the relay to n3. One step runs through a restart of all daemons.
func TestStepsAcrossComponents(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	for _, node := range [][2]string{{"n1", `gres = "gpu:1"`}, {"n2"}, {"n3", "direct_links = false"}, {"n4"}} {
		c.addAgent(node[0], 2, node[1])
	}
	c.rowel("slurm-links", filepath.Join(c.dir, "bin"))
	writeFile(t, c.dir, "task", signalledTask, 0o644)
	script := writeFile(t, c.dir, "script", heterogeneousScript, 0o644)
	id := strings.TrimSpace(c.rowel("submit", "--parsable", "-o", "out", "-e", "errors", "-wn1", "-c2", "-G1",
		":", "-N2", "-wn2,n3", ":", "-wn4", script))
	c.awaitFile("up", "\n", 3)
	const step = ".11"

	c.rowel("scancel", "-sUSR1", id)
	c.awaitFile("got", "USR1", 3)
	c.replicas[0].kill()
	for _, agent := range c.agents {
		agent.kill()
		agent.start()
	}
	c.replicas[0].start()
	eventually(t, hangTimeout, "the step is listed", func() bool {
		listed, _, _ := cli(t, c, "", "squeue", "-hs", "-j", id+"+1", "-o%i")
		return strings.Contains(listed, step)
	})
	eventually(t, hangTimeout, "the component is signalled", func() bool {
		_, _, code := cli(t, c, "", "scancel", "-sUSR2", id+"+1")
		return code == 0
	})
	c.awaitFile("got", "USR2", 2)
	c.rowel("scancel", "-sHUP", id+step)
	c.awaitFile("got", "HUP", 3)
	c.rowel("scancel", id+"+1")
	c.awaitFile("pid", "\n", 1)
	c.rowel("wait", id+"+0")

	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(c.dir, name))
		return string(text)
	}
	want := "n1 n[2-3] n[2-3] " + id + " 3 3 3 0 1 2 2 1 1 0 unset unset 3 n1 4 ended +1 is"
	if got := strings.Join(strings.Fields(read("out")), " "); got != want {
		t.Errorf("got  %s\nwant %s\n%s", got, want, read("errors"))
	}
	signals := strings.Split("HUP 0,HUP 1,HUP 2,USR1 0,USR1 1,USR1 2,USR2 1,USR2 2", ",")
	if got := sortedLines(read("got")); !slices.Equal(got, signals) {
		t.Errorf("the tasks got %q, want %q", got, signals)
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(read("pid")))
	eventually(t, hangTimeout, "the last task has ended with the leader", func() bool { return !alive(pid) })
	eventually(t, hangTimeout, "each component has its own record of a step", func() bool {
		records := c.rowel("sacct", "-nP", "-j", id, "-o", "JobID,JobName,ExitCode,NTasks")
		return strings.Contains(records, id+"+0.7|true|0:0|1\n") && strings.Contains(records, id+"+1.7|sh|3:0|2\n")
	})
}
