package scaffold

import (
	"errors"
	"fmt"
	"go/version"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"
	"golang.org/x/mod/modfile"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
)

// sdkDir holds a plugin's copy of the SDK. It is a module of its own behind a replace directive, so that `go get` and
// `go mod tidy` never look for it on the network.
const sdkDir = "rowel-sdk"

// goSDK returns the files of sdkDir.
func goSDK() (map[string][]byte, error) {
	files := map[string][]byte{"go.mod": fmt.Appendf(nil,
		"// `rowel plugin update-sdk` replaces this directory. Do not edit it.\nmodule %s\n\ngo %s\n", sdkModule, goVersion)}
	err := fs.WalkDir(sdk.Source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(name, "_test.go") || name == "source.go" {
			return err
		}
		files["sdk/"+name], err = fs.ReadFile(sdk.Source, name)
		return err
	})
	return files, err
}

// UpdateSDK replaces the copy of the SDK in a plugin's directory with the one in this binary. It returns a
// command that the author still has to run, or "".
func UpdateSDK(dir string) (next string, err error) {
	if isRust(dir) {
		return "", updateRustSDK(dir)
	}
	path := filepath.Join(dir, "go.mod")
	goMod, err := pointAtCopy(path)
	if err != nil {
		return "", err
	}
	goMod, err = raiseGoVersion(path, goMod)
	if err != nil {
		return "", err
	}
	files, err := goSDK()
	if err != nil {
		return "", err
	}
	if err := replaceDir(filepath.Join(dir, sdkDir), files); err != nil {
		return "", core.Errorf(core.Invalid, "update the SDK: %w", err)
	}
	if err := renameio.WriteFile(path, goMod, 0o666); err != nil {
		return "", core.Errorf(core.Invalid, "update the SDK: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "vendor")); err == nil {
		return "go mod vendor", nil
	}
	return "", nil
}

// pointAtCopy returns a go.mod with the replace directive for sdkDir. It refuses a module that gets the SDK elsewhere.
func pointAtCopy(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "not a plugin directory: %w; name one that \"rowel plugin new\" created", err)
	}
	mod, err := modfile.Parse(path, text, nil)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "invalid module file: %w", err)
	}
	for _, r := range mod.Replace {
		switch {
		case r.Old.Path != sdkModule:
		case filepath.Clean(r.New.Path) == sdkDir:
			return text, nil
		default:
			return nil, core.Errorf(core.Invalid, "%s takes the SDK from %s: update that instead", path, r.New.Path)
		}
	}
	for _, r := range mod.Require {
		if r.Mod.Path == sdkModule && r.Mod.Version == sdkVersion {
			return fmt.Appendf(text, "\nreplace %s => ./%s\n", sdkModule, sdkDir), nil
		}
	}
	return nil, core.Errorf(core.Invalid, "%s uses no copy of the SDK: run \"go get %s@VERSION\" instead", path, sdkModule)
}

// raiseGoVersion returns a go.mod that asks for at least the SDK's version of Go, or else it would not build.
func raiseGoVersion(path string, text []byte) ([]byte, error) {
	mod, err := modfile.Parse(path, text, nil)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "invalid module file: %w", err)
	}
	const needed = "go" + goVersion
	if mod.Go != nil && version.Compare("go"+mod.Go.Version, needed) >= 0 {
		return text, nil
	}
	if mod.Toolchain != nil && version.Compare(mod.Toolchain.Name, needed) <= 0 {
		mod.DropToolchainStmt()
	}
	if err := mod.AddGoStmt(goVersion); err != nil {
		return nil, err
	}
	mod.Cleanup()
	return mod.Format()
}

// replaceDir writes all files before it removes the old directory.
func replaceDir(dir string, files map[string][]byte) error {
	work, err := os.MkdirTemp(filepath.Dir(dir), ".update-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := writeFiles(filepath.Join(work, "new"), files); err != nil {
		return err
	}
	if err := os.Rename(dir, filepath.Join(work, "old")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Rename(filepath.Join(work, "new"), dir)
}
