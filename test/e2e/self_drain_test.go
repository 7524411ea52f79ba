package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// drainingEpilog drains its node if a job has left the file NODE.fault.
const drainingEpilog = `#!/bin/sh
if [ -e "$(dirname "$0")/$SLURMD_NODENAME.fault" ]; then
	scontrol update NodeName="$SLURMD_NODENAME" State=DRAIN Reason="Xid 79"
fi
`

// newDrainingSite starts a cluster with TLS, whose nodes n1 and n2 have a socket and drainingEpilog.
func newDrainingSite(t *testing.T) *cluster {
	t.Helper()
	testenv.Root(t, "be root on a compute node")
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(1, "", "")
	c.variables = []string{"ROWEL_ADDR=unix:" + filepath.Join(c.replicas[0].data, "rowel.sock")}
	epilog := writeFile(t, c.dir, "epilog", drainingEpilog, 0o755)
	for _, name := range []string{"n1", "n2"} {
		c.addAgent(name, 1, fmt.Sprintf("socket = %q\n}\nhooks {\nepilog = %q", filepath.Join(c.dir, name+".sock"), epilog))
	}
	return c
}

func TestNodeDrainsAndResumesOnlyItself(t *testing.T) {
	t.Parallel()
	c := newDrainingSite(t)
	n1 := c.onNode("n1")
	const nodes = "sinfo -hN -o %N:%t:%E"
	c.wantAttempts(c.sbatch("touch n1.fault", "-wn1"), "COMPLETED|n1|")
	c.wantLines(nodes, "n1:drain:Xid 79 n2:idle:none")
	n1.rowel("scontrol", "update", "NodeName=n1", "State=RESUME")
	c.wantLines(nodes, "n1:idle:none n2:idle:none")
	wantInOrder(t, "the audit log", c.rowel("audit"), "root@n1", "Resume", "root@n1", "Drain") // newest first

	for _, command := range []string{
		"node drain n2 --reason x", "node drain n[1-2] --reason x", "scontrol update NodeName=n2 State=DRAIN Reason=x",
	} {
		n1.wantDenied(command, "can drain and resume only that node")
	}
	c.wantLines(nodes, "n1:idle:none n2:idle:none")

	c.rowel("node", "drain", "n[1-2]", "--reason", "cabling")
	n1.wantDenied("node resume n2", "can drain and resume only that node")
	n1.rowel("node", "drain", "n1", "--reason", "mine")
	n1.wantDenied("node resume n1", "rights.nodes_end_drains")
	c.wantLines(nodes, "n1:drain:cabling n2:drain:cabling")

	c.applySpec("rights { nodes_end_drains = true }")
	n1.rowel("node", "resume", "n1")
	n1.wantDenied("node resume n2", "can drain and resume only that node")
	c.wantLines(nodes, "n1:idle:none n2:drain:cabling")
}

func TestNodeThatDrainsItselfInTheEpilogIsBlamed(t *testing.T) {
	t.Parallel()
	c := newDrainingSite(t)
	c.activateHeal("", verdictGrants)
	id := c.sbatch(`[ "$SLURMD_NODENAME" != n1 ] || { touch n1.fault; exit 1; }`)
	c.wantAttempts(id, "NODE_FAIL|n1|n1", "COMPLETED|n2|")
	wantInOrder(t, "explain", c.rowel("explain", id.String()), "node n1 has failed: it has drained itself: Xid 79")
}
