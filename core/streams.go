package core

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// The descriptors of the standard streams.
const (
	Stdin = iota
	Stdout
	Stderr
)

// OwnDescriptor returns the descriptor for which a name such as /dev/stdout or /dev/fd/3 stands.
func OwnDescriptor(name string) (fd int, ok bool) {
	name = path.Clean(name)
	if fd := slices.Index([]string{"/dev/stdin", "/dev/stdout", "/dev/stderr"}, name); fd >= 0 {
		return fd, true
	}
	dir, file := path.Split(name)
	if dir != "/dev/fd/" && dir != "/proc/self/fd/" && dir != "/proc/thread-self/fd/" || strings.Trim(file, "0123456789") != "" {
		return 0, false
	}
	fd, err := strconv.Atoi(file)
	return fd, err == nil
}

// SharesOutput reports whether the job's standard output and standard error go to one file.
func (s *JobSpec) SharesOutput() bool {
	output, _ := OwnDescriptor(s.Output)
	errors, _ := OwnDescriptor(s.Error)
	return output == Stderr || errors == Stdout || s.Output != "" && (s.Error == "" || s.Error == s.Output || errors == Stderr)
}
