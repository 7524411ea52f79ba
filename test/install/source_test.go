//go:build install

package install

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const (
	module  = "github.com/rowelhq/rowel"
	version = "0.99.0"
	tag     = "v" + version
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shell runs commands in one directory with exactly one environment.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func (s shell) command(argv ...string) *exec.Cmd {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// run returns the standard output of a command that must succeed.
func (s shell) run(argv ...string) string {
	s.t.Helper()
	var stderr bytes.Buffer
	cmd := s.command(argv...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func goEnv(t *testing.T, name string) string { return shell{t: t}.run("go", "env", name) }

// offlineShell has an empty directory, no git settings, and the local module cache as its only module proxy.
func offlineShell(t *testing.T) shell {
	testenv.Program(t, "git", "git")
	var env []string
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "GIT_") {
			env = append(env, variable)
		}
	}
	modules := goEnv(t, "GOMODCACHE")
	return shell{t, t.TempDir(), append(env,
		"GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_ALLOW_PROTOCOL=file", "MAKEFLAGS=",
		"GOENV=off", "GOFLAGS=-trimpath", "GOWORK=off", "GOTOOLCHAIN=local", "GOSUMDB=off", "GONOPROXY="+module,
		"GOCACHE="+goEnv(t, "GOCACHE"), "GOMODCACHE="+modules, "GOPROXY=file://"+filepath.Join(modules, "cache", "download"))}
}

// publish returns a git repository with one tagged commit: the files of the working tree that are not ignored, as a
// release.
func publish(t *testing.T) string {
	root, err := testenv.SourceDir()
	must(t, err)
	s := offlineShell(t)
	s.run("git", "init", "-q")
	s.run("git", "config", "core.compression", "0")
	s.run("git", "--work-tree", root, "add", "-A")
	number := filepath.Join(s.dir, "core", "buildinfo", "version.txt")
	must(t, os.MkdirAll(filepath.Dir(number), 0o755))
	must(t, os.WriteFile(number, []byte(version+"\n"), 0o644))
	s.run("git", "add", number)
	// If the working tree is itself a source archive, its version placeholder has been replaced.
	placeholder := filepath.Join(s.dir, "core", "buildinfo", "archive.txt")
	if _, err := os.Stat(filepath.Join(root, ".git")); errors.Is(err, fs.ErrNotExist) {
		must(t, os.WriteFile(placeholder, []byte("$Format:%H$\n"), 0o644))
		s.run("git", "add", placeholder)
	}
	// Fixed dates give equal trees the same commit, so that Go's build cache applies.
	s.env = append(s.env, "GIT_AUTHOR_DATE=2026-01-01T00:00:00Z", "GIT_COMMITTER_DATE=2026-01-01T00:00:00Z")
	s.run("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", "release")
	s.run("git", "tag", tag)
	return s.dir
}

// goInstall installs the published repository and returns the binary. It leaves no sources behind.
func goInstall(t *testing.T) string {
	s := offlineShell(t)
	modules := filepath.Join(s.dir, "modules")
	s.env = append(s.env, "GOBIN="+s.dir, "GOMODCACHE="+modules, "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+publish(t)+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module)
	// With -trimpath the build cache applies although the directories are new.
	s.run("go", "install", "-trimpath", "-modcacherw", "-ldflags=-w", module+"/cmd/rowel@latest")
	must(t, os.RemoveAll(modules))
	return filepath.Join(s.dir, "rowel")
}

// unpackDeb runs `make deb` in a source archive, unpacks the package and returns its binary.
func unpackDeb(t *testing.T) string {
	testenv.Program(t, "dpkg-deb", "dpkg")
	s, root := offlineShell(t), t.TempDir()
	s.run("git", "-C", publish(t), "archive", "-o", filepath.Join(s.dir, "source.tar"), tag)
	s.run("tar", "-xf", "source.tar")
	s.run("make", "deb", "GOTOOLCHAIN=local")
	deb := "bin/rowel_" + version + "_" + goEnv(t, "GOARCH") + ".deb"
	if got := s.run("dpkg-deb", "--field", deb, "Version"); got != version {
		t.Errorf("the package has version %q, want %q", got, version)
	}
	s.run("dpkg-deb", "--extract", deb, root)
	must(t, os.RemoveAll(s.dir))
	return filepath.Join(root, "usr", "bin", "rowel")
}
