//go:build compat

package e2e

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// largeExchangeTask publishes 600 kB, and compares every value of the next rank.
const largeExchangeTask = `#!/bin/bash
pmi() { echo "cmd=$*" >&$PMI_FD; read -r reply <&$PMI_FD; }
value() { printf -v value %0500d%0500d "$@"; }
pmi init pmi_version=1 pmi_subversion=1
for i in {1..600}; do
	value $SLURM_PROCID $i
	pmi put kvsname=k key=$SLURM_PROCID.$i value=$value
done
pmi barrier_in
next=$(((SLURM_PROCID + 1) % SLURM_NTASKS))
for i in {1..600}; do
	value $next $i
	pmi get kvsname=k key=$next.$i
	test "${reply##*=}" = $value || exit 1
done
pmi finalize
echo equal
`

// TestLargeExchangeWithOlderAgents has agents of this version and of the last release, each with and without direct links.
func TestLargeExchangeWithOlderAgents(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	c.addAgent("n2", 1, "direct_links = false")
	c.binary = testenv.LastRelease().Binary(t)
	c.addAgent("n3", 1)
	c.addAgent("n4", 1, "direct_links = false")
	writeFile(t, c.dir, "task", largeExchangeTask, 0o755)

	// The step's root is each version's srun, on a node of that version.
	const step = " run --overlap -N4 -n4 -w 'n[1-4]' --mpi=pmi2 ./task\n"
	job := c.script("exchange", rowel+" run -N1 -n1 -wn1 "+rowel+step+rowel+" run -N1 -n1 -wn3 "+c.binary+step)
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 4, 4, "out"
	if ended, lines := c.outputOf(job); !slices.Equal(lines, slices.Repeat([]string{"equal"}, 8)) {
		t.Errorf("ended %s with output %q, want equal values on four nodes in two steps", ended.State, lines)
	}
	if n := c.relayed("bytes"); n < 2*2*2.4e6 {
		t.Errorf("the leader relayed %v bytes, want at least two results for each of two nodes", n)
	}
}
