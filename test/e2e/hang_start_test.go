package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestDaemonsStopWhileTheirFilesHangAtTheStart(t *testing.T) {
	t.Parallel()
	const agentBlock = `agent { controllers = ["127.0.0.1:6817"] }`
	for title, test := range map[string]struct {
		daemon, block string
		configHangs   bool // otherwise only the certificates
	}{
		"controller's certificates":  {daemon: "controller"},
		"controller's configuration": {daemon: "controller", configHangs: true},
		"agent's certificates":       {daemon: "agent", block: agentBlock},
		"agent's configuration":      {daemon: "agent", block: agentBlock, configHangs: true},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			name := test.daemon
			h := newHangCluster(t)
			dir := h.mounts[0].mountRemote(h.secure.dir)
			tls := strings.ReplaceAll(h.secure.settings(name, "h1"), h.secure.dir, dir.path)
			text := fmt.Sprintf("name = \"h1\"\ndata_dir = %q\n%s\n%s\n", filepath.Join(h.dir, "h1"), tls, test.block)
			config := writeFile(t, h.dir, "h1.hcl", text, 0o644)
			if test.configHangs {
				config = filepath.Join(dir.path, "h1.hcl")
			}
			end := dir.hang()
			var daemon *process
			h.launch(0, func() { daemon = start(t, "h1", name, "-config", config) })
			eventually(t, hangTimeout, "it waits for the file system", func() bool { return threadInFUSE(daemon.daemon()) != 0 })
			if pid := daemon.daemon(); threadInFUSE(pid) == pid {
				t.Error("the main thread waits, and the kernel gives SIGTERM to that one")
			}
			awaitGone := daemon.wantCleanStop(hangTimeout)
			end()
			awaitGone()
		})
	}
}

// threadInFUSE returns the ID of a thread of a process that waits for the server of a remoteDir, or 0.
func threadInFUSE(pid int) int {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/wchan", pid)) // the pattern is well formed
	for _, file := range files {
		function, _ := os.ReadFile(file) // the thread may have ended
		if strings.Contains(string(function), "request_wait_answer") || strings.Contains(string(function), "fuse") {
			thread, _ := strconv.Atoi(filepath.Base(filepath.Dir(file))) // decimal in /proc
			return thread
		}
	}
	return 0
}

func TestControllerStopsAtAnyMomentOfItsStart(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	controller := newCluster(t, 1, "").replicas[0]
	controller.stop()
	for delay := time.Millisecond; delay < time.Second; delay += delay/8 + time.Millisecond {
		controller.start()
		time.Sleep(delay)
		controller.stop()
		// A service manager also accepts the end by the signal itself while it is not handled yet.
		if end := controller.cmd.ProcessState; end.Exited() && !end.Success() {
			t.Errorf("stopped after %v: %v", delay, end)
		}
	}
}
