package plugin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tetratelabs/wazero"
	"golang.org/x/sys/cpu"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/plugin/meter"
)

// codeCache is the directory with one module's machine code and a checksum of it. wazero verifies only part of what it
// reads back, and would execute the rest or size its buffers by it.
type codeCache struct{ dir string }

const (
	buildPattern = "build-*"
	sealFile     = "sha256"
	meteredFile  = "metered.wasm" // metering takes as long as the rest of a cached load
)

func openCodeCache(root, sha string) codeCache { return codeCache{filepath.Join(root, sha)} }

// load returns an engine from the cached files, or an error unless they match their checksum.
func (c codeCache) load(ctx context.Context) (*engine, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	metered, err := os.ReadFile(filepath.Join(c.dir, meteredFile))
	if err != nil {
		return nil, fmt.Errorf("read the code cache: %w", err)
	}
	return c.compile(ctx, metered)
}

// store compiles a metered module in a temporary directory, then renames that into place. Processes that share the
// cache therefore never see, or delete, each other's unfinished work.
func (c codeCache) store(ctx context.Context, metered []byte) (*engine, error) {
	removeAbandonedBuilds(filepath.Dir(c.dir))
	dir, err := os.MkdirTemp(filepath.Dir(c.dir), buildPattern)
	if err != nil {
		return nil, fmt.Errorf("write the code cache: %w", err)
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, meteredFile), metered, 0o600); err != nil {
		return nil, fmt.Errorf("write the code cache: %w", err)
	}
	e, err := codeCache{dir}.compile(ctx, metered)
	if err != nil {
		return nil, err
	}
	renameErr := os.Rename(dir, c.dir)
	if renameErr != nil && c.check() != nil { // the existing entry is corrupt
		_ = os.RemoveAll(c.dir)
		_ = os.Rename(dir, c.dir) // after a failure, the next load compiles again
	}
	return e, nil
}

// lock waits while another process compiles the same module, and returns the function that unlocks. The lock only saves
// work, so it gives up on an error or after 20 seconds. waiting is called before and after each sleep.
func (c codeCache) lock(ctx context.Context, waiting func(bool)) (unlock func()) {
	name := strings.Replace(buildPattern, "*", filepath.Base(c.dir), 1)
	file, err := os.Create(filepath.Join(filepath.Dir(c.dir), name))
	if err != nil {
		return func() {}
	}
	for range 1000 {
		if ctx.Err() != nil {
			break
		}
		if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != unix.EWOULDBLOCK {
			break
		}
		waiting(true)
		_, _ = unix.Poll(nil, 20) // 20 ms of real time, also under a test's virtual clock
		waiting(false)
	}
	return func() {
		_ = os.Remove(file.Name())
		_ = file.Close()
	}
}

// removeAbandonedBuilds deletes the temporary directories of processes that were killed while compiling.
func removeAbandonedBuilds(root string) {
	dirs, _ := filepath.Glob(filepath.Join(root, buildPattern))
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err == nil && time.Since(info.ModTime()) > time.Hour {
			_ = os.RemoveAll(dir)
		}
	}
}

// compile returns an engine for a metered module, and updates the checksum if wazero has added machine code. It empties
// the cache if it fails.
func (c codeCache) compile(ctx context.Context, metered []byte) (*engine, error) {
	if ctx.Err() != nil { // wazero would create the directory again after its owner has removed it
		return nil, context.Cause(ctx)
	}
	ctx = context.WithoutCancel(ctx) // only a real failure may empty the cache
	cache, err := wazero.NewCompilationCacheWithDir(filepath.Join(c.dir, "code"))
	if err != nil {
		return nil, fmt.Errorf("open the code cache: %w", err)
	}
	before := c.files()
	e, err := newEngine(ctx, metered, cache)
	if err == nil && (len(before) == 0 || !slices.Equal(before, c.files())) { // another wazero adds its own file
		if err = c.seal(); err != nil {
			e.close(ctx)
		}
	}
	if err != nil {
		_ = os.RemoveAll(c.dir)
		return nil, err
	}
	if !c.fitsHost() {
		_ = os.WriteFile(filepath.Join(c.dir, hostFile()), nil, 0o600) // without it, the next load takes longer
	}
	return e, nil
}

// fitsHost reports whether the cache has machine code for this version of wazero and this CPU.
func (c codeCache) fitsHost() bool {
	_, err := os.Stat(filepath.Join(c.dir, hostFile()))
	return err == nil
}

// hostFile names the empty file that fitsHost looks for, after everything that wazero's own cache key depends on.
var hostFile = sync.OnceValue(func() string {
	key := fmt.Sprint(runtime.GOARCH,
		cpu.X86.HasSSE41, cpu.X86.HasBMI1, cpu.X86.HasBMI2, cpu.X86.HasPOPCNT, cpu.ARM64.HasATOMICS)
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, dependency := range build.Deps {
			if dependency.Path == "github.com/tetratelabs/wazero" {
				key += dependency.Version
			}
		}
	}
	return fmt.Sprintf("host-%.8x", sha256.Sum256([]byte(key)))
})

func (c codeCache) files() []string {
	names, _ := filepath.Glob(filepath.Join(c.dir, "code", "*", "*")) // the pattern is well formed
	return names
}

// check returns an error unless the files match their checksum.
func (c codeCache) check() error {
	want, err := os.ReadFile(filepath.Join(c.dir, sealFile))
	if err != nil {
		return fmt.Errorf("read the code cache's checksum: %w", err)
	}
	got, err := c.sum()
	if err != nil {
		return err
	}
	if got != string(want) {
		return fmt.Errorf("checksum mismatch in the code cache %s", c.dir)
	}
	return nil
}

// seal writes the checksum of the files.
func (c codeCache) seal() error {
	sum, err := c.sum()
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(c.dir, sealFile), []byte(sum), 0o600); err != nil {
		return fmt.Errorf("write the code cache's checksum: %w", err)
	}
	return nil
}

// sum hashes the meter's version and architecture, on which the metered module depends, and the names and contents of
// that module and the code files.
func (c codeCache) sum() (string, error) {
	hash := sha256.New()
	fmt.Fprintf(hash, "meter %d %s\n", meter.Version, runtime.GOARCH)
	for _, path := range append(c.files(), filepath.Join(c.dir, meteredFile)) {
		if err := hashFile(hash, path); err != nil {
			return "", fmt.Errorf("read the code cache: %w", err)
		}
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// hashFile writes a file's name, size and contents to hash, without holding the file in memory.
func hashFile(hash io.Writer, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	fmt.Fprintf(hash, "%q %d\n", info.Name(), info.Size())
	_, err = io.Copy(hash, file)
	return err
}
