package e2e

import (
	"strings"
	"testing"
)

func TestPartitionListInCommands(t *testing.T) {
	t.Parallel()
	c, _ := gang(t, 1, 2, 1, "")
	eventually(t, hangTimeout, "the nodes are idle", func() bool { return c.rowel("sinfo", "-h", "-t", "idle", "-o", "%D") == "2\n" })
	nodes := strings.Fields(c.rowel("sinfo", "-h", "-N", "-o", "%N"))
	writeFile(t, c.dir, "spec.hcl", `priority { partition = 1000 }
partition "long" {
  default  = true
  nodes    = "`+nodes[0]+`"
  max_time = "2h"
  priority = 1
}
partition "short" {
  nodes    = "`+nodes[1]+`"
  max_time = "90m"
  priority = 2
}
partition "spare" {}
`+queueInfeasible, 0o644)
	c.rowel("apply", "--yes", "spec.hcl")
	c.wantLines("submit --parsable --cpus-per-task=64 -p long,short,spare --exclusive --wrap true", "1")
	c.wantLines("sprio -h -o %r,%P", "short,1000 long,500 spare,0")
	c.wantLines("sprio -h -p long -o %r", "long")
	c.wantLines("sprio -h -p short -o %Y", "1000")
	c.wantLines("squeue -h -o %Q", "1049576") // with the base priority
	c.rowel("scontrol", "delete", "PartitionName=spare")
	c.wantLines("squeue -h -o %P", "long,short")

	c.rowel("submit", "-p", "short", "--exclusive", "--wrap", "touch up; "+awaitFile("end"))
	c.waitForFile("up")
	if stdout, stderr, _ := cli(t, c, "", "sbatch", "--test-only", "-p", "short,long", "--wrap", "true"); !strings.Contains(stdout+stderr, nodes[0]+" in partition long") {
		t.Errorf("--test-only: %s%s", stdout, stderr)
	}
	c.rowel("submit", "--wait", "-p", "short,long", "--wrap", "true")
	c.wantLines("sacct -nPX -j 3 -o partition,timelimit", "long|02:00:00")
	writeFile(t, c.dir, "end", "", 0o644)
}
