// Package testenv declares the requirements and the tier of a test, and builds the programs that tests share.
//
// Under -short, as in `make test`, a test with a requirement is skipped like a slow one. Otherwise a missing
// requirement skips the test with a reason, which `make test-all` lists at its end. In CI (the environment variable CI
// is true) it fails the test, so that no test disappears unnoticed. Only tests import this package.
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
	Slow(t)
	reason := "requires " + fmt.Sprintf(format, args...)
	switch strings.ToLower(os.Getenv("CI")) {
	case "", "0", "false":
		logSkip(t, reason)
		t.Skip(reason)
	default:
		t.Fatal(reason + " (CI is set, so the test fails instead of being skipped)")
	}
}

// Optional skips a test that belongs to a longer suite, also in CI. The reason completes the sentence "requires ...".
func Optional(t testing.TB, reason string) {
	t.Helper()
	Slow(t)
	logSkip(t, "requires "+reason)
	t.Skip("requires " + reason)
}

// logSkip appends "REASON<tab>PACKAGE TEST" to the file that ROWEL_SKIP_LOG names, for test/scripts/list-skips.sh.
func logSkip(t testing.TB, reason string) {
	oneLine := strings.Join(strings.Fields(reason), " ")
	appendLine(t, os.Getenv("ROWEL_SKIP_LOG"), fmt.Sprintf("%s\t%s %s", oneLine, PackageDir(), t.Name()))
}

// PackageDir returns the directory of the running tests, relative to the root of the source tree.
func PackageDir() string {
	root, _ := SourceDir()
	return strings.TrimPrefix(startDir, root+"/")
}

// appendLine adds a line to a file that all test processes share. Without a path it does nothing.
func appendLine(t testing.TB, path, line string) {
	if path == "" {
		return
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err == nil {
		_, err = fmt.Fprintln(file, line)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		t.Errorf("record the skipped test: %v", err)
	}
}

// Root requires the superuser. The purpose completes the sentence "requires root to ...".
func Root(t testing.TB, purpose string) {
	t.Helper()
	Slow(t)
	if os.Geteuid() != 0 {
		Missing(t, "root to %s", purpose)
	}
}

// Program requires a program on PATH and returns its path.
func Program(t testing.TB, name, debianPackage string) string {
	t.Helper()
	Slow(t)
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, "%s on PATH (Debian package %s)", name, debianPackage)
	}
	return path
}
