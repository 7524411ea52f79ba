package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// wideTask is a task of a step that is a little wider than srun's fan-out. It passes two PMI barriers, which the last
// rank enters when it is told to, and before each that rank writes 100,000 lines. It waits on FIFOs, at no cost.
const wideTask = `#!/bin/bash
pmi() { echo "cmd=$*" >&$PMI_FD; read -r reply <&$PMI_FD; }
test $(< /proc/self/timerslack_ns) = 50000 || exit 1 # not that of its host
last=$((SLURM_NTASKS - 1))
pmi init pmi_version=1 pmi_subversion=1
for round in 1 2; do
	pmi put kvsname=k key=$round.$SLURM_PROCID value=v$SLURM_PROCID
	echo "waits $round"
	if ((SLURM_PROCID == last)); then
		seq -f "line $round %g" 50000
		read -r < $1.fifo
		seq -f "line $round %g" 50001 100000
	fi
	pmi barrier_in
	pmi get kvsname=k key=$round.0
	((SLURM_PROCID == last)) && echo "passed $round with ${reply##*=}"
done
pmi finalize
`

// TestWideStepSurvivesItsForwarder has the agent that forwards to a step's last node restart, and then hang or die,
// during output and an exchange. There is no controller then, so the relay cannot help.
func TestWideStepSurvivesItsForwarder(t *testing.T) {
	t.Parallel()
	const nodes = 18
	c, job := gang(t, 1, nodes, nodes, fmt.Sprintf("echo $ROWEL_JOB_NODELIST > list; read x < go.fifo; "+
		"%s run --mpi=pmi2 ./task inside > inside 2>&1", rowel))
	writeFile(t, c.dir, "task", wideTask, 0o755)
	release := map[string]func(){}
	for _, name := range []string{"go", "inside", "outside"} {
		path := filepath.Join(c.dir, name+".fifo")
		if err := syscall.Mkfifo(path, 0o666); err != nil {
			t.Fatal(err)
		}
		fifo, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = fifo.Close() })
		release[name] = func() { _, _ = fifo.WriteString("\n") }
	}
	id := c.submit(job)[0]
	c.awaitFile("list", "\n", 1)
	list, _ := os.ReadFile(filepath.Join(c.dir, "list"))
	names, err := core.ExpandHosts(strings.TrimSpace(string(list)))
	if err != nil {
		t.Fatal(err)
	}
	agentOf := func(position int) *process {
		var number int
		_, _ = fmt.Sscanf(names[position], "n%d", &number)
		return c.agents[number-1]
	}
	// The first node that a caller addresses forwards to the seventeenth.
	survive := func(name string, forwarder *process, fail, repair func()) {
		c.awaitFile(name, "waits 1", nodes)
		c.replicas[0].kill()
		forwarder.kill()
		release[name]()
		forwarder.start()
		c.awaitFile(name, "waits 2", nodes)
		fail()
		release[name]()
		c.awaitFile(name, "line 2 100000", 1)
		repair()
		c.awaitFile(name, "passed 2 with v0", 1)
		var want strings.Builder
		for i := range 200_000 {
			fmt.Fprintln(&want, "line", 1+i/100_000, 1+i%100_000)
		}
		text, _ := os.ReadFile(filepath.Join(c.dir, name))
		var got strings.Builder
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(line, "line") {
				got.WriteString(line)
			}
		}
		if got.String() != want.String() || !strings.Contains(string(text), "passed 1 with v0") {
			t.Errorf("%s: %d bytes of lines, want %d in order, and both barriers", name, got.Len(), want.Len())
		}
		c.replicas[0].start()
		eventually(t, hangTimeout, "the controller is ready", c.replicas[0].ready)
	}

	srun := exec.CommandContext(t.Context(), "sh", "-c",
		fmt.Sprintf("exec %s run --jobid=%d --overlap --mpi=pmi2 ./task outside > outside 2>&1", rowel, id))
	srun.Dir, srun.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+c.addresses()[0])
	if err := srun.Start(); err != nil {
		t.Fatal(err)
	}
	c.awaitFile("outside", "waits 1", nodes)
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", srun.Process.Pid))
	sockets := 0
	for _, descriptor := range descriptors {
		if target, _ := os.Readlink(descriptor); strings.HasPrefix(target, "socket:") {
			sockets++
		}
	}
	if sockets >= nodes {
		t.Errorf("srun has %d sockets for %d nodes", sockets, nodes)
	}
	first := agentOf(0)
	signal := func(s syscall.Signal) func() { return func() { _ = first.cmd.Process.Signal(s) } }
	survive("outside", first, signal(syscall.SIGSTOP), signal(syscall.SIGCONT))
	if err := srun.Wait(); err != nil {
		t.Fatalf("srun outside the job: %v", err)
	}

	release["go"]()
	second := agentOf(1)
	survive("inside", second, second.kill, second.start)
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the job ended %s: %s", ended.State, ended.Message)
	}
}
