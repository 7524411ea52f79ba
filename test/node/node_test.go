//go:build node

package node

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

const jobCgroups = "/sys/fs/cgroup/system.slice/rowel-jobs.service/rowel"

// listLeftovers prints whatever a job could have left. An idle shim may stay, unless it is blocked.
const listLeftovers = `ps -L -u ann,bob,eve -o user=,pid=,stat=,wchan=,args= || true
	ps -eL -o stat=,pid=,wchan=,args= | grep '^[DZT].* [r]owel' || true
	find /sys/fs/cgroup -type d -name 'rowel-*job*.*' ! -name rowel-jobs.service
	grep -E 'rowel|/scratch' /proc/1/mounts || true
	find /scratch -mindepth 1 -maxdepth 2`

// node is one test's use of n1. Its methods end the test at a failure.
type node struct {
	t    *testing.T
	jobs []*job
}

// useNode returns the idle node. When the test ends, it must become idle and clean again.
func useNode(t *testing.T) *node {
	n := &node{t: t}
	t.Cleanup(n.repairAfterFailure)
	n.awaitState("idle")
	t.Cleanup(func() {
		if !t.Failed() {
			n.awaitClean()
		}
	})
	return n
}

func (n *node) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// until waits for a check to pass.
func (n *node) until(check func() error) {
	n.t.Helper()
	n.check(poll(hangTimeout, check))
}

// shell runs a script as root on n1.
func (n *node) shell(script string) string {
	n.t.Helper()
	out, err := inGuest(script)
	n.check(err)
	return out
}

// awaitShell waits until a script succeeds on n1.
func (n *node) awaitShell(script string) {
	n.t.Helper()
	n.until(func() error {
		_, err := inGuest(script)
		return err
	})
}

// run runs a command as root on ctl.
func (n *node) run(args ...string) string {
	n.t.Helper()
	out, err := root.run(args...)
	n.check(err)
	return out
}

// awaitOutput waits until a command on ctl prints a text.
func (n *node) awaitOutput(want string, args ...string) {
	n.t.Helper()
	n.until(func() error {
		out, err := root.run(args...)
		if err == nil && !strings.Contains(out, want) {
			return fmt.Errorf("%s does not print %q:\n%s", strings.Join(args, " "), want, out)
		}
		return err
	})
}

// awaitState waits for a state as sinfo prints it.
func (n *node) awaitState(state string) {
	n.t.Helper()
	n.awaitOutput("<"+state+">", "sinfo", "-h", "-n", "n1", "-o", "<%T> %E")
}

func (n *node) awaitClean() {
	n.t.Helper()
	n.awaitState("idle")
	n.until(func() error {
		out, err := inGuest(listLeftovers)
		if err == nil && out != "" {
			return fmt.Errorf("finished jobs have left:\n%s", out)
		}
		return err
	})
}

// expectNoProcess fails if the user has a process of that name, even one whose main thread has ended.
func (n *node) expectNoProcess(owner user, name string) {
	n.t.Helper()
	if out := n.shell(fmt.Sprintf("pgrep -a -u %s -x %s || true", owner, name)); out != "" {
		n.t.Fatalf("%s still has a process: %s", owner, out)
	}
}

// configureAgent adds settings to the block "agent" until the test ends.
func (n *node) configureAgent(settings string) {
	n.t.Helper()
	n.t.Cleanup(func() { n.shell("cp /root/joined.hcl /etc/rowel/config.hcl; systemctl restart rowel-agent") })
	n.shell(fmt.Sprintf(`sed -i '/^agent {/a %s' /etc/rowel/config.hcl; sync; systemctl restart rowel-agent`, settings))
	n.expectService()
}

// expectService checks that the node starts and ends a job that needs no NFS.
func (n *node) expectService() {
	n.t.Helper()
	n.submit(eve, "true").awaitEnd("COMPLETED")
}

func (n *node) restartController(signal syscall.Signal) {
	n.t.Helper()
	n.check(theController.stop(signal))
	n.check(theController.start())
}

// repairAfterFailure logs the evidence, and gives the next test a working node if it can.
func (n *node) repairAfterFailure() {
	if !n.t.Failed() {
		return
	}
	report := func(out string, err error) {
		n.t.Log(out)
		if err != nil {
			n.t.Log(err)
		}
	}
	for _, j := range n.jobs {
		report(root.run("sacct", "-nDP", "-j", j.id, "-o", "JobID,User,State,ExitCode,Elapsed,MaxRSS"))
		n.t.Logf("job %s told: %v", j.id, theWitness.heard(j.id))
	}
	report(inGuest("ps -eL -o user,pid,ppid,stat,wchan:24,args | grep -E '^(ann|bob|eve) |rowel' | grep -v futex | cut -c-160"))
	report(inGuest("journalctl -q --no-hostname -n 30 -u 'rowel-*'"))
	n.t.Log(tail(controllerLog))

	report(inGuest("nfs-server answer; rm -f " + localFiller + " " + homeFiller))
	report(root.run("scancel", "--user=ann,bob,eve"))
	_, _ = root.run("rowel", "node", "resume", "n1") // it may not be drained
}
