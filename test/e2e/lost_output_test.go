package e2e

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOutputIsReadableWhileItsNodeIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	first, other := c.addAgent("n1", 1), c.addAgent("n2", 1)
	const line = "epoch 7: loss 0.25\n"
	id := c.sbatch("printf '"+line+"'; exec sleep 600", "-wn1", "--no-requeue")
	c.awaitFile(id.String()+".out", line, 1)
	loseNode(t, first)
	c.rowel("scontrol", "update", "NodeName=n1", "State=DOWN", "Reason=power supply")
	c.wantAttempts(id, "NODE_FAIL|n1|n1")

	var served strings.Builder // unlike rowel logs, the API's client reads no file itself
	collect := func(_ wire.OutputStream, data []byte) error {
		served.Write(data)
		return nil
	}
	err := c.client.Logs(t.Context(), core.JobRef{ID: id}, wire.OutputStream_OUTPUT_STREAM_STDOUT, false, collect)
	if err != nil || !strings.HasPrefix(served.String(), line) {
		t.Errorf("through another node, the output is %q (%v)", served.String(), err)
	}
	wantInOrder(t, "explain", c.rowel("explain", id.String()), "The fault was that of node n1", line)

	loseNode(t, other)
	c.rowel("scontrol", "update", "NodeName=n2", "State=DOWN", "Reason=power supply")
	wantInOrder(t, "without any node, rowel logs", c.rowel("logs", id.String()), line)
}
