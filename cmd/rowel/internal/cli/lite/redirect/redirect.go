// Package redirect replaces rowel with the rowel-lite beside it for frequent commands. Most of rowel's start is the
// initialization of libraries that only the daemons use, so this must happen before it, and cannot wait for main.
//
// Go initializes next the package with the first import path among those whose imports are initialized. This one
// therefore imports only syscall and slices, which syscall imports: with os or strings, it would run after most of
// those libraries.
package redirect

import (
	"slices"
	"syscall"
)

// buildID is the Go build ID of this build's rowel-lite. The linker sets it in rowel only: see deploy/build.mk.
var buildID string

// BuildID returns the build ID that rowel-lite must have, or "" if the build did not record it.
func BuildID() string { return buildID }

// Commands returns the redirected commands. rowel-lite must have each, and must not run rowel with it.
func Commands() []string {
	return []string{"submit", "run", "queue", "job", "cancel", "logs", "wait", "nodes", "version"}
}

// After any failure, rowel runs the command itself.
func init() {
	if buildID == "" {
		return
	}
	words := commandLine()
	if len(words) < 2 || !isRowel(words[0]) || !slices.Contains(Commands(), words[1]) {
		return
	}
	const self = "/proc/self/exe"
	var own syscall.Stat_t
	var link [syscall.PathMax]byte
	n, err := syscall.Readlink(self, link[:])
	if err != nil || !isRowel(string(link[:n])) || syscall.Stat(self, &own) != nil {
		return
	}
	// A user who could replace the file after this check could also replace rowel.
	if path := string(link[:n]) + "-lite"; isCompanion(path, &own) {
		_ = syscall.Exec(path, words, syscall.Environ())
	}
}

func isRowel(path string) bool {
	const suffix = "/rowel"
	return path == "rowel" || len(path) >= len(suffix) && path[len(path)-len(suffix):] == suffix
}

// commandLine returns os.Args, or nil if they take a page or more, at which some kernels truncate them.
func commandLine() (words []string) {
	fd, err := syscall.Open("/proc/self/cmdline", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer syscall.Close(fd)
	var text [4096]byte
	n, err := syscall.Read(fd, text[:])
	if err != nil || n == len(text) {
		return nil
	}
	start := 0
	for i, b := range text[:n] {
		if b == 0 {
			words, start = append(words, string(text[start:i])), i+1
		}
	}
	return words
}

func isCompanion(path string, own *syscall.Stat_t) bool {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	var file syscall.Stat_t
	return syscall.Fstat(fd, &file) == nil && AsTrustedAs(&file, own) && HasBuildID(fd, buildID)
}

// AsTrustedAs reports whether a file is regular, has the owner of own, and is as executable and no more writable.
func AsTrustedAs(file, own *syscall.Stat_t) bool {
	return file.Mode&syscall.S_IFMT == syscall.S_IFREG && file.Uid == own.Uid &&
		(file.Gid == own.Gid || file.Mode&0o020 == 0) && file.Mode&^own.Mode&0o022 == 0 && own.Mode&^file.Mode&0o111 == 0
}

// HasBuildID reports whether an open Go program has a build ID. Linkers put its ELF note in the first page.
func HasBuildID(fd int, id string) bool {
	var page [4096]byte
	n, _ := syscall.Pread(fd, page[:], 0)
	note := "Go\x00\x00" + id
	for i := 0; i+len(note) <= n; i += 4 { // notes are aligned
		if string(page[i:i+len(note)]) == note {
			return true
		}
	}
	return false
}
