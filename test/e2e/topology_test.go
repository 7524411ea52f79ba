package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

const topologySlurmConf = `ClusterName=site
SlurmctldHost=localhost
SelectTypeParameters=CR_CPU
TopologyPlugin=topology/tree
TopologyParam=SwitchAsNodeRank
NodeName=n[1-4] CPUs=2
PartitionName=main Nodes=ALL Default=YES
`

// avoidingRule keeps jobs named "near" on the leaf switch s1.
const avoidingRule = `rowel.rule {
  inputs = { "feed:topology.nodes" },
  exclude = function(job, node)
    local path = rowel.json.decode((rowel.feed("topology.nodes")))[node.name] or {}
    if job.name == "near" and path[#path] ~= "s1" then return "not on s1" end
  end,
}`

// wantRanks runs a task on each of some nodes, and compares their addresses in the order of their ranks.
func (c *cluster) wantRanks(want string, options ...string) {
	c.t.Helper()
	script := rowel + ` srun sh -c 'echo $SLURM_TOPOLOGY_ADDR >$SLURM_JOB_ID.$SLURM_PROCID' && cat $SLURM_JOB_ID.? >$SLURM_JOB_ID.all`
	id := c.sbatch(script+`; echo "$SLURM_JOB_NODELIST" $SLURM_TOPOLOGY_ADDR_PATTERN $SLURM_JOB_SEGMENT_SIZE >>$SLURM_JOB_ID.all`, options...)
	c.finish(id, hangTimeout)
	text, _ := os.ReadFile(filepath.Join(c.dir, id.String()+".all"))
	if got := strings.Join(strings.Fields(string(text)), " "); got != want {
		c.t.Errorf("sbatch %s:\n got %s\nwant %s", strings.Join(options, " "), got, want)
	}
}

// TestImportedTopologyChangesWhileAJobRuns expects the output of Slurm 24.11, and of 26.05 for what is newer.
func TestImportedTopologyChangesWhileAJobRuns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	writeFile(t, c.dir, "topology.conf", "SwitchName=s1 Nodes=n[1,3]\nSwitchName=s2 Nodes=n[2,4]\nSwitchName=top Switches=s[1-2]\n", 0o644)
	c.rowel("import", "slurm", writeFile(t, c.dir, "slurm.conf", topologySlurmConf, 0o644))
	c.rowel("apply", "--yes", filepath.Join(c.dir, "rowel-import", "spec.hcl"))
	for n := 1; n <= 4; n++ {
		c.addAgent(fmt.Sprint("n", n), 2)
	}
	running := c.sbatch(awaitFile("end"), "-wn1")
	c.wantLines("scontrol show topo n3", "SwitchName=s1 Level=0 LinkSpeed=1 Nodes=n[1,3] SwitchName=top Level=1 LinkSpeed=1 Nodes=n[1-4] Switches=s[1-2]")
	c.wantRanks("top.s1.n1 top.s1.n3 top.s2.n2 top.s2.n4 n[1,3,2,4] switch.switch.node", "-N4")

	c.rowel("scontrol", "update", "NodeName=n[2-3]", "Topology=default:top:s3")
	c.wantLines("scontrol show topology default switch=s3", "SwitchName=s3 Level=0 LinkSpeed=1 Nodes=n[2-3]")
	c.wantRanks("top.s3.n2 top.s3.n3 n[2-3] switch.switch.node", "-N2")
	c.wantDenied("scontrol update NodeName=n2 Topology=default:top", "name a leaf switch")
	c.rowel("scontrol", "update", "NodeName=n[2-3]", "Topology=(null)")

	c.rowel("plugin", "activate", writeFile(t, c.dir, "near.lua", avoidingRule, 0o644))
	c.rowel("scontrol", "update", "NodeName=n4", "Topology=default:s1")
	c.wantRanks("top.s1.n1 top.s1.n3 top.s1.n4 n[1,3-4] switch.switch.node", "-N3", "-Jnear")
	c.rowel("scontrol", "update", "NodeName=n4", "Topology=(null)")

	c.wantDenied("plugin data put topology "+writeFile(t, c.dir, "bad.conf", "SwitchName=a Nodes=n[1", 0o644), "line 1: invalid host list")
	c.rowel("plugin", "data", "put", "topology", writeFile(t, c.dir, "blocks.conf", "BlockName=b1 Nodes=n[1,4]\nBlockName=b2 Nodes=n[2-3]\nBlockSizes=2\n", 0o644))
	c.wantLines("scontrol show topology", "BlockName=b1 BlockIndex=0 Nodes=n[1,4] BlockSize=2 BlockName=b2 BlockIndex=1 Nodes=n[2-3] BlockSize=2")
	c.wantRanks("b1.n1 b1.n4 b2.n2 b2.n3 n[1,4,2-3] block.node 2", "-N4", "--segment=2")
	c.wantRanks("b2.n2 n2 block.node", "--exclusive=topo")
	c.wantDenied("sbatch -N4 --segment=4 --wrap=true", "Requested topology configuration is not available")
	c.wantDenied("sbatch -wn[1-2] --wrap=true", "Requested node configuration is not available")

	writeFile(t, c.dir, "end", "", 0o644)
	if job := c.finish(running, hangTimeout); job.State != core.JobCompleted || job.Attempt != 1 {
		t.Errorf("the running job ended as %s in attempt %d", job.State, job.Attempt)
	}
}

func TestNodeRecordsOnlyItsOwnNotes(t *testing.T) {
	t.Parallel()
	c := newDrainingSite(t)
	c.applySpec("topology \"default\" {\nswitch \"root\" {}\n}")
	n1 := c.onNode("n1")
	n1.rowel("scontrol", "update", "nodename=n1", "nodeaddr=10.0.0.1", "topology=default:root:leaf", "comment=fan 2", "InstanceId=i-1", "Extra=x")
	wantInOrder(t, "scontrol", c.rowel("scontrol", "show", "node", "n1"),
		"NodeAddr=10.0.0.1", "\n   Comment=fan 2\n   Extra=x\n   InstanceId=i-1\n   Topology=default:root:leaf\n")
	wantInOrder(t, "scontrol", c.rowel("scontrol", "--json", "show", "node", "n1"), `"instance_id": "i-1"`)
	n1.wantLines("scontrol show topology leaf", "SwitchName=leaf Level=0 LinkSpeed=1 Nodes=n1")
	c.wantLines("sinfo -hN -O NodeList,Comment", "n1 fan 2 n2 (null)")
	for _, key := range []string{"Comment=x", "NodeAddr=10.0.0.2"} {
		n1.wantDenied("scontrol update NodeName=n2 "+key, "can update only that node")
	}
	n1.wantDenied("scontrol update NodeName=n1 State=POWER_UP", "cannot power nodes up or down")

	c.rowel("scontrol", "update", "NodeName=n2", "Reason=(null)")
	c.rowel("scontrol", "update", "NodeName=n2", "State=FUTURE")
	c.wantLines("sinfo -hN -o %N:%t", "n1:idle")
	c.wantLines("sinfo -hNF -o %N:%t", "n1:idle n2:futr")
	c.rowel("scontrol", "update", "NodeName=n2", "State=DRAIN", "Reason=test", "ResumeAfter=1")
	eventually(t, hangTimeout, "n2 is resumed", func() bool { return c.rowel("sinfo", "-h", "-o%t") == "idle\n" })
}
