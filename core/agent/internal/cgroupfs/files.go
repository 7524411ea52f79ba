// Package cgroupfs reads and writes the cgroups of a job and its steps, in version 1 and 2: their processes, their memory,
// and the kills for lack of it. Package cgroup finds the hierarchy, and creates a job's cgroup with its limits.
//
// No function reads /proc/PID/stat, which blocks while the process hangs in exec.
package cgroupfs

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// Write sets a file of a cgroup. Like read, it avoids package os, which takes three times as many system calls.
func Write(dir, file, value string) error {
	path := filepath.Join(dir, file)
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return &fs.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(fd)
	for err = unix.EINTR; err == unix.EINTR; { // any signal interrupts a change of a memory limit
		_, err = unix.Write(fd, []byte(value))
	}
	if err != nil {
		return &fs.PathError{Op: "write", Path: path, Err: err}
	}
	return nil
}

// read returns a file after a newline. It returns nil if there is no such file.
func read(dir, file string) []byte {
	fd, err := unix.Open(filepath.Join(dir, file), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	text := []byte{'\n'}
	var buffer [4096]byte
	for {
		n, err := unix.Read(fd, buffer[:])
		if n <= 0 && err != unix.EINTR {
			return text
		}
		text = append(text, buffer[:max(n, 0)]...)
	}
}

// Figure returns the number that follows a key at the start of a line of a file, or 0.
func Figure(dir, file, key string) uint64 {
	if dir == "" {
		return 0
	}
	return keyed(read(dir, file), key)
}

func keyed(text []byte, key string) uint64 {
	_, rest, _ := bytes.Cut(text, []byte("\n"+key))
	number, _, _ := bytes.Cut(rest, []byte("\n"))
	value, _ := strconv.ParseUint(string(number), 10, 64)
	return value
}

// Children returns the names of the cgroups directly below dir.
func Children(dir string) (names []string, err error) {
	const linksOfLeaf = 2
	var info unix.Stat_t
	if unix.Stat(dir, &info) == nil && info.Nlink == linksOfLeaf {
		return nil, nil
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// RemoveTree removes a cgroup, if it exists, and those below it. The kernel refuses to remove one that has processes.
func RemoveTree(dir string) error {
	err := unix.Rmdir(dir)
	if errors.Is(err, unix.EBUSY) || errors.Is(err, unix.ENOTEMPTY) {
		names, _ := Children(dir) // if they cannot be listed, the second attempt fails too
		for _, name := range names {
			if err := RemoveTree(filepath.Join(dir, name)); err != nil {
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
