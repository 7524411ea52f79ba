package guestbuild

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// toolchain is a go command and the user's settings that a build keeps.
type toolchain struct {
	path, version           string
	buildCache, moduleCache string // not absolute paths if the user has none
}

var (
	goDirective = regexp.MustCompile(`(?m)^go (\S+)`)
	// goVersion finds the version in strings such as "devel go1.27-abcdef" and "go1.26.1 (Red Hat 1.26.1-1)".
	goVersion = regexp.MustCompile(`go1[\w.-]*`)
)

// findToolchain returns a Go that is new enough for a go.mod file.
func findToolchain(ctx context.Context, goMod []byte) (toolchain, error) {
	minimum := "1"
	if match := goDirective.FindSubmatch(goMod); match != nil {
		minimum = string(match[1])
	}
	remedy := "put Go " + minimum + " or newer (https://go.dev/dl) on PATH"
	path, err := exec.LookPath("go")
	if err != nil {
		return toolchain{}, fmt.Errorf("go command not found: %s", remedy)
	}
	tool, err := inspectToolchain(ctx, path)
	if err != nil {
		return toolchain{}, fmt.Errorf("%w: %s", err, remedy)
	}
	if version.Compare(tool.version, "go"+minimum) >= 0 {
		return tool, nil
	}
	// When an older Go ran `go install`, it downloaded the toolchain that built this binary.
	if filepath.IsAbs(tool.moduleCache) {
		if downloaded, err := inspectToolchain(ctx, downloadedGo(tool.moduleCache)); err == nil {
			return downloaded, nil
		}
	}
	return toolchain{}, fmt.Errorf("%s is too old (%s): %s", path, tool.version, remedy)
}

func downloadedGo(moduleCache string) string {
	dir := fmt.Sprintf("toolchain@v0.0.1-%s.%s-%s", runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return filepath.Join(moduleCache, "golang.org", dir, "bin", "go")
}

func inspectToolchain(ctx context.Context, path string) (toolchain, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	env := cleanEnv("GOCACHE", "GOMODCACHE", "GOPATH", "GOENV")
	out, err := runGo(ctx, path, "/", env, "env", "-json", "GOVERSION", "GOCACHE", "GOMODCACHE")
	if err != nil {
		return toolchain{}, err
	}
	var values map[string]string
	if json.Unmarshal(out, &values) != nil || !goVersion.MatchString(values["GOVERSION"]) {
		return toolchain{}, fmt.Errorf("%s env reports no Go version", path)
	}
	return toolchain{path, goVersion.FindString(values["GOVERSION"]), values["GOCACHE"], values["GOMODCACHE"]}, nil
}

// cleanEnv returns an environment for WebAssembly builds, offline by default.
// Of the user's Go settings it has only those in keep.
func cleanEnv(keep ...string) []string {
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		// Names with an underscore belong to other programs, such as version managers (GOENV_ROOT).
		return strings.HasPrefix(name, "GO") && !strings.Contains(name, "_") && !slices.Contains(keep, name)
	})
	if !slices.Contains(keep, "GOPROXY") {
		env = append(env, "GOPROXY=off")
	}
	return append(env, "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0", "GOTOOLCHAIN=local", "GOWORK=off")
}

// buildEnv returns the environment of a build. Go's build cache goes into cache if the user has no writable one.
func (t toolchain) buildEnv(work, cache string) []string {
	if !filepath.IsAbs(t.buildCache) || os.MkdirAll(t.buildCache, 0o700) != nil || unix.Access(t.buildCache, unix.W_OK) != nil {
		t.buildCache = filepath.Join(cache, "go-build")
	}
	if !filepath.IsAbs(t.moduleCache) || unix.Access(t.moduleCache, unix.R_OK) != nil {
		t.moduleCache = filepath.Join(work, "modules")
	}
	// GOMAXPROCS bounds the CPU and memory that a build takes from a running controller.
	return append(cleanEnv("GOGC"), "GOENV=off", "GOMAXPROCS=2",
		"GOTMPDIR="+work, "GOCACHE="+t.buildCache, "GOMODCACHE="+t.moduleCache)
}

// runGo returns the standard output of a go command. When ctx ends it kills the command and its compilers.
func runGo(ctx context.Context, path, dir string, env []string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.WaitDelay = dir, env, &stderr, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.Output()
	if err == nil {
		return out, nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if message := strings.Join(strings.Fields(stderr.String()), " "); message != "" {
		err = fmt.Errorf("%w (%.500s)", err, message)
	}
	return nil, fmt.Errorf("%s %s: %w", path, args[0], err)
}
