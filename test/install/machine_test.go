//go:build install

package install

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testguest"
)

// machine runs an installed binary outside the checkout, without HOME and with nothing on PATH but its directory.
type machine struct {
	shell
	binary string
}

func newMachine(t *testing.T, binary string) machine {
	dir, err := os.MkdirTemp("", "rowel-install-") // short enough for a Unix socket
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	testguest.LinkCodeCache(t, filepath.Join(dir, "data", "cache"))
	env := []string{"PATH=" + dir, "TMPDIR=" + dir, "ROWEL_ADDR=unix:" + filepath.Join(dir, "data", "rowel.sock")}
	env = append(env, "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
	return machine{shell{t, dir, env}, binary}
}

// want runs rowel and checks its exit status and that its output contains text.
func (m machine) want(status int, text string, args ...string) {
	m.t.Helper()
	cmd := m.command(append([]string{m.binary}, args...)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), text) {
		m.t.Fatalf("rowel %q: %v, want exit status %d and %q in:\n%s", args, err, status, text, out)
	}
}

// background starts rowel and returns a function that interrupts it and waits for it.
func (m machine) background(args ...string) (stop func()) {
	var out bytes.Buffer
	cmd := m.command(append([]string{m.binary}, args...)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	must(m.t, cmd.Start())
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGINT) // Wait reports an early exit
		if err := cmd.Wait(); err != nil || m.t.Failed() {
			m.t.Errorf("rowel %q: %v\n%s", args, err, &out)
		}
	})
	m.t.Cleanup(stop)
	return stop
}

func (m machine) startCluster() (stop func()) {
	stop = m.background("dev", "--port", "0", "--data", "data")
	m.until("a node is idle", func() bool {
		return m.command(m.binary, "status").Run() == nil && m.status().Nodes["IDLE"] == 1
	})
	return stop
}

func (m machine) until(what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

type status struct {
	Controller struct{ Version string }
	Nodes      map[string]int
	Warnings   []string
	Policy     struct {
		Name, Runtime      string
		Fallbacks, Strikes int
	}
}

func (m machine) status() (s status) {
	must(m.t, json.Unmarshal([]byte(m.run(m.binary, "status", "--json")), &s))
	return s
}

// runJob runs a job and checks the policy that placed it.
func (m machine) runJob(policy, runtime string) {
	m.t.Helper()
	before := m.status()
	m.want(0, "42", "run", "--", "/bin/sh", "-c", "echo $((6*7))")
	for _, s := range []status{before, m.status()} {
		warned := strings.Contains(strings.Join(s.Warnings, "\n"), "runs natively")
		if p := s.Policy; p.Name != policy || p.Runtime != runtime || p.Fallbacks+p.Strikes > 0 || warned != (runtime == "native") {
			m.t.Fatalf("status is %+v, want policy %s with runtime %s", s, policy, runtime)
		}
		if s.Controller.Version != version {
			m.t.Fatalf("the controller has version %q, want %q", s.Controller.Version, version)
		}
	}
}
