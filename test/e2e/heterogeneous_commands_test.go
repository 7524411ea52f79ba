package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/api/client"
)

func TestHeterogeneousJobInCommandsAndConsole(t *testing.T) {
	t.Parallel()
	c, _ := gang(t, 1, 3, 1, "")
	refused := func(command, text string) {
		t.Helper()
		if _, stderr, code := cli(t, c, "", strings.Fields(command)...); code == 0 || !strings.Contains(stderr, text) {
			t.Errorf("%s exits %d, want %q: %s", command, code, text, stderr)
		}
	}
	eventually(t, hangTimeout, "the nodes are idle", func() bool { return c.rowel("sinfo", "-h", "-t", "idle", "-o", "%D") == "3\n" })
	writeFile(t, c.dir, "het.sh", `#!/bin/sh
#SBATCH -J first -t 5 -o out --hold
#SBATCH hetjob
#SBATCH -J second -N1 -c2
echo $SLURM_HET_SIZE $SLURM_JOB_ID_HET_GROUP_1 $SLURM_CPUS_PER_TASK_PACK_GROUP_1 $1
touch up; `+awaitFile("end")+"; exit 3\n", 0o644)
	c.wantLines("submit --parsable -n1 : -N2 -t 7 het.sh :", "1")
	c.wantLines("squeue -h -j 1 -o %i,%A,%j,%D,%l", "1+0,1,first,1,5:00 1+1,2,second,2,7:00")
	c.wantLines("squeue -h -j 1+1 -O hetjobid,hetjoboffset,hetjobidset,batchflag", "1 1 1-2 1")
	refused("scancel 1+1", "name the whole job")
	refused("submit -d afterok:1+1 --wrap true", "by its own job ID")
	c.rowel("scontrol", "update", "JobId=1", "TimeLimit=+10")
	c.rowel("scontrol", "update", "JobName=first", "Comment=leader")
	c.wantLines("squeue -h -j 1+0,2,1+1 -o %l,%k", "15:00,leader 17:00,(null)")
	if out := c.rowel("scontrol", "-o", "show", "job", "1+1"); !strings.HasPrefix(out, "JobId=2 HetJobId=1 HetJobOffset=1 JobName=second HetJobIdSet=1-2 ") {
		t.Errorf("scontrol show job: %s", out)
	}

	w := c.startWeb("", "")
	_, secret := w.token(client.TokenRequest{})
	owner := "Authorization: Bearer " + secret
	w.want(200, `href="/jobs/1&#43;1"`, "GET /jobs", owner)
	w.want(200, "Cancel all of heterogeneous job 1?", "GET /jobs/1", owner)
	w.want(200, `href="/jobs/1&#43;0"`, "GET /jobs/1+1", owner)
	w.want(200, "!Cancel job", "GET /jobs/1+1", owner)
	if to := w.want(303, "", "POST /jobs/1+1/release", owner).Header.Get("Location"); !strings.HasPrefix(to, "/jobs/1+1?") {
		t.Errorf("the action leads to %s", to)
	}
	c.rowel("scontrol", "update", "PartitionName=main", "State=DOWN") // sprio omits held jobs
	c.rowel("release", "1+0")
	c.wantLines("sprio -h -j 1+1 -o %i", "1+1")
	c.rowel("scontrol", "update", "PartitionName=main", "State=UP")
	c.waitForFile("up")
	c.wantLines("logs 1+1", "2 2 2 :")
	w.want(200, "2 2 2 :", "GET /jobs/1/output", owner)
	refused("scontrol requeue 1+1", "individual component")
	if _, stderr, code := cli(t, c, "", "scontrol", "notify", "1", "hello"); code != 0 || stderr != "" {
		t.Errorf("scontrol notify exits %d: %s", code, stderr)
	}
	c.rowel("scancel", "1+1")
	refused("wait 1+1", "job 1+1 ended as CANCELLED")
	writeFile(t, c.dir, "end", "", 0o644)
	if _, stderr, code := cli(t, c, "", "wait", "1"); code != 3 || stderr != "" {
		t.Errorf("wait exits %d, want the script's 3: %s", code, stderr)
	}
	c.wantLines("sacct -nPX -j 1 -o jobid,jobidraw", "1+0|1 1+1|2")
	c.wantLines("sacct -nPX -j 1 --whole-hetjob=no -o jobid,exitcode", "1+0|3:0")
	c.wantLines("sacct -nPX --name second --whole-hetjob -o jobid", "1+0 1+1")
	c.wantLines("history -j 1+0 -P --noheader -o jobid", "1+0")
	if out := c.rowel("seff", "1+1"); !strings.HasPrefix(out, "Job ID: 2\n") {
		t.Errorf("seff: %s", out)
	}

	variables := strings.Fields(c.rowel("alloc", "-N2", ":", "-n2", "--mem=10", "env"))
	for want := range strings.FieldsSeq(`SLURM_JOB_ID=3 SLURM_HET_SIZE=2 SLURM_JOB_NUM_NODES_HET_GROUP_0=2
		SLURM_NTASKS_HET_GROUP_1=2 SLURM_MEM_PER_NODE_HET_GROUP_1=10`) {
		if !slices.Contains(variables, want) {
			t.Errorf("salloc's command lacks %s", want)
		}
	}
	if _, stderr, _ := cli(t, c, "", "submit", "-H", "-N2", ":", "-N2", "--wrap", "true"); !strings.Contains(stderr, "needs its own nodes") {
		t.Errorf("four nodes of three give no warning: %s", stderr)
	}
}
