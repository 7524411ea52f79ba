package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestMain(m *testing.M) {
	time.Local = time.UTC // tables show local times
	testscript.Main(isolated{m}, map[string]func(){"rowel": main})
}

// isolated keeps the tests away from the user's login and cluster. It sets the environment once, because t.Setenv
// rules out parallel tests.
type isolated struct{ *testing.M }

func (m isolated) Run() int {
	dir, err := os.MkdirTemp("", "rowel-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	os.Setenv("ROWEL_ADDR", "unix:"+filepath.Join(dir, "none.sock"))
	os.Setenv("ROWEL_LOGIN", filepath.Join(dir, "login.json"))
	return m.M.Run()
}

// refusingAddress reserves a loopback port without listening on it, so connections to it are refused.
func refusingAddress(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*unix.SockaddrInet4).Port)
}

func TestScripts(t *testing.T) {
	t.Parallel()
	runScripts(t, "testdata/script")
}

func TestScriptsThatCompilePlugins(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	cache, err := exec.Command("go", "env", "GOCACHE", "GOMODCACHE").Output() // scripts have no home directory
	if err != nil {
		t.Fatal(err)
	}
	builds, modules, _ := strings.Cut(strings.TrimSpace(string(cache)), "\n")
	runScripts(t, "testdata/script/slow",
		"GOCACHE="+builds, "GOMODCACHE="+modules, "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
}

// runScripts runs the testscript files in dir. "exits CODE COMMAND..." checks an exit code, and $REFUSING and
// $REFUSING2 are addresses without a controller.
func runScripts(t *testing.T, dir string, variables ...string) {
	variables = append(variables,
		"ROWEL_ADDR="+os.Getenv("ROWEL_ADDR"), "REFUSING="+refusingAddress(t), "REFUSING2="+refusingAddress(t))
	testscript.Run(t, testscript.Params{
		Dir:  dir,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(env *testscript.Env) error {
			env.Vars = append(env.Vars, variables...)
			return nil
		},
	})
}

func exits(ts *testscript.TestScript, negated bool, args []string) {
	if negated || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("%v", err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("%s exited with %d, not %d", strings.Join(args[1:], " "), got, want)
	}
}

// testNow is the time on the clock of every test.
var testNow = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// result is what running the program gave.
type result struct {
	code           int
	stdout, stderr string
}

// rowel runs the program in this process. Without --address it finds no controller.
func rowel(t *testing.T, words ...string) result {
	t.Helper()
	return rowelReading(t, "", words...)
}

func rowelReading(t *testing.T, stdin string, words ...string) result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code := run(func() time.Time { return testNow }, append([]string{"rowel"}, words...), strings.NewReader(stdin), &stdout, &stderr)
	return result{code, stdout.String(), stderr.String()}
}

// ok fails the test unless the program said what it had to on standard output alone.
func (r result) ok(t *testing.T) string {
	t.Helper()
	if r.code != 0 || r.stderr != "" {
		t.Fatalf("exit code %d, stderr:\n%s", r.code, r.stderr)
	}
	return r.stdout
}

// fails fails the test unless the program ended with a code and said this on stderr.
func (r result) fails(t *testing.T, code int, saying string) {
	t.Helper()
	if r.code != code || !strings.Contains(r.stderr, saying) {
		t.Errorf("exit code %d, want %d; stderr %q, want %q in it", r.code, code, r.stderr, saying)
	}
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
