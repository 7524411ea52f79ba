package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// window is a user's terminal, in a tmux server of its own.
type window struct {
	*cluster
	socket string
}

func (w window) command(args ...string) *exec.Cmd {
	cmd := exec.Command(testenv.Program(w.t, "tmux", "tmux"), append([]string{"-f", os.DevNull, "-S", w.socket}, args...)...)
	cmd.Dir = w.dir
	cmd.Env = []string{
		"PATH=" + w.dir + "/bin:/usr/bin:/bin", "HOME=" + w.dir, "SHELL=/bin/bash", "LC_ALL=C.UTF-8",
		"ROWEL_ADDR=" + strings.Join(w.addresses(), ","),
	}
	return cmd
}

func (w window) tmux(args ...string) string {
	w.t.Helper()
	out, err := w.command(args...).CombinedOutput()
	if err != nil {
		w.t.Fatalf("tmux %v: %v: %s", args, err, out)
	}
	return string(out)
}

// press sends keys, and waits until the screen ends with a pattern.
func (w window) press(pattern string, keys ...string) {
	w.t.Helper()
	w.tmux(append([]string{"send-keys"}, keys...)...)
	end := regexp.MustCompile(pattern + `\s*$`)
	for deadline := time.Now().Add(hangTimeout); ; time.Sleep(50 * time.Millisecond) {
		if screen := w.tmux("capture-pane", "-p", "-J"); end.MatchString(screen) {
			return
		} else if time.Now().After(deadline) {
			w.t.Fatalf("after %q the screen does not end with %q:\n%s", keys, pattern, screen)
		}
	}
}

func TestInteractiveSession(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, "")
	agent := c.addAgent("n1", 2, `control_groups = "off"`)
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "slurm {\n use_interactive_step = true\n}\n", 0o644))
	c.awaitSlurmSettings()
	c.rowel("slurm-links", c.dir+"/bin")
	writeFile(t, c.dir, ".bashrc", `PS1='${SLURMD_NODENAME:-login}:$?>'`, 0o644)
	for i, session := range []struct{ open, step string }{{"salloc -n2", "srun"}, {"srun -n2 --pty bash", "srun --overlap"}} {
		w := window{c, fmt.Sprint("tmux", i)}
		w.tmux("new-session", "-d", "-x100", "-y30", "bash")
		t.Cleanup(func() { _ = w.command("kill-server").Run() })
		w.press("login:0>", "Enter")
		w.press("n1:0>", session.open, "Enter")
		w.press("\n30 100\nn1:0>", "stty size", "Enter")
		w.tmux("resize-window", "-x120", "-y40")
		w.press("\nresized\nn1:0>", `until [ "$(stty size)" = "40 120" ]; do sleep 0.05; done; echo resized`, "Enter")

		w.press("\nstarted", "sh -c 'echo started; exec sleep 600'", "Enter")
		w.press("n1:130>", "C-c")
		w.press("\nagain", "sh -c 'echo again; exec sed s/ping/pong/'", "Enter")
		w.press("Stopped.*\nn1:148>", "C-z")
		w.press("pong/'", "fg", "Enter")

		leader := c.leader()
		leader.kill()
		w.press("pong 1", "ping 1", "Enter")
		leader.start()
		eventually(t, hangTimeout, "the old leader is ready", leader.ready)
		agent.kill()
		agent.start()
		w.press("pong 2", "ping 2", "Enter")
		w.press("n1:0>", "C-d")
		w.press("\ntask\ntask\nn1:0>", session.step+" echo task", "Enter")
		w.press("login:3>", "exit 3", "Enter")
		w.press("\nicanon\nlogin:0>", "stty -a | grep -o -- '-*icanon'", "Enter")

		w.press("n1:0>", session.open, "Enter")
		w.tmux("kill-server") // as when ssh loses its connection
		job := c.finish(core.JobID(2*i+2), 2*hangTimeout)
		if _, log, _ := cli(t, c, "", "logs", job.ID.String()); log != "" { // its node would notice a minute later, and say so
			t.Errorf("%s has not released its job after the hangup: %s", session.open, log)
		}
	}
}
