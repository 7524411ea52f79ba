// Package clitest runs command lines in the test's process, as package main does, and has a fake controller for them.
// The tests of package main and of the commands' packages use it. For a real controller, see package devtest.
package clitest

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
	"github.com/rowelhq/rowel/core/buildinfo"
)

// Now is the time on the clock of every test.
var Now = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// Main runs a package's tests in UTC, and returns their exit code. It keeps them away from the user's login and
// cluster. It sets the environment once, because t.Setenv rules out parallel tests.
func Main(m *testing.M) int {
	time.Local = time.UTC // tables show local times
	dir, err := os.MkdirTemp("", "rowel-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	os.Setenv("ROWEL_ADDR", "unix:"+filepath.Join(dir, "none.sock"))
	os.Setenv("ROWEL_LOGIN", filepath.Join(dir, "login.json"))
	return m.Run()
}

// Program executes a command line, which begins with the program's name, and returns the exit code.
type Program func(now command.Clock, words []string, stdin io.Reader, stdout, stderr io.Writer) int

// NewProgram returns rowel with only some commands, which it constructs again for each command line.
func NewProgram(commands func(now command.Clock) []*cli.Command) Program {
	return func(now command.Clock, words []string, stdin io.Reader, stdout, stderr io.Writer) int {
		app := command.NewApp(buildinfo.Version(""), remote.GlobalFlags(), commands(now))
		command.UseSite(app, remote.SiteOptions)
		app.Reader, app.Writer, app.ErrWriter = stdin, stdout, stderr
		return command.RunWith(app, words[1:], slurmcmd.TranslateFailure)
	}
}

// Run runs the program in this process. Without --address it finds no controller.
func (p Program) Run(t *testing.T, words ...string) Result {
	t.Helper()
	return p.RunReading(t, "", words...)
}

// RunReading is Run with a text on standard input.
func (p Program) RunReading(t *testing.T, stdin string, words ...string) Result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	now := func() time.Time { return Now }
	code := p(now, append([]string{"rowel"}, words...), strings.NewReader(stdin), &stdout, &stderr)
	return Result{code, stdout.String(), stderr.String()}
}

// Result is what running the program gave.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// OK fails the test unless the program said what it had to on standard output alone.
func (r Result) OK(t *testing.T) string {
	t.Helper()
	if r.Code != 0 || r.Stderr != "" {
		t.Fatalf("exit code %d, stderr:\n%s", r.Code, r.Stderr)
	}
	return r.Stdout
}

// Fails fails the test unless the program ended with a code and said this on stderr.
func (r Result) Fails(t *testing.T, code int, saying string) {
	t.Helper()
	if r.Code != code || !strings.Contains(r.Stderr, saying) {
		t.Errorf("exit code %d, want %d; stderr %q, want %q in it", r.Code, code, r.Stderr, saying)
	}
}

// WriteFile writes a file and returns its path.
func WriteFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// RefusingAddress reserves a loopback port without listening on it, so connections to it are refused.
func RefusingAddress(t *testing.T) string {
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
