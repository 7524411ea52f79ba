package ecosystem

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// cluster is a controller with agents of 16 CPUs and 4 fake GPUs each. testdata/cluster.sh runs it.
type cluster struct {
	dir         string // readable by every user
	pid         int    // of a process in its namespaces
	environment []string
}

const defaultSpec = `partition "main" { default = true }` + "\n"

// startCluster runs a cluster until the test ends. The variables are added to the environment of all its processes.
func startCluster(t *testing.T, spec string, nodes []string, variables ...string) *cluster {
	t.Helper()
	testenv.Slow(t)
	testenv.Root(t, "create namespaces")
	testenv.Program(t, "ip", "iproute2")
	testenv.Program(t, "nsenter", "util-linux")
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		testenv.Missing(t, "permission to create namespaces: %s", out)
	}
	// t.TempDir is private to root, and too long for the path of a socket.
	dir, err := os.MkdirTemp("", "rowel")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	c := &cluster{dir: dir, environment: append([]string{
		"PATH=" + dir + "/bin:/usr/bin:/bin:/usr/sbin:/sbin:" + os.Getenv("PATH"),
		"HOME=" + dir, "USER=root", "LOGNAME=root", "SHELL=/bin/bash", "LC_ALL=C", "TZ=UTC",
		"TESTDATA=" + dir + "/testdata", "ROWEL_ADDR=unix:" + dir + "/ctl/rowel.sock",
	}, variables...)}
	c.install(t, spec)

	holder := exec.Command("bash", append([]string{"testdata/cluster.sh"}, nodes...)...)
	holder.Dir, holder.Env = dir, c.environment
	holder.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWNS,
	}
	var problems bytes.Buffer
	holder.Stderr = &problems
	stdin, err := holder.StdinPipe()
	must(t, err)
	stdout, err := holder.StdoutPipe()
	must(t, err)
	must(t, holder.Start())
	stop := func() {
		_ = stdin.Close()
		_ = holder.Wait() // a failure shows as a missing "ready"
	}
	t.Cleanup(stop)
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "ready\n" {
		stop()
		t.Fatalf("the cluster did not start: %s%s%s", line, &problems, c.logs())
	}
	c.pid = holder.Process.Pid
	return c
}

// install copies rowel and the test data to where an ordinary user can read them. The PMIx helper is left to be built on
// first use.
func (c *cluster) install(t *testing.T, spec string) {
	t.Helper()
	must(t, os.Chmod(c.dir, 0o755))
	must(t, os.CopyFS(filepath.Join(c.dir, "testdata"), os.DirFS("testdata")))
	must(t, os.WriteFile(filepath.Join(c.dir, "spec.hcl"), []byte(spec), 0o644))
	testguest.LinkCodeCache(t, filepath.Join(c.dir, "ctl", "cache"))
	rowel := filepath.Join(c.dir, "bin", "rowel")
	mustRun(t, "install", "-D", testenv.Binary(t), rowel)
	mustRun(t, "install", testenv.Binary(t)+"-lite", rowel+"-lite")
	mustRun(t, rowel, "slurm-links", filepath.Dir(rowel))
}

// logs returns the end of each daemon's log.
func (c *cluster) logs() string {
	files, _ := filepath.Glob(filepath.Join(c.dir, "*.log"))
	out, _ := exec.Command("tail", append([]string{"-n", "5", os.DevNull}, files...)...).CombinedOutput()
	return string(out)
}

// want runs a bash script in a new directory, and compares its standard output. The script can use the functions of
// testdata/prelude.sh. The words of prefix come before bash on the command line.
func (c *cluster) want(t *testing.T, script, want string, prefix ...string) {
	t.Helper()
	dir, err := os.MkdirTemp(c.dir, "run")
	must(t, err)
	must(t, os.Chmod(dir, 0o777))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "nsenter", slices.Concat(
		[]string{"--target", fmt.Sprint(c.pid), "--net", "--mount", "--pid", "env", "--chdir", dir},
		prefix, []string{"bash", "-c", `. "$TESTDATA/prelude.sh"` + "\n" + script})...)
	var stdout, stderr strings.Builder
	shell.Env, shell.Stdout, shell.Stderr, shell.WaitDelay = c.environment, &stdout, &stderr, time.Second
	err = shell.Run()
	if diff := cmp.Diff(strings.Split(want, "\n"), strings.Split(stdout.String(), "\n")); diff != "" || ctx.Err() != nil {
		t.Errorf("output (-want +got):\n%s\nexit: %v\nstandard error:\n%.4000s\n%s", diff, err, stderr.String(), c.logs())
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustRun(t *testing.T, program string, arguments ...string) {
	t.Helper()
	if out, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, arguments, err, out)
	}
}
