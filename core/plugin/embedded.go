package plugin

import (
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

//go:embed embedded
var embedded embed.FS

var defaultModule = sync.OnceValue(func() []byte {
	module, _ := Shipped{}.Module(context.Background(), DefaultPolicy)
	return module
})

// Embedded returns the module of the default policy. In a binary built without `make`, the first call may compile
// it, and the result is nil if that fails: [Shipped.Module] gives the reason. The caller must not change the module.
func Embedded() []byte { return defaultModule() }

// prebuilt returns the module that `make` built with this binary, or nil. The default policy is embedded. The others
// are files, found relative to the executable in bin/plugins or /usr/lib/rowel/plugins.
func prebuilt(name string) []byte {
	var dirs []string
	if executable, err := os.Executable(); err == nil {
		bin := filepath.Dir(executable)
		dirs = []string{filepath.Join(bin, "plugins"), filepath.Join(bin, "../lib/rowel/plugins")}
	}
	return findPrebuilt(embedded, dirs, name)
}

// findPrebuilt ignores modules whose sources have changed since `make` ran, and files that it did not build.
func findPrebuilt(built fs.FS, dirs []string, name string) []byte {
	checksum := func(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
	list, _ := fs.ReadFile(built, "embedded/SHA256SUMS") // absent without make
	sums := map[string]string{}
	for line := range strings.Lines(string(list)) {
		sum, file, _ := strings.Cut(strings.TrimSpace(line), "  ")
		source, isSource := shippedSources()[file]
		if isSource && checksum(source) != sum {
			return nil
		}
		sums[file] = sum
	}
	file := name + ".wasm"
	if module, err := fs.ReadFile(built, "embedded/"+file); err == nil {
		return module
	}
	want, listed := sums["bin/plugins/"+file]
	if !listed {
		return nil
	}
	for _, dir := range dirs {
		if module, err := os.ReadFile(filepath.Join(dir, file)); err == nil && checksum(module) == want {
			return module
		}
	}
	return nil
}
