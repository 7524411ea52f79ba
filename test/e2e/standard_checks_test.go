package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// kernelLog stands in for dmesg: it prints the file NODE.log, and fails without one.
const kernelLog = "#!/bin/sh\nexec cat \"$(dirname \"$0\")/$SLURMD_NODENAME.log\"\n"

const memoryError = "[ 9.1] EDAC MC2: 1 UE memory read error on DIMM_A1 (channel:0 slot:0)\n"

func TestKernelFindingOutlastsAWrappedLogButNotAClearedOne(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	c.form(1, "", "")
	noise := func(second int) string { return strings.Repeat(fmt.Sprintf("[ %d.0] eth0: link is up\n", second), 500) }
	dmesg := writeFile(t, c.dir, "dmesg", kernelLog, 0o755)
	writeFile(t, c.dir, "n1.log", noise(1)+memoryError, 0o644)
	c.addAgent("n1", 1, fmt.Sprintf("}\ncommand \"rowel-dmesg\" {\nargv = [%q]", dmesg))
	c.rowel("plugin", "activate", "kernel", "--grant=command:rowel-dmesg", "--interval=1s")
	c.awaitOutput("Verdict=unfit", "node", "show", "n1")

	if err := os.Rename(writeFile(t, c.dir, "next", noise(10), 0o644), filepath.Join(c.dir, "n1.log")); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "the check has run several times", func() bool {
		shown := c.rowel("node", "show", "n1")
		if !strings.Contains(shown, "Verdict=unfit") {
			t.Fatalf("the finding has vanished:\n%s", shown)
		}
		return regexp.MustCompile(`InARow=([6-9]|\d\d)`).MatchString(shown)
	})
	writeFile(t, c.dir, "n1.log", "", 0o644)
	c.awaitOutput("Verdict=fit", "node", "show", "n1")
}

func TestStandardCheckBindsOnlyWhereItHasPassed(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	c.form(1, "", "")
	dmesg := writeFile(t, c.dir, "dmesg", kernelLog, 0o755)
	writeFile(t, c.dir, "n1.log", memoryError, 0o644)
	writeFile(t, c.dir, "n2.log", "", 0o644)
	for _, name := range []string{"n1", "n2"} {
		c.addAgent(name, 1, fmt.Sprintf("}\ncommand \"rowel-dmesg\" {\nargv = [%q]", dmesg))
	}
	c.rowel("plugin", "setup")
	c.awaitOutput("check kernel fails on n1, and only warns", "status")
	c.awaitOutput("Verdict=fit", "node", "show", "n2")
	wantInOrder(t, "a repetition", c.rowel("plugin", "setup"), "Already set up")

	c.wantAttempts(c.sbatch("exit 1", "-wn1"), "FAILED|n1|")
	c.wantAttempts(c.sbatch("cp n1.log n2.log; exit 1", "-wn2", "--no-requeue"), "NODE_FAIL|n2|n2")
	c.wantLines("sinfo -h -N -o %N:%t", "n1:idle n2:drain")

	c.rowel("plugin", "activate", "kernel", "--fail-after", "1")
	c.awaitOutput("n1:drain", "sinfo", "-h", "-N", "-o", "%N:%t")
	_, warnings, _ := cli(t, c, "", "plugin", "activate", "heal", "--grant=action:check", "--grant=action:blame",
		"--grant=action:requeue", "--grant=action:drain", "--grant=action:resume", "--grant=action:reboot")
	wantInOrder(t, "the grant to reboot", warnings, "n[1-2] cannot run it")
}

func TestKernelCheckReadsTheEndOfALongLog(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	c.form(1, "", "")
	const noise = "[ 1.0] LustreError: 11-0: fs-OST0001-osc: operation ost_write to node 10.0.0.1@o2ib failed: rc = -107\n"
	dmesg := writeFile(t, c.dir, "dmesg", kernelLog, 0o755)
	writeFile(t, c.dir, "n1.log", strings.Repeat(noise, (20<<20)/len(noise))+memoryError, 0o644)
	c.addAgent("n1", 1, fmt.Sprintf("}\ncommand \"rowel-dmesg\" {\nargv = [%q]", dmesg))
	c.rowel("plugin", "activate", "kernel", "--grant=command:rowel-dmesg")
	c.awaitOutput("DIMM_A1", "node", "show", "n1")
}
