// Package lite lets rowel and rowel-lite find each other. The agent and its shims share a private protocol, so rowel
// uses only a rowel-lite from its own build.
package lite

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite/redirect"
)

// Name is the file name of the lean program.
const Name = "rowel-lite"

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
	return open(filepath.Join(filepath.Dir(self), Name), own, redirect.BuildID())
}

func open(path string, own os.FileInfo, id string) *Program {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !redirect.AsTrustedAs(stat(info), stat(own)) || !sameBuild(file, id) {
		_ = file.Close()
		return nil
	}
	return &Program{file: file, opened: info}
}

func stat(info os.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// sameBuild compares the build ID or, without one, the module version that `go install` and `go build` record.
func sameBuild(file *os.File, id string) bool {
	if id != "" {
		return redirect.HasBuildID(int(file.Fd()), id)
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
