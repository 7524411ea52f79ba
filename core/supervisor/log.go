package supervisor

import (
	"bytes"
	"io"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
)

const (
	maxQueuedBytes = 1 << 20

	// A line that is written within promptWrite costs its caller nothing. Longer waits are paid from an allowance of
	// maxAllowance, which grows back by one part in allowanceShare of the time.
	promptWrite    = time.Millisecond
	maxAllowance   = 100 * time.Millisecond
	allowanceShare = 50
)

// LogQueue stands between a daemon and its log, which may be a pipe that is not read, or a file on a disk that hangs or
// is full. Such a log costs lines, and their number is logged once it takes lines again.
//
// While the log is prompt, Write returns after the line is written, so that a crash loses none. Once a line is late,
// Write returns at once until the queue is empty again. One goroutine writes, and exists only while there are lines.
type LogQueue struct {
	to io.Writer
	// torn is set while the log ends within a line, as after a full disk. Only the writing goroutine uses it.
	torn bool

	mu        sync.Mutex
	lines     []queuedLine        // guarded by mu; the oldest is being written
	size      int                 // guarded by mu; of those
	late      bool                // guarded by mu; a caller has stopped waiting since the queue was last empty
	allowance time.Duration       // guarded by mu
	grownAt   time.Time           // guarded by mu; when allowance was right
	untold    uint64              // guarded by mu; dropped lines that the log does not mention yet
	dropped   uint64              // guarded by mu; in all
	options   hclog.LoggerOptions // guarded by mu; for the line that mentions them
	drained   chan struct{}       // guarded by mu; closed when the writing goroutine ends; nil: there is none
}

type queuedLine struct {
	text    []byte
	written chan struct{}
}

// NewLogQueue returns a queue for a writer, which only the queue may use from then on.
func NewLogQueue(to io.Writer) *LogQueue {
	// Go ends a process that writes to a closed pipe, but only on the descriptors 1 and 2.
	if file, ok := to.(*os.File); ok && (file == os.Stdout || file == os.Stderr) {
		if duplicate, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD_CLOEXEC, 3); err == nil {
			to = os.NewFile(uintptr(duplicate), file.Name())
		}
	}
	return &LogQueue{to: to}
}

// Logger returns a logger that writes to the queue. Dropped lines are reported in its format.
func (q *LogQueue) Logger(options hclog.LoggerOptions) hclog.Logger {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.options = options
	options.Output = q
	return hclog.New(&options)
}

// Write queues one line, or drops it if the queue is full. It never fails.
func (q *LogQueue) Write(text []byte) (int, error) {
	written, patience := q.add(text)
	if patience == 0 {
		return len(text), nil
	}
	began := time.Now()
	timeout := time.NewTimer(patience)
	defer timeout.Stop()
	isLate := false
	select {
	case <-written:
	case <-timeout.C:
		isLate = true
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	q.allowance -= min(q.allowance, max(0, time.Since(began)-promptWrite))
	if isLate && q.drained != nil {
		q.late = true
	}
	return len(text), nil
}

// add returns how long the caller should wait for the line to be written.
func (q *LogQueue) add(text []byte) (written <-chan struct{}, patience time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) > 0 && q.size+len(text) > maxQueuedBytes {
		q.drop()
		return nil, 0
	}
	line := queuedLine{text: bytes.Clone(text), written: make(chan struct{})}
	q.lines = append(q.lines, line)
	q.size += len(text)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	if q.late {
		return nil, 0
	}
	now := time.Now()
	q.allowance = min(maxAllowance, q.allowance+now.Sub(q.grownAt)/allowanceShare)
	q.grownAt = now
	return line.written, promptWrite + q.allowance
}

// drop requires mu.
func (q *LogQueue) drop() {
	q.untold++
	q.dropped++
}

func (q *LogQueue) drain() {
	for line, more := q.oldest(); more; line, more = q.oldest() {
		err := q.writeLine(line.text)
		untold := q.remove(err)
		close(line.written)
		if untold > 0 {
			q.tell(untold)
		}
	}
}

// writeLine ends a torn line first, so that the next one can be parsed.
func (q *LogQueue) writeLine(text []byte) error {
	if q.torn {
		text = append([]byte{'\n'}, text...)
	}
	written, err := q.to.Write(text)
	if written > 0 {
		q.torn = err != nil && text[written-1] != '\n'
	}
	return err
}

// oldest returns the line to write next. Without one, it notes that the writing goroutine ends.
func (q *LogQueue) oldest() (_ queuedLine, found bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) > 0 {
		return q.lines[0], true
	}
	close(q.drained)
	q.drained = nil
	q.lines = nil
	q.late = false
	return queuedLine{}, false
}

// remove takes the oldest line out of the queue, and returns the number of dropped lines if it is time to log it.
func (q *LogQueue) remove(writeErr error) (untold uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.size -= len(q.lines[0].text)
	q.lines[0] = queuedLine{}
	q.lines = q.lines[1:]
	if writeErr != nil {
		q.drop()
		return 0
	}
	if len(q.lines) > 0 {
		return 0
	}
	return q.untold
}

// tell logs a number of dropped lines, whatever the log's level is.
func (q *LogQueue) tell(lines uint64) {
	var text bytes.Buffer
	q.mu.Lock()
	options := q.options
	q.mu.Unlock()
	options.Output = &text
	options.Level = hclog.Warn
	hclog.New(&options).Warn("log lines were dropped", "lines", lines)
	if err := q.writeLine(text.Bytes()); err == nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.untold -= lines
	}
}

// Dropped returns the number of lines that were dropped so far, and how many of them the log does not mention yet.
func (q *LogQueue) Dropped() (total, untold uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped, q.untold
}

// Flush waits until the queued lines are written, but for at most limit.
func (q *LogQueue) Flush(limit time.Duration) {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(limit):
	}
}
