package pmix

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/internal/environ"
)

//go:embed src/rowel-pmix.c
var source string

// ErrNoToolchain means that the C compiler or libpmix's development files are missing.
var ErrNoToolchain = errors.New("a C compiler and libpmix 2.2 or later are required (Debian: gcc, libpmix-dev)")

// toolchain is a compiler with the options that find libpmix.
type toolchain struct {
	compiler    string
	options     []string
	environment []string
}

// Build compiles the helper to the given path, which it replaces atomically. It uses cc and pkg-config from the
// environment's PATH.
func Build(ctx context.Context, environment []string, path string) error {
	tools, err := findToolchain(ctx, environment)
	if err != nil {
		return err
	}
	return tools.build(ctx, path)
}

func findToolchain(ctx context.Context, environment []string) (toolchain, error) {
	dirs := searchPath(environment)
	// The compiler needs a PATH to find its linker, even in a job that has none.
	environment = append(slices.Clip(environment), "PATH="+strings.Join(dirs, ":"))
	tools := toolchain{compiler: search("cc", dirs), environment: environment}
	if tools.compiler == "" {
		return tools, fmt.Errorf("no cc on PATH: %w", ErrNoToolchain)
	}
	query := exec.CommandContext(ctx, search("pkg-config", dirs), "--cflags", "--libs", "pmix")
	query.Env = environment
	if out, err := query.Output(); err == nil {
		tools.options = strings.Fields(string(out))
	} else if tools.options = systemOptions(); tools.options == nil {
		return tools, fmt.Errorf("pkg-config does not find pmix: %w", ErrNoToolchain)
	}
	// The helper runs without the job's LD_LIBRARY_PATH.
	for _, option := range tools.options {
		if dir, found := strings.CutPrefix(option, "-L"); found {
			tools.options = append(tools.options, "-Wl,-rpath,"+dir)
		}
	}
	return tools, nil
}

// systemOptions returns the compiler options for a libpmix in one of the usual places, or nil.
func systemOptions() []string {
	debian, _ := filepath.Glob("/usr/lib/*-linux-gnu*")
	for i := range debian {
		debian[i] += "/pmix2"
	}
	for _, prefix := range append(debian, "/usr/local", "/usr") {
		if _, err := os.Stat(prefix + "/include/pmix_server.h"); err == nil {
			return []string{"-I" + prefix + "/include", "-L" + prefix + "/lib", "-lpmix"}
		}
	}
	return nil
}

func (t toolchain) build(ctx context.Context, path string) error {
	dir, err := os.MkdirTemp(filepath.Dir(path), "."+Program)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	output := filepath.Join(dir, Program)
	// -rdynamic makes libpmix and its plugins call the helper's accept and recv.
	arguments := append([]string{"-O2", "-pthread", "-rdynamic", "-o", output, "-x", "c", "-"}, t.options...)
	compile := exec.CommandContext(ctx, t.compiler, arguments...)
	compile.Env, compile.Stdin = append(slices.Clip(t.environment), "TMPDIR="+dir), strings.NewReader(source)
	compile.WaitDelay = time.Second
	if out, err := compile.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %.1000s", t.compiler, err, bytes.TrimSpace(out))
	}
	return errors.Join(os.Chmod(output, 0o755), os.Rename(output, path))
}

// cached returns a helper that this user has built, and builds it if necessary.
func cached(ctx context.Context, environment []string, scratch string) (string, error) {
	tools, err := findToolchain(ctx, environment)
	if err != nil {
		return "", err
	}
	// Nodes with different systems can share a home directory.
	system, _ := os.ReadFile("/etc/os-release")
	sum := sha256.Sum256(fmt.Append(system, runtime.GOARCH, tools.compiler, tools.options, source))
	cache := environ.Get(environment, "XDG_CACHE_HOME")
	if home := environ.Get(environment, "HOME"); cache == "" && home != "" {
		cache = filepath.Join(home, ".cache")
	}
	err = errors.New("no writable cache directory: set XDG_CACHE_HOME")
	for _, parent := range []string{cache, scratch} {
		dir := filepath.Join(parent, "rowel", "pmix")
		if !filepath.IsAbs(parent) || os.MkdirAll(dir, 0o700) != nil || !private(dir) {
			continue
		}
		path := filepath.Join(dir, fmt.Sprintf("%s-%x", Program, sum[:8]))
		if !private(path) {
			if err = tools.build(ctx, path); err != nil {
				continue
			}
		}
		if _, err = exec.LookPath(path); err == nil { // fails on a file system that is mounted noexec
			return path, nil
		}
	}
	return "", err
}

// private reports whether a file exists and only this user can change it.
func private(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().Perm()&0o022 == 0 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}
