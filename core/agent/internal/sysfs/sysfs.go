// Package sysfs reads the files of /sys and /proc that describe hardware, and can save what it has read as a capture:
// a directory that gives the same answers on another machine.
package sysfs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	maxFileBytes   = 16 << 20
	commandsDir    = "rowel-commands" // of a capture: the output of vendors' tools
	commandTimeout = 30 * time.Second // nvidia-smi hangs on a broken GPU
)

// Root is a directory that contains sys and proc. It is for one goroutine. A missing or unreadable file reads as empty.
type Root struct {
	Dir          string
	files, links map[string]string // that were read
	dirs         []string          // that were listed
}

// Open returns the Root of a directory.
func Open(dir string) *Root {
	return &Root{Dir: dir, files: map[string]string{}, links: map[string]string{}}
}

// Read returns a file's text without surrounding space, and without the NUL byte that some kernels append.
func (r *Root) Read(path ...string) string {
	return strings.Trim(r.Head(maxFileBytes, path...), " \t\n\x00")
}

// Head returns the first bytes of a file.
func (r *Root) Head(size int64, path ...string) string {
	name := filepath.Join(path...)
	if !filepath.IsLocal(name) { // parts of it may come from another file
		return ""
	}
	file, err := os.Open(filepath.Join(r.Dir, name))
	if err != nil {
		return ""
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, size))
	if err != nil {
		return ""
	}
	r.files[name] = string(data)
	return r.files[name]
}

// List returns the sorted names in a directory. A capture has only those that were then read or listed.
func (r *Root) List(path ...string) (names []string) {
	dir := filepath.Join(path...)
	entries, err := os.ReadDir(filepath.Join(r.Dir, dir))
	if err != nil || !filepath.IsLocal(dir) {
		return nil
	}
	r.dirs = append(r.dirs, dir)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// Link returns the last element of a symbolic link's target.
func (r *Root) Link(path ...string) string {
	name := filepath.Join(path...)
	target, err := os.Readlink(filepath.Join(r.Dir, name))
	if err != nil {
		return ""
	}
	r.links[name] = filepath.Base(target)
	return r.links[name]
}

// Run returns a command's output, also if it fails. In a capture it returns the saved output and runs nothing.
func (r *Root) Run(argv ...string) (string, error) {
	name := filepath.Join(commandsDir, strings.Join(argv, ""))
	if _, err := os.Stat(filepath.Join(r.Dir, commandsDir)); err == nil {
		if failure := r.Read(name + ".error"); failure != "" {
			return r.Read(name), errors.New(failure)
		}
		return r.Read(name), nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, argv[0], argv[1:]...)
	command.WaitDelay = time.Second
	output, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w", strings.Join(argv, " "), err)
		r.files[name+".error"] = err.Error()
	}
	r.files[name] = string(output)
	return r.files[name], err
}

// Record adds a file to the capture.
func (r *Root) Record(name, text string) { r.files[name] = text }

// Save writes the capture to a new or empty directory.
func (r *Root) Save(dir string) error {
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		return fmt.Errorf("%s is not empty: name a new directory", dir)
	}
	for _, name := range append(r.dirs, commandsDir) {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			return err
		}
	}
	for name, text := range r.files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			return err
		}
	}
	for name, target := range r.links {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.Symlink(target, path)); err != nil {
			return err
		}
	}
	return nil
}
