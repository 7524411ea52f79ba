package testenv

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

// slowLog is the file in which `make test` collects the tests that it skips. `make test-slow` runs exactly those, so
// every test runs in one of the two. The variable is read before a test can change the environment.
var slowLog = os.Getenv("ROWEL_SLOW_LOG")

// Slow skips a test under -short, and leaves it to `make test-all`. Use it for tests that take more than about a
// second. A test that declares a requirement need not call it.
func Slow(t testing.TB) {
	t.Helper()
	if !testing.Short() {
		return
	}
	test, _, _ := strings.Cut(t.Name(), "/")
	appendLine(t, slowLog, fmt.Sprintf("./%s %s", PackageDir(), test))
	t.Skip("not a quick test: run it without -short")
}

// Timed skips a test that asserts a duration, unless the -run pattern contains "Timed". Such a test needs an idle
// machine, which `go test ./...` does not leave.
func Timed(t testing.TB) {
	t.Helper()
	if !strings.Contains(flag.Lookup("test.run").Value.String(), "Timed") {
		t.Skip("requires an idle machine: run make test-timed, or pass -run TestTimed")
	}
}

// Sequential does nothing.
//
// Deprecated: the race detector's tests are selected by package. Use Slow for a long test.
func Sequential(testing.TB) {}
