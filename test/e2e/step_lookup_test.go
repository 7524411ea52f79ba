package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// The nested steps start on nodes that were told only of their neighbors.
const lookupScript = `#!/bin/bash
PATH=$PWD/bin:$PATH
count() { "$@" printenv SLURMD_NODENAME | sort -u | wc -l; }
count srun --het-group=0,1
count srun --het-group=1 -N1 -n1 -wn33 srun --overlap --het-group=0 -N3 -n3 -w 'n[1-3]'
count srun --het-group=0 -N1 -n1 -wn3 srun --overlap --het-group=1 -N2 -n2 -wn4,n30
echo "attempt ${SLURM_RESTART_COUNT:-0}"
until [ -e go ]; do sleep 0.2; done
count srun --het-group=1 -N2 -n2 -wn5,n31
count srun --het-group=0 -N1 -n1 -wn3 srun --overlap --het-group=1 -N2 -n2 -wn6,n29
echo done
`

// TestLookupsInAWideHeterogeneousJob runs steps before and after a requeue, and then without a controller.
func TestLookupsInAWideHeterogeneousJob(t *testing.T) {
	testenv.Slow(t)
	c := newCluster(t, 1, "")
	for i := range 33 {
		c.addAgent(fmt.Sprint("n", i+1), 1, "")
	}
	c.rowel("slurm-links", filepath.Join(c.dir, "bin"))
	script := writeFile(t, c.dir, "script", lookupScript, 0o644)
	id := strings.TrimSpace(c.rowel("submit", "--parsable", "--requeue", "--open-mode=append", "-o", "out", "-e", "errors",
		"-N3", "-wn[1-3]", ":", "-N30", script))
	c.awaitFile("out", "attempt 0", 1)
	c.rowel("scontrol", "requeue", id)
	c.awaitFile("out", "attempt 1", 1)
	c.replicas[0].kill()
	c.agents[2].kill()
	c.agents[2].start()
	writeFile(t, c.dir, "go", "", 0o644)
	c.awaitFile("out", "done", 1)
	c.replicas[0].start()

	out, _ := os.ReadFile(filepath.Join(c.dir, "out"))
	const want = "33 3 2 attempt 0 33 3 2 attempt 1 2 2 done"
	if got := strings.Join(strings.Fields(string(out)), " "); got != want {
		errors, _ := os.ReadFile(filepath.Join(c.dir, "errors"))
		t.Errorf("got  %s\nwant %s\n%s", got, want, errors)
	}
}
