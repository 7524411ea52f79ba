package planted

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// trial runs tests against faults until its context ends.
type trial struct {
	t        *testing.T
	ctx      context.Context
	root     string
	overlays overlays
	faults   int            // how many have a switch
	only     *regexp.Regexp // chooses tests by name

	traces map[string][]trace // by directory, the quickest first; only the test's goroutine
}

// binary is a package's tests with the switches.
type binary struct{ dir, path string }

// trace is a test's run without a fault.
type trace struct {
	binary
	test    string
	took    time.Duration
	reached []byte // by the ID of the fault
}

// try returns the faults that a test in the directory catches, and those that none does. The others were not tried in time.
func (tr *trial) try(dir string, faults []fault) (caught, survived []fault) {
	traces := tr.tracesOf(dir)
	isCaught, isTried := make([]bool, len(faults)), make([]bool, len(faults))
	tr.each(len(faults), func(i int) {
		isCaught[i] = slices.ContainsFunc(traces, func(test trace) bool { return tr.catches(test, faults[i]) })
		isTried[i] = tr.ctx.Err() == nil
	})
	for i, f := range faults {
		if isTried[i] && isCaught[i] {
			caught = append(caught, f)
		} else if isTried[i] {
			survived = append(survived, f)
		}
	}
	return caught, survived
}

// tryFurther returns the faults that a test in the directory catches in time. It gives all faults to the quickest test
// first, so that those which survive slow tests do not use up the time of the others.
func (tr *trial) tryFurther(dir string, faults []fault) (caught []fault) {
	isCaught := make([]bool, len(faults))
	for _, test := range tr.tracesOf(dir) {
		tr.each(len(faults), func(i int) {
			isCaught[i] = isCaught[i] || (tr.catches(test, faults[i]) && tr.ctx.Err() == nil)
		})
	}
	for i, f := range faults {
		if isCaught[i] {
			caught = append(caught, f)
		}
	}
	return caught
}

func (tr *trial) catches(test trace, f fault) bool {
	if test.reached[f.id] == 0 {
		return false
	}
	variable := fmt.Sprint("PLANTED_FAULT=", f.id)
	_, err := tr.run(test.binary, 5*test.took+5*time.Second, variable, "-test.failfast", "-test.run", "^"+test.test+"$")
	return err != nil
}

// tracesOf compiles the tests of a directory, and runs each alone to see which faults it reaches.
func (tr *trial) tracesOf(dir string) []trace {
	if traces, known := tr.traces[dir]; known {
		return traces
	}
	b := binary{dir: filepath.Join(tr.root, dir), path: filepath.Join(tr.t.TempDir(), "tests")}
	names := tr.compile(b, tr.overlays.of(dir))
	traces := make([]trace, len(names))
	tr.each(len(names), func(i int) { traces[i] = tr.trace(b, names[i]) })
	traces = slices.DeleteFunc(traces, func(test trace) bool { return test.reached == nil })
	slices.SortFunc(traces, func(a, b trace) int { return cmp.Compare(a.took, b.took) })
	tr.traces[dir] = traces
	return traces
}

// compile writes the binary and returns the names of its chosen tests.
func (tr *trial) compile(b binary, overlay string) []string {
	if tests, _ := filepath.Glob(filepath.Join(b.dir, "*_test.go")); len(tests) == 0 {
		return nil
	}
	compile := command(tr.ctx, tr.root, "go", "test", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-c", "-o", b.path, b.dir)
	out, err := compile.CombinedOutput()
	if err == nil {
		out, err = tr.run(b, time.Minute, "PLANTED_FAULT=0", "-test.list", "^(Test|Fuzz|Example)")
	}
	if tr.ctx.Err() != nil {
		return nil
	}
	if err != nil {
		tr.t.Fatalf("list the tests in %s: %v\n%s", b.dir, err, out)
	}
	return slices.DeleteFunc(strings.Fields(string(out)), func(name string) bool { return !tr.only.MatchString(name) })
}

// trace returns the zero value for a test that fails without a fault, because its failures would prove nothing.
func (tr *trial) trace(b binary, test string) trace {
	marks := b.path + "." + test
	if err := os.WriteFile(marks, make([]byte, tr.faults+1), 0o600); err != nil {
		tr.t.Error(err)
		return trace{}
	}
	began := time.Now()
	out, err := tr.run(b, time.Hour, "PLANTED_MARKS="+marks, "-test.run", "^"+test+"$")
	took := time.Since(began)
	if err != nil {
		if tr.ctx.Err() == nil {
			tr.t.Logf("%s is left out, because it fails without a fault:\n%.2000s", test, out)
		}
		return trace{}
	}
	reached, err := os.ReadFile(marks)
	if err != nil {
		tr.t.Error(err)
	}
	return trace{binary: b, test: test, took: took, reached: reached}
}

// run bounds the time and the memory of the tests, because a fault may make a loop endless.
func (tr *trial) run(b binary, limit time.Duration, variable string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(tr.ctx, limit)
	defer cancel()
	tests := command(ctx, b.dir, append([]string{"prlimit", "--data=4000000000", b.path}, args...)...)
	tests.Env = append(os.Environ(), variable)
	return tests.CombinedOutput()
}

// command returns a command whose children end with it when the context ends.
func command(ctx context.Context, dir string, argv ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, argv[0], argv[1:]...)
	c.Dir = dir
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	c.WaitDelay = time.Second
	return c
}

// each calls work for the numbers below n, one on each core at a time, until the context ends.
func (tr *trial) each(n int, work func(i int)) {
	cores := make(chan struct{}, runtime.GOMAXPROCS(0))
	var all sync.WaitGroup
	for i := 0; i < n && tr.ctx.Err() == nil; i++ {
		cores <- struct{}{}
		all.Go(func() {
			work(i)
			<-cores
		})
	}
	all.Wait()
}
