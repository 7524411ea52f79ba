// Package postgrestest runs a real PostgreSQL for a test.
package postgrestest

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// Server is a PostgreSQL of a test's own, on a Unix socket in its directory. It ends with the
// test.
type Server struct {
	t          testing.TB
	bin, dir   string
	credential *syscall.Credential // the server refuses to run as root
	process    *exec.Cmd
}

// New starts a server. Without PostgreSQL the test is skipped, or fails in CI.
func New(t testing.TB) *Server {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if path, err := exec.LookPath("initdb"); err == nil {
		found = append(found, path)
	}
	if len(found) == 0 {
		testenv.Missing(t, "a PostgreSQL server installation (Debian package postgresql)")
	}
	dir, err := os.MkdirTemp("", "pg") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := &Server{t: t, bin: filepath.Dir(found[len(found)-1]), dir: dir}
	if os.Geteuid() == 0 {
		account, err := user.Lookup("nobody")
		if err != nil {
			t.Fatal(err)
		}
		uid, _ := strconv.Atoi(account.Uid)
		gid, _ := strconv.Atoi(account.Gid)
		s.credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := s.command("initdb", "--no-sync", "-A", "trust", "-U", "rowel", "-D", filepath.Join(dir, "data")).CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	s.Start()
	t.Cleanup(s.Kill)
	return s
}

func (s *Server) command(name string, words ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(s.bin, name), words...)
	c.Dir, c.SysProcAttr = s.dir, &syscall.SysProcAttr{Credential: s.credential}
	return c
}

// DSN returns where the server is, as a connection string. Nobody is asked for a password.
func (s *Server) DSN() string { return "host=" + s.dir + " user=rowel dbname=postgres" }

// Host returns the directory of its socket.
func (s *Server) Host() string { return s.dir }

// Start starts the server again after Kill. It takes connections a moment later.
func (s *Server) Start() {
	s.process = s.command("postgres", "-D", filepath.Join(s.dir, "data"), "-k", s.dir, "-h", "")
	if err := s.process.Start(); err != nil {
		s.t.Fatal(err)
	}
}

// Kill ends the server as a power cut would: it recovers from its log when it starts again. None of its processes is left, which would
// keep the next server from starting.
func (s *Server) Kill() {
	pid := s.process.Process.Pid
	_ = s.process.Process.Signal(syscall.SIGSTOP) // it starts no more of them
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
	for _, child := range strings.Fields(string(children)) {
		if n, err := strconv.Atoi(child); err == nil {
			_ = syscall.Kill(n, syscall.SIGKILL)
		}
		for hasMemory(child) {
			runtime.Gosched()
		}
	}
	_ = os.Remove(filepath.Join(s.dir, "data", "postmaster.pid"))
}

// hasMemory reports whether a process still has any; one that nobody has reaped has none.
func hasMemory(pid string) bool {
	words, err := os.ReadFile("/proc/" + pid + "/cmdline")
	return err == nil && len(words) > 0
}
