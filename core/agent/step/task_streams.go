package step

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// streams are a task's standard input, output and error.
type streams struct {
	descriptors []*os.File // of the task, from 0
	childEnds   []*os.File // those to close after the fork
	pumps       []*pump
	stderr      *sink
	notices     sync.WaitGroup
}

// sink is where one output stream of a task goes: to the caller or to a file.
type sink struct {
	mu   sync.Mutex
	emit func([]byte) // must not keep the data
	end  func()       // nil: nothing is held back
}

func (s *sink) write(data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.emit(data)
}

func (s *sink) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end != nil {
		s.end()
	}
}

// openStreams creates the task's descriptors 0 to 2.
func (t *task) openStreams() error {
	if t.crew.order.GetTerminal() != nil {
		return t.openInTerminal()
	}
	options := t.crew.order.GetStep().GetOptions()
	stdin, err := t.openInput(options.GetInput())
	if err != nil {
		return fmt.Errorf("standard input: %w", err)
	}
	t.descriptors = []*os.File{stdin}
	if _, err := t.openOutput(options.GetOutput(), false); err != nil {
		return fmt.Errorf("standard output: %w", err)
	}
	if t.stderr, err = t.openOutput(options.GetError(), true); err != nil {
		return fmt.Errorf("standard error: %w", err)
	}
	return nil
}

func (t *task) openInput(pattern string) (file *os.File, err error) {
	order := t.crew.order
	if pattern == "" && (order.GetInputForAll() || t.rank == order.GetInputRank()) {
		var ours *os.File
		if ours, file, err = taskPipe(writeEnd); err == nil {
			t.crew.input.add(t.rank, ours)
		}
	} else {
		path := t.crew.files.path(cmp.Or(pattern, os.DevNull), t.rank)
		err = t.crew.using(path, func() (err error) {
			file, err = os.Open(path)
			return err
		})
	}
	if err == nil {
		t.childEnds = append(t.childEnds, file)
	}
	return file, err
}

// openOutput adds the next descriptor. The task writes to a file itself unless the lines need labels or a terminal.
func (t *task) openOutput(pattern string, isError bool) (*sink, error) {
	c := t.crew
	options := c.order.GetStep().GetOptions()
	// With a terminal as standard output, C's stdio does not wait for a full buffer.
	terminal := options.GetUnbuffered() && !isError
	to := t.callerSink(isError)
	if pattern != "" {
		var file *os.File
		err := c.using(c.files.path(pattern, t.rank), func() (err error) {
			file, err = c.files.create(pattern, t.rank)
			return err
		})
		if err != nil {
			return nil, err
		}
		to = &sink{emit: func(data []byte) {
			_, err := file.Write(data)
			c.noteLostOutput(err)
		}}
		if options.GetLabel() {
			labeler := newLabeler(file, t.rank, labelWidth(c.order.GetTotal()))
			to = &sink{
				emit: func(data []byte) { c.noteLostOutput(labeler.write(data)) },
				end:  func() { c.noteLostOutput(labeler.flush()) },
			}
		} else if !terminal {
			t.descriptors = append(t.descriptors, file)
			return to, nil
		}
	}
	open := func() (ours, theirs *os.File, err error) { return taskPipe(readEnd) }
	if terminal {
		open = openRawTerminal
	}
	ours, theirs, err := open()
	if err != nil {
		return nil, err
	}
	t.descriptors, t.childEnds = append(t.descriptors, theirs), append(t.childEnds, theirs)
	wholeLines := c.order.GetStep() != nil && c.order.GetTotal() > 1 && !options.GetUnbuffered()
	t.pumps = append(t.pumps, newPump(ours, to, wholeLines))
	return to, nil
}

// noteLostOutput keeps the first error in writing to a file on behalf of a task, which cannot notice it.
func (c *crew) noteLostOutput(err error) {
	if err != nil {
		c.lostOutput.CompareAndSwap(nil, new(err))
	}
}

// reportLostOutput tells the caller of such an error, and makes the last task fail.
func (t *task) reportLostOutput(end *wire.TaskEnd) {
	if lost := t.crew.lostOutput.Load(); lost != nil {
		t.callerSink(true).write(fmt.Appendf(nil, "srun: error: %s: task output is lost: %v\n", t.crew.node(), *lost))
		end.ExitCode = max(end.GetExitCode(), core.ExitFailure)
	}
}

// The ends of a pipe.
const (
	readEnd  = 0
	writeEnd = 1
)

// taskPipe returns the given end of a new pipe, non-blocking, and the task's. os.Pipe would add that to the poller too.
func taskPipe(end int) (ours, theirs *os.File, err error) {
	var fds [2]int
	if err := unix.Pipe2(fds[:], unix.O_CLOEXEC); err != nil {
		return nil, nil, os.NewSyscallError("pipe2", err)
	}
	_, _ = unix.FcntlInt(uintptr(fds[end]), unix.F_SETFL, unix.O_NONBLOCK) // it cannot fail on a new pipe
	return os.NewFile(uintptr(fds[end]), "pipe"), os.NewFile(uintptr(fds[1-end]), "pipe"), nil
}

func (t *task) callerSink(isError bool) *sink {
	return &sink{emit: func(data []byte) {
		if !t.crew.synchronous {
			data = bytes.Clone(data)
		}
		t.crew.tell(&wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Rank: t.rank, Error: isError, Data: data}}})
	}}
}

// notify writes a line to the task's standard error without waiting for the caller.
func (t *task) notify(line string) {
	t.notices.Go(func() { t.stderr.write([]byte(line + "\n")) })
}

func (t *task) closeChildEnds() {
	for _, file := range t.childEnds {
		_ = file.Close()
	}
	t.childEnds, t.descriptors = nil, nil
}

func (t *task) startPumps() {
	for _, p := range t.pumps {
		go p.run()
	}
}

// drain passes on what the task has written so far.
func (t *task) drain() {
	for _, p := range t.pumps {
		p.drain()
	}
}

// awaitStreams waits until no process can write to the task's output any more, or stop is closed.
func (t *task) awaitStreams(stop <-chan struct{}) {
	for _, p := range t.pumps {
		select {
		case <-p.done:
		case <-stop:
		}
	}
}

func (t *task) closeStreams() {
	for _, p := range t.pumps {
		p.close()
	}
	t.notices.Wait()
}
