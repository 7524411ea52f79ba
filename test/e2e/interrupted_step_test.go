package e2e

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// forwardPort passes the connections to one address on to another. cut closes them, and refuses further ones.
func forwardPort(t *testing.T, from, to string) (cut func()) {
	listener, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	pass := func(dst, src net.Conn) {
		defer dst.Close()
		defer context.AfterFunc(ctx, func() { _ = src.Close() })()
		_, _ = io.Copy(dst, src)
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server, err := net.Dial("tcp", to)
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(server, client)
			go pass(client, server)
		}
	}()
	return cancel
}

func TestScriptThatIgnoresItsKilledStepHasNotCompleted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const inService, afterRebuild = "in service", "after a rebuild"
	for _, name := range []string{inService, afterRebuild} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "health { down_after = \"10s\" }\n")
			direct, detour := c.replicas[0].api, freePorts(t, 1)[0]
			cutOff := forwardPort(t, detour, direct)
			c.replicas[0].api = detour
			c.addAgent("n1", 8)
			c.replicas[0].api = direct
			c.addAgent("n2", 8)
			const task = ` sh -c 'trap "echo killed >>tasks; exit 9" TERM; echo ran >>tasks; sleep 600 & wait'; exit 0`
			wide := c.sbatch(rowel+" srun"+task, "-N2", "--mem=10", "--no-requeue").String()
			het := c.submitNoted("het", rowel+" srun --het-group=0,1"+task, "--no-requeue", "-wn1", ":", "--mem=10", "-wn2")
			unharmed := c.submitNoted("unharmed", rowel+" srun true", "-N2", "--no-requeue")
			c.awaitFile("tasks", "ran", 4)
			c.awaitFile("unharmed", "ran", 1)
			backup := filepath.Join(c.dir, "nightly.backup")
			c.rowel("backup", "save", backup)

			cutOff()
			writeFile(t, c.dir, "unharmed.go", "", 0o644)
			c.awaitFile("tasks", "killed", 2)
			time.Sleep(5 * time.Second) // srun may learn of that now, or when its node returns
			if name == afterRebuild {
				c.loseController()
				c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
			}
			forwardPort(t, detour, direct)

			c.awaitOutput("COMPLETED", "sacct", "-Xn", "-j", unharmed, "--format=State")
			eventually(t, hangTimeout, "the queue is empty", func() bool { return c.rowel("squeue", "-h") == "" })
			c.rowel("srun", "-wn1", "--mem=10", "true") // which follows the node's reports
			runs := c.finishedRuns()
			for _, id := range []string{wide, het + "+0", het + "+1"} {
				if runs[id].state != core.JobNodeFail.String() {
					t.Errorf("job %s is %q", id, runs[id].state)
				}
			}
		})
	}
}

func TestCancellationThatMissesTheScriptsNodeStandsAfterARebuild(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	direct, detour := c.replicas[0].api, freePorts(t, 1)[0]
	cutOff := forwardPort(t, detour, direct)
	c.replicas[0].api = detour
	c.addAgent("n1", 8)
	c.replicas[0].api = direct
	c.addAgent("n2", 8)
	const task = ` sh -c 'trap "echo killed >>tasks; exit 9" TERM; echo ran >>tasks; sleep 600 & wait'`
	wide := c.submitNoted("script", rowel+" srun -N1 -n1 -wn2"+task, "-N2")
	het := c.submitNoted("script", rowel+" srun --het-group=1"+task, "-wn1", ":", "--mem=10", "-wn2")
	c.awaitFile("tasks", "ran", 2)
	backup := filepath.Join(c.dir, "nightly.backup")
	c.rowel("backup", "save", backup)

	cutOff()
	c.rowel("scancel", wide, het)
	c.awaitFile("tasks", "killed", 2)
	c.loseController()
	c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	c.rowel("srun", "-wn2", "--mem=10", "--immediate=60", "true") // which follows that node's return
	forwardPort(t, detour, direct)

	eventually(t, hangTimeout, "the queue is empty", func() bool { return c.rowel("squeue", "-h") == "" })
	runs := c.finishedRuns()
	for _, id := range []string{wide, het + "+0", het + "+1"} {
		if !strings.HasPrefix(runs[id].state, core.JobCancelled.String()) {
			t.Errorf("job %s is %q", id, runs[id].state)
		}
	}
}
