package step

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/wire"
)

// onNodes reports whether a filename pattern is opened where the tasks run.
func onNodes(target string) bool { return pattern.PerTask(target) }

// output is srun's end of the standard streams of the tasks in one part of a step.
type output struct {
	call       *Call
	tasks      uint32
	labelWidth int
	stdin      io.Reader

	mu       *sync.Mutex // guards all below, and writing; the parts of a step share it
	streams  [2]stream   // standard output and error
	labelers map[[2]uint32]*labeler
	files    *taskFiles // nil: none were opened
	closed   bool
	lost     error // the first error in writing
	trail    trail
}

type stream struct {
	to   io.Writer
	only *uint32 // the one rank that is shown; nil: all

	redirected bool // to a file of the step's own
}

func newOutput(c *Call, tasks uint32) *output {
	return &output{
		call: c, tasks: tasks, labelWidth: labelWidth(tasks), stdin: c.Stdin, mu: &sync.Mutex{},
		streams: [2]stream{{to: c.Stdout}, {to: c.Stderr}}, labelers: map[[2]uint32]*labeler{},
	}
}

// redirect applies --input, --output and --error, as far as they are not left to the nodes.
func (o *output) redirect(files *taskFiles) error {
	options := o.call.options()
	o.files = files
	for i, target := range []string{options.Output, cmp.Or(options.Error, options.Output)} {
		option := []string{"--output", "--error"}[i]
		rank, notRank := strconv.ParseUint(target, 10, 32)
		switch {
		case target == "" || target == "all" || onNodes(target):
		case target == "none":
			o.streams[i].to = io.Discard
		case notRank == nil && rank < uint64(o.tasks):
			o.streams[i].only = new(uint32(rank))
		default:
			file, err := files.create(target, 0)
			if err != nil {
				return core.Errorf(core.Invalid, "%s: %w", option, err)
			}
			o.streams[i].to, o.streams[i].redirected = file, true
		}
	}
	if options.Input != "" && !onNodes(options.Input) {
		file, err := os.Open(files.path(options.Input, 0))
		if err != nil {
			return core.Errorf(core.Invalid, "standard input: %w", err)
		}
		o.stdin, files.open[""] = file, file
	}
	return nil
}

// write shows a task's output. After an error, the stream is discarded.
func (o *output) write(chunk *wire.TaskOutput) (err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := [2]uint32{0, chunk.GetRank()}
	if chunk.GetError() {
		key[0] = 1
	}
	s := &o.streams[key[0]]
	switch {
	case o.closed || s.to == io.Discard || s.only != nil && *s.only != chunk.GetRank():
	case !o.call.Label:
		o.trail.note(chunk, 0, s.redirected)
		_, err = s.to.Write(chunk.GetData())
	default:
		o.trail.note(chunk, o.labelWidth+len(": "), s.redirected)
		if o.labelers[key] == nil {
			o.labelers[key] = newLabeler(s.to, chunk.GetRank(), o.labelWidth)
		}
		err = o.labelers[key].write(chunk.GetData())
	}
	if err != nil {
		s.to, o.lost = io.Discard, cmp.Or(o.lost, err)
	}
	return err
}

// print writes one of srun's own lines.
func (o *output) print(format string, values ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	end := "\n"
	if o.call.Terminal != nil {
		end = "\r\n" // the terminal is in raw mode
	}
	if !o.closed {
		_, _ = fmt.Fprintf(o.call.Stderr, format+end, values...)
	}
}

// close writes what was held back, and reports whether all output was written.
func (o *output) close() (complete bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var err error
	for _, l := range o.labelers {
		err = cmp.Or(err, l.flush())
	}
	if o.closed = true; o.files != nil {
		err = cmp.Or(err, o.files.close())
	}
	for _, own := range []io.Writer{o.call.Stdout, o.call.Stderr} {
		if failed := lateWriteError(own); err == nil {
			err = failed
		}
	}
	if err != nil && o.lost == nil {
		o.lost = err
		_, _ = fmt.Fprintf(o.call.Stderr, "srun: error: task output is lost: %v\n", err)
	}
	return o.lost == nil
}

// lateWriteError returns an error that a network file system reports only at a close, such as an exceeded quota. Nobody would
// see that of the process's exit.
func lateWriteError(stream io.Writer) error {
	file, isFile := stream.(*os.File)
	if !isFile {
		return nil
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	twin, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(twin), file.Name()).Close()
}

// passInputs starts to feed the tasks that read standard input. Parts without an input of their own share srun's.
func (r *run) passInputs() {
	readers := map[*output][]*member{}
	for _, m := range r.members {
		source := m.output
		if source.stdin != nil && source.call.options().Input == "" {
			source = nil
		}
		if m.reads {
			readers[source] = append(readers[source], m)
		}
	}
	for _, members := range readers {
		go passInput(members[0].output.stdin, members)
	}
}

// passInput reads an input, which may be nil, to its end. The slowest reader sets the pace.
func passInput(stdin io.Reader, readers []*member) {
	for buffer := make([]byte, 32<<10); len(readers) > 0; {
		n, err := 0, io.EOF
		if stdin != nil {
			n, err = stdin.Read(buffer)
		}
		data, running := bytes.Clone(buffer[:n]), readers[:0]
		for _, m := range readers {
			if n > 0 && !m.awaitRoom() {
				continue
			}
			m.sendInput(&wire.TaskInput{Data: data, End: err != nil})
			running = append(running, m)
		}
		if readers = running; err != nil {
			return
		}
	}
}

// awaitRoom returns once more input may be in flight, or false if no task is left to read it.
func (m *member) awaitRoom() bool {
	select {
	case <-m.over:
		return false
	case <-m.room:
		return true
	}
}
