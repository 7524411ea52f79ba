package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/google/renameio/v2"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
)

// destination takes a backup or a snapshot.
type destination interface {
	// begin returns the writer. A retry calls it again, and starts at the first byte.
	begin() (io.Writer, error)
	complete() error
	// discard does nothing after complete has succeeded.
	discard()
}

func openDestination(ctx context.Context, c *cli.Context, path string) (destination, error) {
	switch pipe := pipeOf(c, path, recovery.Dir); {
	case c.IsSet("keep") && pipe != "":
		return nil, errors.New("--keep cannot delete the backups that go to a pipe: omit one of them")
	case pipe != "":
		return &pipeDestination{ctx: ctx, command: pipe, name: filepath.Base(path), messages: c.App.ErrWriter}, nil
	case path != "-":
		return newFileDestination(path, c.IsSet("every"))
	}
	if file, ok := c.App.Writer.(*os.File); ok && view.IsTerminal(file) {
		return nil, errors.New("standard output is a terminal: redirect it, or give a file")
	}
	return &streamDestination{to: c.App.Writer}, nil
}

// makePrivate gives mode 0600 to a regular file to which standard output is redirected.
func makePrivate(stdout io.Writer) error {
	file, ok := stdout.(*os.File)
	if !ok {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	if err := file.Chmod(0o600); err != nil {
		return fmt.Errorf("other users can read the file of standard output (%w): redirect it to a file of your own", command.TrimPathError(err))
	}
	return nil
}

// pipeOf returns the command that gets a backup, or "". Only root's scheduled backups to a file take that of the configuration.
func pipeOf(c *cli.Context, path, configDir string) string {
	if c.String("pipe") != "" || c.Duration("every") == 0 || path == "-" || os.Geteuid() != 0 {
		return c.String("pipe")
	}
	if own, _ := localConfig(configDir); own != nil {
		return own.Backup.Pipe
	}
	return ""
}

// fileDestination has a temporary name until it is verified.
type fileDestination struct {
	path    string
	file    *renameio.PendingFile
	reserve bool // it leaves free space: nobody watches a scheduled backup, and the disk may be a controller's
}

// newFileDestination creates a temporary file with mode 0600 beside path.
func newFileDestination(path string, reserve bool) (*fileDestination, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() { // the rename would replace a link
		return nil, fmt.Errorf("%s is not a regular file: give the target of a link, or - for standard output", path)
	}
	file, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)))
	if err != nil {
		return nil, command.TrimPathError(err)
	}
	return &fileDestination{path: path, file: file, reserve: reserve}, nil
}

func (d *fileDestination) begin() (io.Writer, error) {
	if err := d.file.Truncate(0); err != nil {
		return nil, err
	}
	_, err := d.file.Seek(0, io.SeekStart)
	return d, err
}

func (d *fileDestination) Write(b []byte) (int, error) {
	const maxReserve, reservedPart = 2 << 30, 20
	var disk unix.Statfs_t
	if d.reserve && unix.Fstatfs(int(d.file.Fd()), &disk) == nil && disk.Blocks > 0 {
		reserve := min(disk.Blocks*uint64(disk.Bsize)/reservedPart, maxReserve)
		if disk.Bavail*uint64(disk.Bsize) < reserve+uint64(len(b)) {
			return 0, fmt.Errorf("it would leave less than %d MiB free in %s: make room, or use --pipe", reserve>>20, filepath.Dir(d.path))
		}
	}
	return d.file.Write(b)
}

// complete syncs and verifies the file, then renames it into place.
func (d *fileDestination) complete() error {
	if err := d.file.Sync(); err != nil {
		return err
	}
	_, err := d.file.Seek(0, io.SeekStart)
	if err == nil {
		_, err = inspectFile(d.file.File, io.Discard)
	}
	if err != nil {
		return fmt.Errorf("the file is corrupt and was discarded: %w", err)
	}
	if err := d.file.CloseAtomicallyReplace(); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(d.path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (d *fileDestination) discard() { _ = d.file.Cleanup() }

// streamDestination cannot take back what it has written.
type streamDestination struct {
	to    io.Writer
	begun bool
}

func (d *streamDestination) begin() (io.Writer, error) {
	if d.begun {
		return nil, errors.New("the connection to the controller was lost, and the output is incomplete: repeat the command")
	}
	d.begun = true
	return d.to, nil
}

func (d *streamDestination) complete() error { return nil }

func (d *streamDestination) discard() {}

// pipeDestination is the standard input of a shell command. A retry starts the command again.
type pipeDestination struct {
	ctx           context.Context
	command, name string
	messages      io.Writer

	running *exec.Cmd // nil: none
	input   io.WriteCloser
}

func (d *pipeDestination) begin() (_ io.Writer, err error) {
	d.discard()
	shell := exec.CommandContext(d.ctx, "/bin/sh", "-c", "umask 077; "+d.command, "sh", d.name)
	shell.Stdout, shell.Stderr = d.messages, d.messages
	shell.SysProcAttr = &unix.SysProcAttr{Setpgid: true}
	if d.input, err = shell.StdinPipe(); err == nil {
		err = shell.Start()
	}
	if err == nil {
		d.running = shell
	}
	return d.input, err
}

func (d *pipeDestination) complete() error {
	shell := d.running
	d.running = nil
	if err := errors.Join(d.input.Close(), shell.Wait()); err != nil {
		return fmt.Errorf("--pipe %.200q: %w", d.command, err)
	}
	return nil
}

// discard kills the command, so that it does not take an incomplete backup for a whole one.
func (d *pipeDestination) discard() {
	if d.running != nil {
		_ = unix.Kill(-d.running.Process.Pid, unix.SIGKILL)
		_ = d.running.Wait()
		d.running = nil
	}
}

func cannotWrite(kind string, err error) error {
	return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write the %s: %w", kind, err)}
}

// countingWriter counts the bytes, and gives its errors their exit code.
type countingWriter struct {
	to    io.Writer
	kind  string
	total int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	c.total += int64(n)
	if err != nil {
		return n, cannotWrite(c.kind, err)
	}
	return n, nil
}
