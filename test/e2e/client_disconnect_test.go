package e2e

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// startClient runs a command that submits a job of the given name, and returns once the job exists.
func (c *cluster) startClient(name, command string, args ...string) (*exec.Cmd, core.JobID) {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), rowel, append([]string{command, "--job-name=" + name}, args...)...)
	cmd.Dir, cmd.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // an orphaned process group with a stopped member gets SIGHUP
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	var id core.JobID
	eventually(c.t, hangTimeout, "job "+name+" is submitted", func() bool {
		jobs, _ := c.client.Jobs(c.t.Context(), api.JobFilter{})
		for _, job := range jobs {
			if job.Spec.Name == name {
				id = job.ID
			}
		}
		return id != 0
	})
	return cmd, id
}

// TestJobsEndWithTheirClients kills some clients, has the others ride out an outage, and then stops those for longer
// than a dead client's job lasts. It mostly waits.
func TestJobsEndWithTheirClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 8)
	c.addAgent("n2", 8)
	wait := "echo began >> began; " + untilFile("go")
	var living []*exec.Cmd
	for name, args := range map[string][]string{
		"one": {"run", "sh", "-c", wait}, "two": {"run", "-N2", "sh", "-c", wait}, "shell": {"alloc", "sh", "-c", wait},
	} {
		cmd, _ := c.startClient(name, args[0], args[1:]...)
		living = append(living, cmd)
	}
	c.awaitFile("began", "began", 4)
	c.rowel("node", "drain", "--reason=test", "n1", "n2")
	waiting, waitingID := c.startClient("waiting", "alloc", "--begin=now+1hour", "true")
	living = append(living, waiting)

	killed := map[string]core.JobID{}
	for name, args := range map[string][]string{
		"pending": {"alloc", "--begin=now+1hour", "true"}, "salloc": {"alloc", "true"}, "no-shell": {"alloc", "--no-shell"},
		"step": {"run", "-N2", "true"}, "task": {"run", "sleep", "600"},
	} {
		cmd, id := c.startClient(name, args[0], args[1:]...)
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		killed[name] = id
	}
	c.rowel("node", "resume", "n1", "n2")
	c.replicas[0].kill()
	time.Sleep(api.DefaultRetryTimeout/5 + time.Second) // other commands give up
	c.replicas[0].start()
	eventually(t, hangTimeout, "the controller is ready", c.replicas[0].ready)
	time.Sleep(10 * time.Second) // for the clients to reconnect
	for _, cmd := range living {
		_ = cmd.Process.Signal(syscall.SIGSTOP)
	}
	stopped := time.Now()
	for name, id := range killed {
		if name != "no-shell" {
			c.finish(id, hangTimeout)
		}
	}
	time.Sleep(time.Until(stopped.Add(65 * time.Second)))
	if state := c.rowel("squeue", "-h", "-o%T", "-j", killed["no-shell"].String()); state != "RUNNING\n" {
		t.Errorf("the job of --no-shell is %q", state)
	}
	c.rowel("cancel", killed["no-shell"].String())
	c.rowel("scontrol", "update", "JobId="+waitingID.String(), "StartTime=now")
	writeFile(t, c.dir, "go", "", 0o644)
	for _, cmd := range living {
		_ = cmd.Process.Signal(syscall.SIGCONT)
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v ended with %v", cmd.Args[1:], err)
		}
	}
	c.finish(killed["no-shell"], hangTimeout)
}
