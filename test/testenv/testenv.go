// Package testenv declares the requirements and the tier of a test, and builds the programs that tests share.
//
// A missing requirement skips the test with a reason, which `make test` lists at its end. In CI (the environment
// variable CI is true) it fails the test, so that no test disappears unnoticed. Only tests import this package.
package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Missing ends a test whose requirement is not met. The message completes the sentence "requires ...".
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := "requires " + fmt.Sprintf(format, args...)
	switch strings.ToLower(os.Getenv("CI")) {
	case "", "0", "false":
		logSkip(t, reason)
		t.Skip(reason)
	default:
		t.Fatal(reason + " (CI is set, so the test fails instead of being skipped)")
	}
}

// logSkip appends "REASON<tab>PACKAGE TEST" to the file that ROWEL_SKIP_LOG names, for test/list-skips.sh.
func logSkip(t testing.TB, reason string) {
	path := os.Getenv("ROWEL_SKIP_LOG")
	if path == "" {
		return
	}
	root, _ := SourceDir()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err == nil {
		oneLine := strings.Join(strings.Fields(reason), " ")
		_, err = fmt.Fprintf(file, "%s\t%s %s\n", oneLine, strings.TrimPrefix(startDir, root+"/"), t.Name())
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		t.Errorf("record the skipped test: %v", err)
	}
}

// Root requires the superuser. The purpose completes the sentence "requires root to ...".
func Root(t testing.TB, purpose string) {
	t.Helper()
	if os.Geteuid() != 0 {
		Missing(t, "root to %s", purpose)
	}
}

// Program requires a program on PATH and returns its path.
func Program(t testing.TB, name, debianPackage string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, "%s on PATH (Debian package %s)", name, debianPackage)
	}
	return path
}

// Slow leaves a test out of `make test-short`. Use it for tests that take more than about a second.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow test: run make test")
	}
}

// Sequential marks a long test that runs in one goroutine, where the race detector finds nothing and takes seven times
// as long. `make test RACE=1` runs such a test's package twice: whole without the detector, and the other tests with it.
func Sequential(t testing.TB) {
	t.Helper()
	if os.Getenv("ROWEL_SKIP_SEQUENTIAL") != "" {
		t.Skip("runs without the race detector, in make test-packages")
	}
}
