// Package guestbuild compiles Go plugins from in-memory sources to WebAssembly with the user's Go, and caches
// the modules. Package plugin uses it for shipped plugins that were not built in advance.
package guestbuild

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Builder builds the main packages of one Go module. Any number of goroutines and processes can share its cache.
type Builder struct {
	// Files is the module, including go.mod, by slash-separated path.
	Files map[string][]byte
	// CacheDirs are candidates for the cache. The first that is private and writable takes new modules.
	CacheDirs []string
}

// buildFlags are those of `make plugins`, so that equal sources and Go versions give equal bytes.
var buildFlags = []string{"-buildmode=c-shared", "-trimpath", "-buildvcs=false", "-ldflags=-w"}

// Cached returns the module that Build would take from the cache, or nil.
func (b Builder) Cached(ctx context.Context, pkg string) []byte {
	tool, _ := findToolchain(ctx, b.Files["go.mod"]) // without one, any version matches
	return readCache(b.CacheDirs, b.key(pkg), tool.version)
}

// Build returns the module of the main package in the directory pkg, from the cache if possible. Without a usable Go
// it accepts a module that any Go version built from the same sources.
func (b Builder) Build(ctx context.Context, pkg string) ([]byte, error) {
	key := b.key(pkg)
	tool, err := findToolchain(ctx, b.Files["go.mod"])
	if module := readCache(b.CacheDirs, key, tool.version); module != nil {
		return module, nil
	}
	if err != nil {
		return nil, err
	}
	work, cache, err := makeWorkDir(b.CacheDirs)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	source, output := filepath.Join(work, "source"), filepath.Join(work, "module.wasm")
	if err := b.extract(source); err != nil {
		return nil, fmt.Errorf("write the sources: %w", err)
	}
	args := slices.Concat([]string{"build"}, buildFlags, []string{"-o", output, "./" + pkg})
	env := tool.buildEnv(work, cache)
	_, err = runGo(ctx, tool.path, source, env, args...)
	if err != nil && strings.Contains(err.Error(), "GOPROXY=off") { // a dependency is not in the module cache
		if err = tool.download(ctx, source, pkg, env); err == nil {
			_, err = runGo(ctx, tool.path, source, env, args...)
		}
	}
	if err != nil {
		return nil, err
	}
	module, err := os.ReadFile(output)
	if err != nil {
		return nil, fmt.Errorf("read the output of %s build: %w", tool.path, err)
	}
	// A failure here only costs another build.
	_ = os.Rename(output, filepath.Join(cache, entryName(key, tool.version, module)))
	pruneCache(cache)
	return module, nil
}

// key identifies all inputs of a build except the Go version.
func (b Builder) key(pkg string) string {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q %q\n", pkg, buildFlags)
	for _, name := range slices.Sorted(maps.Keys(b.Files)) {
		fmt.Fprintf(hash, "%q %d\n%s", name, len(b.Files[name]), b.Files[name])
	}
	return fmt.Sprintf("%s_%x", filepath.Base(pkg), hash.Sum(nil)[:12])
}

func (b Builder) extract(dir string) error {
	for name, content := range b.Files {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(file, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
