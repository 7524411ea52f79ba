package imagestore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Save writes a root directory to a squashfs file, whose files belong to root. The file appears, or is replaced, only
// when it is complete. exclude has paths below root.
func Save(ctx context.Context, root, file string, exclude ...string) error {
	m, err := findMksquashfs(ctx)
	if err != nil {
		return err
	}
	if root, err = filepath.Abs(root); err != nil {
		return err
	}
	var options []string
	for _, path := range exclude {
		options = append(options, filepath.Join(root, path))
	}
	if len(options) > 0 {
		options = slices.Insert(options, 0, "-e")
	}
	return replaceFile(file, func(partial *os.File) error { return m.run(ctx, nil, root, partial.Name(), options...) })
}

// replaceFile has write fill a new file, which then takes the place of path.
func replaceFile(path string, write func(partial *os.File) error) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	name := filepath.Join(filepath.Dir(path), ".rowel-"+rand.Text()[:10]+".partial")
	partial, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
	if err != nil {
		return fmt.Errorf("create %s: %w", path, errors.Unwrap(err))
	}
	if err = write(partial); err == nil {
		err = partial.Sync()
	}
	if err = errors.Join(err, partial.Close()); err == nil {
		err = os.Rename(name, path)
	}
	if err != nil {
		_ = os.Remove(name)
	}
	return err
}

// mksquashfs is the node's program of that name.
type mksquashfs struct {
	path string
	help string // tells its options and compressors
}

func findMksquashfs(ctx context.Context) (*mksquashfs, error) {
	for _, name := range []string{"mksquashfs", "/usr/bin/mksquashfs", "/usr/sbin/mksquashfs"} { // a job's PATH may be anything
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		help, _ := exec.CommandContext(ctx, path, "-help").CombinedOutput() // old versions print it as an error
		if bytes.Contains(help, []byte("-help-all")) {
			help, _ = exec.CommandContext(ctx, path, "-help-all").CombinedOutput()
		}
		return &mksquashfs{path, string(help)}, ctx.Err()
	}
	return nil, errors.New("mksquashfs not found: install squashfs-tools on this node")
}

// has reports whether a line of the help starts with a word.
func (m *mksquashfs) has(word string) bool {
	for line := range strings.Lines(m.help) {
		if fields := strings.Fields(line); len(fields) > 0 && fields[0] == word {
			return true
		}
	}
	return false
}

// compression returns the options for the fastest compressor that compresses well.
func (m *mksquashfs) compression() []string {
	switch {
	case m.has("zstd"):
		return []string{"-comp", "zstd", "-Xcompression-level", "1"}
	case m.has("lz4"):
		return []string{"-comp", "lz4"}
	}
	return []string{"-comp", "gzip", "-Xcompression-level", "1"}
}

// run writes the squashfs of a source. By default mksquashfs would take a quarter of the node's memory, whatever the
// job's limit.
func (m *mksquashfs) run(ctx context.Context, stdin io.Reader, source, file string, options ...string) error {
	words := slices.Concat([]string{
		source, file, "-noappend", "-all-root", "-no-xattrs", "-no-progress", "-exit-on-error",
		"-mem", "128M", "-processors", strconv.Itoa(min(runtime.GOMAXPROCS(0), 32)),
	}, m.compression(), options)
	program := exec.CommandContext(ctx, m.path, words...)
	program.Stdin = stdin
	program.Env = []string{"LC_ALL=C", "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH")}
	program.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // that signal comes when the thread ends
	defer runtime.UnlockOSThread()
	_, err := program.Output()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if exit, failed := errors.AsType[*exec.ExitError](err); failed {
		return fmt.Errorf("mksquashfs: %w: %.300q", err, strings.Join(strings.Fields(string(exit.Stderr)), " "))
	}
	return err
}
