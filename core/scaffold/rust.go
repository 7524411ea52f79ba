package scaffold

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
)

const rustTarget = "wasm32-unknown-unknown"

// isRust reports whether a directory holds a Rust plugin.
func isRust(dir string) bool {
	_, cargo := os.Stat(filepath.Join(dir, "Cargo.toml"))
	_, goMod := os.Stat(filepath.Join(dir, "go.mod"))
	return cargo == nil && goMod != nil
}

// renderRust returns the files of a new crate, without the SDK.
func (m *Module) renderRust() (map[string][]byte, error) {
	if m.Kind == core.PluginGate {
		return nil, core.Errorf(core.Invalid, "the Rust SDK has no rule that judges all jobs in one function: use the kind rule, or --lang go")
	}
	values, kind := *m, string(m.Kind)
	if values.SDK = sdkDir; m.SDK != "" {
		values.SDK = filepath.Join(m.SDK, "sdk", "rust")
	}
	files, err := renderTemplates(values,
		"template/rust/*.tmpl", "template/rust/"+kind+"/*.tmpl", "template/"+kind+"/schema.json.tmpl")
	if err != nil {
		return nil, err
	}
	files["src/lib.rs"] = files["lib.rs"]
	delete(files, "lib.rs")
	return files, nil
}

// rustSDK returns the files of sdkDir.
func rustSDK() (map[string][]byte, error) {
	files := map[string][]byte{}
	err := fs.WalkDir(sdk.RustSource, "rust", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[strings.TrimPrefix(name, "rust/")], err = sdk.RustSource.ReadFile(name)
		}
		return err
	})
	return files, err
}

func updateRustSDK(dir string) error {
	path := filepath.Join(dir, "Cargo.toml")
	manifest, err := os.ReadFile(path)
	if err != nil {
		return core.Errorf(core.Invalid, "update the SDK: %w", err)
	}
	if !bytes.Contains(manifest, []byte(sdkDir)) {
		return core.Errorf(core.Invalid, "%s uses no copy of the SDK: add the dependency rowel = { path = %q } first", path, sdkDir)
	}
	files, err := rustSDK()
	if err == nil {
		err = replaceDir(filepath.Join(dir, sdkDir), files)
	}
	if err != nil {
		return core.Errorf(core.Invalid, "update the SDK: %w", err)
	}
	return nil
}

func buildRust(ctx context.Context, dir, to string, output io.Writer) (Built, error) {
	version, err := rustVersion(ctx, dir)
	if err != nil {
		return Built{}, err
	}
	// The linker demangles the function names, for stack traces.
	build := exec.CommandContext(ctx, "cargo", "rustc", "--quiet", "--lib", "--release", "--target", rustTarget,
		"--message-format=json-render-diagnostics", "--", "-Clink-arg=--demangle")
	build.Dir, build.Stderr = dir, output
	messages, err := build.Output()
	if err != nil {
		return Built{}, core.Errorf(core.Invalid, "the plugin in %s does not build: %w", dir, err)
	}
	artifact := wasmArtifact(messages)
	if artifact == "" {
		return Built{}, core.Errorf(core.Invalid, `the crate in %s builds no module: set crate-type = ["cdylib"]`, dir)
	}
	module, err := os.ReadFile(artifact)
	if err == nil {
		to, err = filepath.Abs(to)
	}
	if err == nil {
		err = os.WriteFile(to, module, 0o666)
	}
	if err != nil {
		return Built{}, core.Errorf(core.Invalid, "write the plugin: %w", err)
	}
	return Built{File: to, Bytes: int64(len(module)), SHA256: fmt.Sprintf("%x", sha256.Sum256(module)), Go: version}, nil
}

// wasmArtifact returns the last module that Cargo's JSON messages name, or "".
func wasmArtifact(messages []byte) (file string) {
	for line := range bytes.Lines(messages) {
		var message struct{ Filenames []string }
		_ = json.Unmarshal(line, &message) // macros can print other lines
		for _, name := range message.Filenames {
			if strings.HasSuffix(name, ".wasm") {
				file = name
			}
		}
	}
	return file
}

// rustVersion returns the compiler's version, or an Unavailable error if a part of the toolchain is missing.
func rustVersion(ctx context.Context, dir string) (string, error) {
	_, err := exec.LookPath("cargo")
	rustc := func(args ...string) string {
		var out []byte
		if err == nil {
			cmd := exec.CommandContext(ctx, "rustc", args...)
			cmd.Dir = dir // rustup selects the toolchain by directory
			out, err = cmd.Output()
		}
		return strings.TrimSpace(string(out))
	}
	version, _, _ := strings.Cut(rustc("--version"), " (")
	libraries := rustc("--print", "target-libdir", "--target", rustTarget)
	if err != nil {
		return "", core.Errorf(core.Unavailable, "no Rust toolchain: %w; install one from https://rustup.rs", err)
	}
	if _, err := os.Stat(libraries); err != nil {
		return "", core.Errorf(core.Unavailable, "%s has no WebAssembly target: run \"rustup target add %s\"", version, rustTarget)
	}
	return version, nil
}
