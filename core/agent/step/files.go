package step

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

// taskFiles opens the files that a step's filename patterns name, each once.
type taskFiles struct {
	values    pattern.Values
	directory string
	append    bool
	umask     *int   // of srun; nil: unknown
	record    string // of the job, whose shim opens files that a private directory hides; empty: srun's own files
	open      map[string]*os.File
}

func newTaskFiles(order *wire.StartTasks) *taskFiles {
	context := order.GetStep().GetContext()
	f := &taskFiles{
		directory: order.GetDirectory(), append: order.GetStep().GetOptions().GetAppend(), open: map[string]*os.File{},
		values: pattern.Values{
			Job: cmp.Or(order.GetStep().GetJob(), context.GetJob()), ArrayJob: context.GetArrayJob(), ArrayIndex: context.GetArrayIndex(),
			InArray: context.GetArrayJob() != 0, Name: context.GetJobName(), User: context.GetUser(),
			Node: order.GetNodes()[order.GetNodeIndex()], NodeIndex: order.GetNodeIndex(), Step: fmt.Sprint(context.GetStep()),
		},
	}
	text, _ := environ.Lookup(order.GetEnvironment(), "SLURM_UMASK")
	if mask, err := strconv.ParseUint(text, 8, 9); err == nil {
		f.umask = new(int(mask))
	}
	return f
}

func (f *taskFiles) path(name string, rank uint32) string {
	values := f.values
	values.Task = rank
	path := pattern.Expand(name, values)
	if filepath.IsAbs(path) || f.directory == "" {
		return path
	}
	return f.directory + "/" + path // not cleaned: a/../b may cross a link
}

// create opens an output file, and creates its directory if that is missing. Writes always append, because several tasks may share the file.
func (f *taskFiles) create(name string, rank uint32) (*os.File, error) {
	path := f.path(name, rank)
	if file := f.open[path]; file != nil {
		return file, nil
	}
	flags, mode := os.O_WRONLY|os.O_CREATE|os.O_APPEND, fs.FileMode(0o666)
	if f.umask != nil {
		mode &^= fs.FileMode(*f.umask)
	}
	file, err := tmpdir.OpenOutput(f.record, path, flags|os.O_EXCL, mode)
	if directory, _ := filepath.Split(path); errors.Is(err, fs.ErrNotExist) && directory != "" {
		if err = os.MkdirAll(directory, mode&0o644|mode&0o444>>2); err == nil {
			file, err = tmpdir.OpenOutput(f.record, path, flags|os.O_EXCL, mode)
		}
	}
	if err == nil && f.umask != nil {
		_ = file.Chmod(mode) // this process's own umask may be stricter
	} else if errors.Is(err, fs.ErrExist) {
		if !f.append {
			flags |= os.O_TRUNC
		}
		file, err = tmpdir.OpenOutput(f.record, path, flags, mode)
	}
	if err == nil {
		f.open[path] = file
	}
	return file, err
}

// close returns the first error. A network file system may report a failed write only now.
func (f *taskFiles) close() (err error) {
	for _, file := range f.open {
		err = cmp.Or(err, file.Close())
	}
	return err
}

// labelWidth is the width to which ranks are padded.
func labelWidth(tasks uint32) int {
	return len(fmt.Sprint(max(1, tasks) - 1))
}

// labeler begins each line with a rank, and writes whole lines only.
type labeler struct {
	to      io.Writer
	label   []byte
	partial []byte
	lines   []byte // scratch space
}

func newLabeler(to io.Writer, rank uint32, width int) *labeler {
	return &labeler{to: to, label: fmt.Appendf(nil, "%*d: ", width, rank)}
}

func (l *labeler) write(data []byte) error {
	l.lines = l.lines[:0]
	for part := range bytes.Lines(data) {
		if part[len(part)-1] != '\n' && len(l.partial)+len(part) < maxPipe {
			l.partial = append(l.partial, part...)
			break
		}
		l.lines = append(append(append(l.lines, l.label...), l.partial...), bytes.TrimSuffix(part, []byte("\n"))...)
		l.lines, l.partial = append(l.lines, '\n'), l.partial[:0]
	}
	if len(l.lines) == 0 {
		return nil
	}
	_, err := l.to.Write(l.lines)
	return err
}

// flush ends an unfinished line.
func (l *labeler) flush() error {
	if len(l.partial) == 0 {
		return nil
	}
	return l.write([]byte("\n"))
}
