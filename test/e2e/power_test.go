package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// The command resume only records its input; the test starts and kills the agents.
func TestCloudNodeLifeCycle(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	logged := func(name string) []string {
		text, _ := os.ReadFile(filepath.Join(logs, name))
		return strings.Fields(string(text))
	}
	c := newCluster(t, 1, "health { down_after = \"6s\" }\n"+logCommand(logs, "suspend")+
		fmt.Sprintf("command \"resume\" {\nargv = [\"/bin/sh\", \"-c\", %q, %q]\n}\n", `cat "$SLURM_RESUME_FILE" >>"$0"`, filepath.Join(logs, "resume")))
	run := func(line string) string { t.Helper(); return c.rowel(strings.Fields(line)...) }
	shows := func(line, pattern string) {
		t.Helper()
		eventually(t, hangTimeout, line+" prints "+pattern, func() bool { return regexp.MustCompile(pattern).MatchString(run(line)) })
	}
	state := func(want string) { t.Helper(); shows("scontrol show node c1", " State="+regexp.QuoteMeta(want)+" ") }
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", `
		partition "main" { default = true }
		node "c[1-2]" {
		  cloud {
		    cpus       = 1
		    memory_mib = 8192
		  }
		}`, 0o644))
	state("IDLE+CLOUD+POWERED_DOWN")
	shows("sinfo -h -t cloud -o %N:%t", `^c\[1-2\]:idle~\n$`)
	if _, stderr, code := cli(t, c, "", "node", "power", "down", "c1"); code == 0 || !strings.Contains(stderr, "no automation") {
		t.Errorf("an order without an automation exits %d: %s", code, stderr)
	}
	c.automate(t, "power", `{"idle_seconds": -1, "partition_idle_seconds": {"main": 3600}, "suspend_seconds": 0, "exclude_nodes": ["c2"]}`)
	shows("scontrol show config", `(?s)ResumeTimeout += 600 sec.*SuspendExcNodes += c2\n.*SuspendTime += INFINITE`)

	var id core.JobID
	_, _ = fmt.Sscan(c.rowel("submit", "--parsable", "--requeue", "-o/dev/null", "-D", c.dir, "-wc1", "--wrap", awaitFile("go")), &id)
	resumed := func(times int) {
		t.Helper()
		eventually(t, hangTimeout, "resume has run", func() bool { return len(logged("resume")) == times })
		state("IDLE+CLOUD+NOT_RESPONDING+POWERING_UP")
		c.wantLines("sinfo -h -N --responding -o %N:%E", "c2:none")
		c.wantLines("sinfo -h -R", "")
	}
	resumed(1)
	want := fmt.Sprintf(`{"all_nodes_resume":"c1","jobs":[{"job_id":%d,"partition":"main","nodes_alloc":"c1","nodes_resume":"c1",`+
		`"oversubscribe":"OK","features":null,"reservation":null,"extra":null}]}`, id)
	if got := logged("resume")[0]; got != want {
		t.Errorf("SLURM_RESUME_FILE is %s, want %s", got, want)
	}
	shows(fmt.Sprint("squeue -h -o %r -j ", id), "PowerUp")
	run(fmt.Sprint("scontrol notify ", id, " no capacity"))
	run("scontrol update nodename=c[1-2] nodeaddr=10.0.0.7,fd00::8 nodehostname=vm[7-8]")
	agent := c.addAgent("c1", 1)
	state("ALLOCATED+CLOUD")
	shows("sinfo -h -N -o %N,%o,%n", `^c1,10.0.0.7,vm7\nc2,fd00::8,vm8\n$`)

	agent.kill() // the machine is lost
	resumed(2)
	shows("scontrol show node c1", "NodeAddr=c1 NodeHostName=c1 ")
	agent.start()
	state("ALLOCATED+CLOUD")

	run("scontrol update nodename=c1 state=power_down")
	shows("sinfo -h -t power_down -o %N:%t", `^c1:alloc!\n$`)
	shows("nodes c1 --json", `"power_request": "down",\s+"cloud": true`)
	run("scontrol update nodename=c1 state=resume")
	state("ALLOCATED+CLOUD")
	run("scontrol power down asap c1 reason=image")
	state("ALLOCATED+CLOUD+DRAIN+POWER_DOWN")
	run("node resume c1")
	writeFile(t, c.dir, "go", "", 0o644)
	if job := c.finish(id, hangTimeout); job.State != core.JobCompleted || job.Attempt != 2 {
		t.Errorf("the job is %s after %d attempts", job.State, job.Attempt)
	}
	shows("scontrol show node c1", `LastBusyTime=2\d\d\d-`)

	run("scontrol update nodename=c1 state=down reason=broken")
	agent.kill()
	run("scontrol update nodename=c1 state=power_down_force")
	state("IDLE+CLOUD+POWERED_DOWN")
	run("scontrol power up c1")
	resumed(3)
	if got := strings.Join(logged("suspend"), " "); got != "c1 c1" {
		t.Errorf("suspend has run for %q", got)
	}
}

func TestCreatedNodesJoinPartitionsByFeatureAndCanBeKeptUp(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	c := newCluster(t, 1, logCommand(logs, "suspend")+logCommand(logs, "resume"))
	run := func(line string) string { t.Helper(); return c.rowel(strings.Fields(line)...) }
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "partition \"dyn\" {\ndefault = true\nselect = \"dyn\"\n}", 0o644))
	c.automate(t, "power", `{"idle_seconds": 1, "suspend_seconds": 0}`)
	run("scontrol create NodeName=d[1-4] CPUs=1 RealMemory=8192 Feature=dyn State=CLOUD")
	run("scontrol create NodeName=other State=CLOUD NodeAddr=vm7")
	run("scontrol create NodeName=later Feature=dyn State=FUTURE")
	c.wantLines("sinfo -h -F -t future -O nodelist,statecomplete:40", "later future+dynamic_norm")
	c.wantLines("sinfo -h -p dyn -o %N:%t:%m", "d[1-4]:idle~:8192")

	var group sync.WaitGroup
	for _, name := range []string{"d1", "d3", "d4"} {
		group.Go(func() { cli(t, c, "", "scontrol", "update", "SuspendExcNodes+="+name) })
	}
	group.Wait()
	c.wantLines("scontrol show config SuspendExcNodes", "SuspendExcNodes = d[1,3-4]")
	state := func(want string) {
		t.Helper()
		eventually(t, hangTimeout, "the nodes are "+want, func() bool { return run("sinfo -h -N -n d[1-2] -o %t") == want })
	}
	agents := []*process{c.addAgent("d1", 1), c.addAgent("d2", 1)}
	eventually(t, hangTimeout, "a node is suspended", func() bool { return readLog(logs, "suspend") != "" })
	agents[1].kill()
	state("idle\nidle~\n")
	run("scontrol update SuspendExcNodes-=d1")
	eventually(t, hangTimeout, "d1 is suspended", func() bool { return strings.Contains(readLog(logs, "suspend"), "d1") })
	agents[0].kill()
	state("idle~\nidle~\n")

	run("scontrol delete NodeName=d[1,3]") // only the first has registered
	c.wantLines("sinfo -h -p dyn -o %N", "d[2,4]")
}

func TestNodeOfAPowerDownOnIdlePartitionGetsNoSecondJob(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	c := newCluster(t, 1, logCommand(logs, "suspend")+logCommand(logs, "resume"))
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", `partition "once" { default = true }`, 0o644))
	c.addAgent("n1", 1)
	c.automate(t, "power", `{"idle_seconds": -1, "suspend_seconds": 3600, "power_down_on_idle": ["once"]}`)
	for range 2 {
		c.rowel("submit", "-o/dev/null", "-D", c.dir, "--wrap", awaitFile("go"))
	}
	eventually(t, hangTimeout, "the node has its order", func() bool { return c.rowel("sinfo", "-h", "-o%t") == "alloc!\n" })
	writeFile(t, c.dir, "go", "", 0o644)
	eventually(t, hangTimeout, "the node is suspended", func() bool { return readLog(logs, "suspend") == "n1\n" })
	c.wantLines("squeue -h -o %i:%t", "2:PD")
}

func readLog(dir, name string) string {
	text, _ := os.ReadFile(filepath.Join(dir, name))
	return string(text)
}
