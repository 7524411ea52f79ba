package imagestore

import (
	"bytes"
	"context"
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
	"time"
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
	return replaceFile(file, 0o666, func(partial *os.File) error { return m.run(ctx, nil, root, partial, options...) })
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
func (m *mksquashfs) run(ctx context.Context, stdin io.Reader, source string, to *os.File, options ...string) error {
	words := slices.Concat([]string{
		source, "/proc/self/fd/3", "-noappend", "-all-root", "-no-xattrs", "-no-progress", "-exit-on-error",
		"-mem", "128M", "-processors", strconv.Itoa(min(runtime.GOMAXPROCS(0), 32)),
	}, m.compression(), options)
	program := exec.CommandContext(ctx, m.path, words...)
	program.Stdin, program.ExtraFiles = stdin, []*os.File{to}
	program.Env = []string{"LC_ALL=C", "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH")}
	return runProgram(ctx, program)
}

// runProgram runs a program that does not outlive this process. Its error has the end of the program's messages.
func runProgram(ctx context.Context, program *exec.Cmd) error {
	var messages bytes.Buffer
	program.Stderr, program.WaitDelay = &messages, time.Minute
	program.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // that signal comes when the thread ends
	defer runtime.UnlockOSThread()
	err := program.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if _, failed := errors.AsType[*exec.ExitError](err); failed {
		end := messages.Bytes()[max(0, messages.Len()-400):]
		return fmt.Errorf("%s: %w: %s", filepath.Base(program.Path), err, printable(string(end)))
	}
	return err
}
