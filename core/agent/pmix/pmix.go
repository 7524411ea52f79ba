// Package pmix finds and builds rowel-pmix, the helper program that links against libpmix so that rowel does not have
// to. The helper's C source is embedded. The package does not run the helper.
package pmix

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/environ"
)

const (
	// Program is the helper's file name.
	Program = "rowel-pmix"
	// Variable names the helper's path in the environment. If it is set, no other place is searched.
	Variable = "ROWEL_PMIX_HELPER"
	// Protocol is the version of the messages between rowel and the helper.
	Protocol = "1"
)

// Find returns the helper's path for a job with the given environment. If none is installed, it builds one in the
// user's cache directory, or else in scratch, a private directory that may be "".
func Find(ctx context.Context, environment []string, scratch string) (string, error) {
	if path, err := installed(environment); path != "" || err != nil {
		return path, err
	}
	path, err := cached(ctx, environment, scratch)
	if err != nil {
		return "", fmt.Errorf("PMIx helper not found: %s is not installed and cannot be built: %w; "+
			`install it on every node with "rowel pmix-helper", or start the program with mpirun`, Program, err)
	}
	return path, nil
}

// Available reports whether Find can be expected to succeed. It builds nothing.
func Available(environment []string) bool {
	if path, err := installed(environment); path != "" || err != nil {
		return err == nil
	}
	if search("cc", searchPath(environment)) == "" {
		return false
	}
	if systemOptions() != nil {
		return true
	}
	if environ.Get(environment, "PKG_CONFIG_PATH") == "" {
		return false
	}
	_, err := findToolchain(context.Background(), environment)
	return err == nil
}

// OnPath reports whether a job with the given environment finds a program.
func OnPath(environment []string, program string) bool {
	return search(program, searchPath(environment)) != ""
}

// installed returns "" if there is no helper and none was asked for.
func installed(environment []string) (string, error) {
	if path := environ.Get(environment, Variable); path != "" {
		if _, err := exec.LookPath(path); err != nil {
			return "", fmt.Errorf("PMIx helper not found: %s is %q: %w; correct or unset the variable",
				Variable, path, errors.Unwrap(err))
		}
		return path, nil
	}
	var dirs []string
	if self, err := os.Executable(); err == nil {
		dirs = []string{filepath.Dir(self), filepath.Join(filepath.Dir(self), "..", "libexec", "rowel")}
	}
	return search(Program, append(dirs, searchPath(environment)...)), nil
}

func searchPath(environment []string) []string {
	return append(filepath.SplitList(environ.Get(environment, "PATH")), "/usr/local/bin", "/usr/bin", "/bin")
}

// search returns the first executable of that name in the absolute ones of dirs, or "". It skips a directory that hangs,
// which the job may never use.
func search(name string, dirs []string) string {
	scope := new(userfs.Calls).Within(userfs.Patience)
	for _, dir := range dirs {
		path, err := userfs.Get(scope, dir, func() (string, error) { return exec.LookPath(filepath.Join(dir, name)) })
		if err == nil && filepath.IsAbs(dir) {
			return path
		}
	}
	return ""
}
