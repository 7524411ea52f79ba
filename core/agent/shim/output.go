package shim

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/wire"
)

// outputFile is where one stream of a job goes.
type outputFile struct {
	path   string
	spool  bool   // chosen by the agent, in a directory that only it can change
	stream string // spool.Stdout or spool.Stderr; one of them for a file that both share
}

// outputFiles returns the files of a job's streams. It depends on the job alone, so that they are found long after the
// job has finished.
func outputFiles(s *spool.Spool, job *core.Job, node string) (stdout, stderr outputFile) {
	attempt := spool.Attempt{Job: job.ID, Number: job.Attempt}
	place := func(name string, spooled outputFile) outputFile {
		switch fd, own := core.OwnDescriptor(name); {
		case name == "", own && (fd == core.Stdout || fd == core.Stderr):
			return spooled
		case own: // the job starts with no other descriptor
			return outputFile{path: os.DevNull}
		}
		return outputFile{path: pattern.JobFile(name, job, node), stream: spooled.stream}
	}
	stdout = place(job.Spec.Output, outputFile{path: s.OutputPath(attempt, spool.Stdout), spool: true, stream: spool.Stdout})
	stderr = place(job.Spec.Error, outputFile{path: s.OutputPath(attempt, spool.Stderr), spool: true, stream: spool.Stderr})
	switch {
	case !job.Spec.SharesOutput() && stderr.path != stdout.path:
		return stdout, stderr
	case stdout.spool && !stderr.spool: // -o /dev/stderr
		return stderr, stderr
	}
	return stdout, stdout
}

// openInput opens what a job reads, with the rights of its account: nothing unless it names a file.
func (j *job) openInput(acc account) (*os.File, error) {
	name := j.info.Spec.On().Input
	if _, own := core.OwnDescriptor(name); own || name == "" {
		return os.Open(os.DevNull)
	}
	path := pattern.JobFile(name, j.info, j.node)
	file, err := userfs.Get(j.untilStopped(), path, func() (*os.File, error) { return openAs(acc, path, unix.O_RDONLY, 0) })
	if errors.Is(err, errOwnDescriptor) {
		return os.Open(os.DevNull)
	}
	return file, err
}

// Output is what a job wrote on this node, or will have written.
type Output struct {
	Path     string
	ForOther bool // it is read for a person who lacks the rights of the job's user

	file outputFile
	acc  account

	spool     *spool.Spool
	attempt   spool.Attempt
	startedAt time.Time
}

// FindOutput says where a stream of a job goes. Its error says that the job's user is
// not known here, so that nothing may be read for him.
func FindOutput(s *spool.Spool, job *core.Job, sent *wire.JobAccount, node string, stream wire.OutputStream) (Output, error) {
	stdout, stderr := outputFiles(s, job, node)
	if stream == wire.OutputStream_OUTPUT_STREAM_STDERR {
		stdout = stderr
	}
	acc, err := resolveAccount(job.Spec, sent, os.Geteuid())
	isFormerUsersSpool := stdout.spool && errors.As(err, new(*owner.ChangedError)) // the spool is read without an account
	if err != nil && os.Geteuid() == 0 && !isFormerUsersSpool {
		return Output{}, err // without the account, root would read what the user may not
	}
	acc.submittedAt = job.SubmittedAt
	attempt := spool.Attempt{Job: job.ID, Number: job.Attempt}
	return Output{Path: stdout.path, file: stdout, acc: acc, spool: s, attempt: attempt, startedAt: job.StartedAt}, nil
}

// Open opens it for reading, with the rights it was made with.
func (o Output) Open() (*os.File, error) {
	acc := o.acc
	acc.trustsLinks = !o.ForOther
	if o.file.spool {
		acc = account{}
	}
	file, err := openOutputAs(acc, o.file.path, unix.O_RDONLY, 0)
	if errors.Is(err, errOwnDescriptor) {
		return nil, fmt.Errorf("%s %s", o.file.path, wire.OutputNotStored)
	}
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if !info.Mode().IsRegular() {
		_ = file.Close()
		return nil, fmt.Errorf("%s %s", o.file.path, wire.OutputNotStored)
	}
	if o.file.spool {
		return file, nil
	}
	if err := o.checkOpened(file, info); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// Spooled reports whether the output is in the spool, because the job names no file for it.
func (o Output) Spooled() bool { return o.file.spool }

// createOutput makes the file for a job to write, and empties it unless what is there is to be
// kept. Writes append, so that the elements of an array that share a file do not overwrite
// each other. A file that the
// job names is opened with its account's rights and the umask in the submitted environment.
func (j *job) createOutput(f outputFile, acc account) (*os.File, error) {
	if f.spool {
		pipe, err := j.spoolOutput(f.path, acc)
		if err != nil {
			return nil, nodeError{err}
		}
		return pipe, nil
	}
	flags := unix.O_WRONLY | unix.O_CREAT | unix.O_APPEND
	if !j.appendsTo(f.path) {
		flags |= unix.O_TRUNC
	}
	mode := uint32(0o644)
	if mask, submitted := umaskOf(j.payload.Environment); submitted {
		defer unix.Umask(unix.Umask(mask))
		mode = 0o666
	}
	file, err := userfs.Get(j.untilStopped(), f.path, func() (*os.File, error) { return openOutputAs(acc, f.path, flags, mode) })
	if errors.Is(err, errOwnDescriptor) { // by a symbolic link, so no reader could find the stream
		return os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	return file, err
}

// fullDisk returns a sentence about the first output file whose disk has no room for its user,
// empty if there is none: the likely reason of a job that failed.
func (j *job) fullDisk(c command) string {
	for _, file := range []*os.File{c.stdout, c.stderr} {
		disk, err := userfs.Get(j.briefly(), file.Name(), func() (disk unix.Statfs_t, err error) {
			err = unix.Fstatfs(int(file.Fd()), &disk)
			return disk, err
		})
		if err == nil && disk.Blocks > 0 && disk.Bavail == 0 {
			return fmt.Sprintf("no space left for the output file %s", file.Name())
		}
	}
	return ""
}

// closeFiles closes those of a command's streams that are open. It returns an error in writing that a network file system
// has kept until now. Afterwards no hook inherits them, whose exec would hang in closing them.
func (j *job) closeFiles(c command) (lost error) {
	for _, file := range slices.Compact([]*os.File{c.stdin, c.stdout, c.stderr}) {
		if file == nil {
			continue
		}
		release := file.Close
		if slices.Contains(j.calls.Abandoned(), file.Name()) { // Close would leave it open until that call returns
			release = func() error { return replaceWithNull(file) }
		}
		err := j.briefly().Do(file.Name(), release)
		if parked := j.parked[file]; parked != nil {
			err = errors.Join(err, j.briefly().Do(file.Name(), parked.close))
		}
		if file != c.stdin && !errors.As(err, new(*userfs.HangError)) {
			lost = cmp.Or(lost, err)
		}
	}
	return lost
}

func replaceWithNull(file *os.File) error {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer null.Close()
	return unix.Dup3(int(null.Fd()), int(file.Fd()), unix.O_CLOEXEC)
}
