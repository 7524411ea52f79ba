// Package testguest builds WebAssembly plugins for tests and shares their machine code across tests, packages and
// runs. Only tests import this package.
package testguest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

// builds maps a package directory to a function that builds it once.
var builds sync.Map

// File builds the Go plugin in dir, a path from the root of the source tree such as "test/testdata/policies/mode",
// and returns its .wasm file. Go links it again only if a source changed. Callers must not change the file or write
// beside it.
func File(t testing.TB, dir string) string {
	t.Helper()
	build, _ := builds.LoadOrStore(dir, sync.OnceValues(func() (string, error) {
		return testenv.Build(filepath.Join("guests", dir+".wasm"), []string{"GOFLAGS=", "GOOS=wasip1", "GOARCH=wasm"},
			"-toolexec=env GOGC=off GOMEMLIMIT=1GiB", "-buildmode=c-shared", "-trimpath", "-ldflags=-w", "./"+dir)
	}))
	file, err := build.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Module returns the contents of File.
func Module(t testing.TB, dir string) []byte {
	t.Helper()
	module, err := os.ReadFile(File(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	return module
}

// maxCodeAge bounds the size of the code cache, which gains entries with every change to the SDK.
const maxCodeAge = 7 * 24 * time.Hour

var codeCache = sync.OnceValues(func() (string, error) {
	root, err := testenv.CacheDir()
	if err != nil {
		return "", err
	}
	name, err := codeCacheName()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, name)
	entries, _ := os.ReadDir(dir) // absent in the first run
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > maxCodeAge {
			_ = os.RemoveAll(filepath.Join(dir, entry.Name()))
		}
	}
	return dir, os.MkdirAll(dir, 0o700)
})

// codeCacheName gives the tests below core/, which run plugins in their own process, a cache of their own. Their
// binaries do not know wazero's version, so wazero would neither find the code that rowel compiled nor notice an upgrade.
func codeCacheName() (string, error) {
	if !strings.HasPrefix(testenv.PackageDir(), "core/") {
		return "machine-code", nil
	}
	source, _ := testenv.SourceDir() // PackageDir has found it
	modules, err := os.ReadFile(filepath.Join(source, "go.mod"))
	wazero := regexp.MustCompile(`wazero v\S+`).FindString(string(modules))
	return "machine-code-" + strings.ReplaceAll(wazero, " ", "-"), err
}

// CodeCache returns the shared directory for plugin.Config.CacheDir. Tests of compilation or of the cache itself use
// a directory of their own. So do agents, which delete the code of all modules but their own.
func CodeCache(t testing.TB) string {
	t.Helper()
	dir, err := codeCache()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// LinkCodeCache makes path a symbolic link to CodeCache, unless it exists. A controller uses DATA_DIR/cache.
func LinkCodeCache(t testing.TB, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(CodeCache(t), path); err != nil && !errors.Is(err, fs.ErrExist) {
		t.Fatal(err)
	}
}
