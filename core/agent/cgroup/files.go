package cgroup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// setting is a value for a file of a cgroup.
type setting struct{ dir, file, value string }

// apply writes the settings in order. It skips those without a directory, whose controller is missing, or a value.
func apply(settings ...setting) error {
	for _, s := range settings {
		if s.dir == "" || s.value == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(s.dir, s.file), []byte(s.value), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func writeNumber(dir, file string, n uint64) error { return apply(setting{dir, file, decimal(n)}) }

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// children returns the names of the cgroups directly below dir.
func children(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// removeTree removes a cgroup, if it exists, and those that a job created below it. The kernel refuses to remove one
// that has processes.
func removeTree(dir string) error {
	err := unix.Rmdir(dir)
	if errors.Is(err, unix.EBUSY) {
		names, _ := children(dir) // if they cannot be listed, the second attempt fails too
		for _, name := range names {
			if err := removeTree(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
		err = unix.Rmdir(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "rmdir", Path: dir, Err: err}
	}
	return nil
}
