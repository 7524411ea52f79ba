// Package lite lets rowel and rowel-lite find each other. The agent and its shims share a private protocol, so rowel
// uses only a rowel-lite from its own build.
package lite

import (
	"bytes"
	"debug/buildinfo"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
)

// Name is the file name of the lean program.
const Name = "rowel-lite"

// buildID is the Go build ID of this build's rowel-lite. The linker sets it: see the Makefile.
var buildID string

// Program is an open rowel-lite of this build.
type Program struct {
	file   *os.File
	opened os.FileInfo
}

// Open returns the rowel-lite beside the running program, or nil if there is none of the same build and owner.
func Open() *Program {
	self, err := os.Executable()
	if err != nil {
		return nil
	}
	own, err := os.Stat("/proc/self/exe")
	if err != nil {
		return nil
	}
	return open(filepath.Join(filepath.Dir(self), Name), own, buildID)
}

func open(path string, own os.FileInfo, id string) *Program {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !asTrustedAs(info, own) || !sameBuild(file, id) {
		_ = file.Close()
		return nil
	}
	return &Program{file: file, opened: info}
}

// asTrustedAs reports whether a file has the owner of own, and is as executable and no more writable.
func asTrustedAs(info, own os.FileInfo) bool {
	a, b := info.Sys().(*syscall.Stat_t), own.Sys().(*syscall.Stat_t)
	return info.Mode().IsRegular() && a.Uid == b.Uid && (a.Gid == b.Gid || a.Mode&0o020 == 0) &&
		a.Mode&^b.Mode&0o022 == 0 && b.Mode&^a.Mode&0o111 == 0
}

// sameBuild compares the build ID or, without one, the module version that `go install` and `go build` record.
func sameBuild(file io.ReaderAt, id string) bool {
	if id != "" {
		return readBuildID(file) == id
	}
	own, _ := debug.ReadBuildInfo()
	other, err := buildinfo.Read(file)
	return err == nil && own != nil && sameRelease(own, other)
}

func sameRelease(own, other *debug.BuildInfo) bool {
	version := own.Main.Version
	return strings.HasPrefix(version, "v") && !strings.HasSuffix(version, "+dirty") && other.Main.Version == version &&
		other.Path == own.Path+"/"+Name && setting(own, "GOARCH") == setting(other, "GOARCH") &&
		setting(own, "CGO_ENABLED") == setting(other, "CGO_ENABLED") // only cgo finds users through NSS
}

func setting(info *debug.BuildInfo, key string) string {
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

func readBuildID(file io.ReaderAt) string {
	const header = 16 // three words and the name "Go"
	program, err := elf.NewFile(file)
	if err != nil {
		return ""
	}
	section := program.Section(".note.go.buildid")
	if section == nil {
		return ""
	}
	note, err := section.Data()
	if err != nil || len(note) < header {
		return ""
	}
	return string(bytes.TrimRight(note[header:], "\x00"))
}

// Path returns the path at which the program was found.
func (p *Program) Path() string { return p.file.Name() }

// PinnedPath returns a path that executes the opened file, even if an upgrade has since replaced or removed it. It
// returns "" if the file was overwritten in place or cannot be executed.
func (p *Program) PinnedPath() string {
	info, err := p.file.Stat()
	if err != nil || info.Size() != p.opened.Size() || !info.ModTime().Equal(p.opened.ModTime()) {
		return ""
	}
	pid, err := os.Readlink("/proc/self") // a child rearranges its own descriptors before execve
	if err != nil {
		return ""
	}
	path, err := exec.LookPath(fmt.Sprintf("/proc/%s/fd/%d", pid, p.file.Fd()))
	if err != nil {
		return ""
	}
	return path
}

// Close releases the file.
func (p *Program) Close() { _ = p.file.Close() }

// FullProgram returns the rowel beside the running program or, failing that, in PATH.
func FullProgram() (string, error) {
	if self, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), "rowel")); err == nil {
			return path, nil
		}
	}
	if path, err := exec.LookPath("rowel"); err == nil {
		return path, nil
	}
	return "", errors.New("program not found: install rowel in the directory of " + Name + " or in PATH")
}
