package main

import (
	"errors"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// rowel is the program with all its commands.
var rowel = clitest.Program(run)

func TestMain(m *testing.M) {
	time.Local = time.UTC // tables show local times
	testscript.Main(isolated{m}, map[string]func(){"rowel": main})
}

// isolated runs the tests through clitest.Main. The commands of a script keep the script's environment.
type isolated struct{ *testing.M }

func (m isolated) Run() int { return clitest.Main(m.M) }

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
		"ROWEL_ADDR="+os.Getenv("ROWEL_ADDR"), "REFUSING="+clitest.RefusingAddress(t), "REFUSING2="+clitest.RefusingAddress(t))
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
