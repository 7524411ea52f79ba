// Package tmpdir prepares the TMPDIR that a job or task has inherited, as Slurm does before it starts one. Its callers
// have the rights of the job's user.
package tmpdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/environ"
)

// Shared is the directory that every node and container has.
const Shared = "/tmp"

// IsInherited reports whether TMPDIR is set to something that may not exist on this node.
func IsInherited(environment []string) bool {
	dir, set := environ.Lookup(environment, "TMPDIR")
	return set && dir != Shared && dir != environ.Get(environment, "SLURM_TMPDIR")
}

// Prepare creates TMPDIR, which may be relative to workDir. If it cannot be used, the environment gets Shared instead, and
// the error says why.
func Prepare(environment []string, workDir string) ([]string, error) {
	dir := environ.Get(environment, "TMPDIR")
	path := dir
	if dir != "" && !filepath.IsAbs(dir) {
		path = filepath.Join(workDir, dir)
	}
	err := Make(path)
	if err == nil {
		return environment, nil
	}
	others := slices.DeleteFunc(slices.Clone(environment), func(variable string) bool { return strings.HasPrefix(variable, "TMPDIR=") })
	return append(others, "TMPDIR="+Shared), fmt.Errorf("cannot use TMPDIR %.200q: %w; setting TMPDIR to %s", dir, err, Shared)
}

// Make creates a private directory unless it exists, and returns why files cannot be created in it. As in Slurm, it creates
// no parent.
func Make(dir string) error {
	notMade := unix.Mkdir(dir, 0o700)
	if notMade == nil {
		return nil
	}
	err := unix.Faccessat(unix.AT_FDCWD, dir+"/.", unix.W_OK|unix.X_OK, unix.AT_EACCESS)
	if dir == "" || errors.Is(err, unix.ENOENT) {
		return notMade
	}
	return err
}

// IsPrivate reports whether a path is a directory that only this process's user can enter.
func IsPrivate(dir string) bool {
	var info unix.Stat_t
	return unix.Lstat(dir, &info) == nil && info.Mode&(unix.S_IFMT|0o077) == unix.S_IFDIR && int(info.Uid) == os.Geteuid()
}
