package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// startDir is the package directory of the running tests, read before a test can change it.
var startDir, _ = os.Getwd()

// SourceDir returns the root of the source tree.
func SourceDir() (string, error) {
	for dir := startDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "test", "testenv")); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%s is outside the source tree: run the tests in their package directory", startDir)
}

// CacheDir returns a directory that all test runs of this user share. Name an entry after its content: other
// checkouts use the directory too. It can be deleted between runs.
func CacheDir() (string, error) {
	var problems error
	user, _ := os.UserCacheDir()
	for _, parent := range []string{user, os.Getenv("GOCACHE")} {
		if !filepath.IsAbs(parent) {
			continue
		}
		dir := filepath.Join(parent, "rowel-test")
		err := os.MkdirAll(dir, 0o700)
		if err == nil {
			return dir, nil
		}
		problems = errors.Join(problems, err)
	}
	return "", errors.Join(errors.New("no cache directory: set XDG_CACHE_HOME to a writable directory"), problems)
}

// Lock waits for an exclusive lock on path, among goroutines and processes, and returns the function that releases it.
func Lock(path string) (unlock func(), err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	file, err := os.Create(path + ".lock")
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), file.Close())
	}
	return func() { _ = file.Close() }, nil
}

// Build runs `go build args...` in the root of the source tree, with env added to the environment, and returns the
// output file, bin/test/NAME. Go links it again only if a source changed. Callers must not change the file.
func Build(name string, env []string, args ...string) (string, error) {
	root, err := SourceDir()
	if err != nil {
		return "", err
	}
	output := filepath.Join(root, "bin", "test", name)
	unlock, err := Lock(output)
	if err != nil {
		return "", err
	}
	defer unlock()
	dir := root
	if len(args) > 1 && args[0] == "-C" { // go accepts it only as the first flag
		dir, args = filepath.Join(root, args[1]), args[2:]
	}
	build := exec.Command("go", append([]string{"build", "-buildvcs=false", "-o", output}, args...)...)
	build.Dir, build.Env = dir, append(os.Environ(), env...)
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", name, err, out)
	}
	return output, nil
}

var buildBinary = sync.OnceValues(func() (string, error) {
	lite, err := Build("rowel-lite", nil, "-ldflags=-w", "./cmd/rowel/rowel-lite")
	if err != nil {
		return "", err
	}
	id, err := exec.Command("go", "run", "cmd/buildid", lite).Output()
	if err != nil {
		return "", fmt.Errorf("read the build ID of %s: %w", lite, err)
	}
	const variable = "github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite/redirect.buildID" // as in deploy/build.mk
	return Build("rowel", nil, "-ldflags=-w -X "+variable+"="+strings.TrimSpace(string(id)), "./cmd/rowel")
})

// BuildBinary is Binary for TestMain.
func BuildBinary() (string, error) { return buildBinary() }

// Binary returns the rowel binary of this source tree. Its rowel-lite is in the same directory.
func Binary(t testing.TB) string {
	t.Helper()
	path, err := buildBinary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}
