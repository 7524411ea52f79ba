package e2e

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestDeletedAccountsStayInTheirParentsReport(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	run := func(words string) string { return c.rowel(strings.Fields(words)...) }
	me := strings.TrimSpace(run("run -- id -un"))
	run("sacctmgr -i add account science")
	run("sacctmgr -i add account bio Parent=science")
	run("sacctmgr -i add account lab Parent=bio")
	run("sacctmgr -i add user " + me + " Account=science,lab")
	run("srun -A lab sleep 1.1")
	c.awaitOutput("COMPLETED", "sacct", "-Xn", "-A", "lab", "--format=State")
	const report = "sreport -nP -t seconds cluster AccountUtilizationByUser accounts=science start=now-1hour end=now+1hour format=account,login,used"
	before := run(report)
	run("sacctmgr -i delete user " + me + " Account=lab")
	run("sacctmgr -i delete account lab")
	run("sacctmgr -i delete account bio")
	if after := run(report); after != before || !strings.Contains(after, "lab|"+me) {
		t.Errorf("the report was\n%s\nand is\n%s", before, after)
	}
}
