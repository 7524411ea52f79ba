package scaffold

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Built is what came of a build.
type Built struct {
	File   string
	Bytes  int64
	SHA256 string // hex
	Go     string // the toolchain, such as "go1.26.8" or "rustc 1.90.0"
}

// Build builds the Go or Rust code in a directory to a plugin's file, with function names for stack traces, and without
// paths, so that equal Go sources give equal bytes. What the compiler says goes to output. An error is
// Invalid if the module does not build, and Unavailable if there is no toolchain.
func Build(ctx context.Context, dir, to string, output io.Writer) (Built, error) {
	if isRust(dir) {
		return buildRust(ctx, dir, to, output)
	}
	tool, err := findGo()
	if err != nil {
		return Built{}, err
	}
	if to, err = filepath.Abs(to); err != nil {
		return Built{}, core.Errorf(core.Invalid, "find the file to build: %w", err)
	}
	if found, err := filepath.Glob(filepath.Join(dir, "*.go")); err != nil || len(found) == 0 {
		return Built{}, core.Errorf(core.Invalid, "no Go files in %s: build the plugin with its own language's tools", dir)
	}
	build := exec.CommandContext(ctx, tool, "build", "-buildmode=c-shared", "-trimpath", "-buildvcs=false", "-ldflags=-w", "-o", to, ".")
	build.Dir, build.Stdout, build.Stderr = dir, output, output
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if err := build.Run(); err != nil {
		return Built{}, core.Errorf(core.Invalid, "the plugin in %s does not build: %w", dir, err)
	}
	module, err := os.ReadFile(to)
	if err != nil {
		return Built{}, core.Errorf(core.Invalid, "read the built module: %w", err)
	}
	version := exec.CommandContext(ctx, tool, "env", "GOVERSION")
	version.Dir = dir
	said, err := version.Output()
	if err != nil {
		return Built{}, core.Errorf(core.Unavailable, "get the version of %s: %w", tool, err)
	}
	sum := sha256.Sum256(module)
	return Built{File: to, Bytes: int64(len(module)), SHA256: hex.EncodeToString(sum[:]), Go: strings.TrimSpace(string(said))}, nil
}

// Test runs the tests of the Go or Rust code in a directory, with more in their environment, and what they say going to
// output. An error is Invalid if one fails, and Unavailable if there is no toolchain.
func Test(ctx context.Context, dir string, environment []string, output io.Writer) error {
	var err error
	tool, args := "cargo", []string{"test", "--quiet"}
	if isRust(dir) {
		_, err = rustVersion(ctx, dir)
	} else {
		args = []string{"test", "-count=1", "."}
		tool, err = findGo()
	}
	if err != nil {
		return err
	}
	test := exec.CommandContext(ctx, tool, args...)
	test.Dir, test.Stdout, test.Stderr = dir, output, output
	test.Env = append(os.Environ(), environment...)
	if err := test.Run(); err != nil {
		return core.Errorf(core.Invalid, "the tests in %s fail: %w", dir, err)
	}
	return nil
}

// findGo looks for the toolchain on PATH, and then where its installer puts it.
func findGo() (string, error) {
	if tool, err := exec.LookPath("go"); err == nil {
		return tool, nil
	}
	for _, root := range []string{os.Getenv("GOROOT"), "/usr/local/go", "/usr/lib/go"} {
		tool := filepath.Join(root, "bin", "go")
		if info, err := os.Stat(tool); root != "" && err == nil && info.Mode().IsRegular() {
			return tool, nil
		} else if err != nil && !errors.Is(err, os.ErrNotExist) {
			return "", core.Errorf(core.Unavailable, "look for Go: %w", err)
		}
	}
	return "", core.Errorf(core.Unavailable, "no Go toolchain on PATH or in /usr/local/go: install %s or newer from https://go.dev/dl", strings.TrimPrefix(runtime.Version(), "devel "))
}
