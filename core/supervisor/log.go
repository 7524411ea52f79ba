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

	// A caller always waits up to promptWrite for its line. Longer waits use up an allowance of maxAllowance, which
	// refills by 1/allowanceShare of the elapsed time.
	promptWrite    = time.Millisecond
	maxAllowance   = 100 * time.Millisecond
	allowanceShare = 50
)

// LogQueue keeps a blocked log from blocking a daemon. The log may be an unread pipe, or a file on a hung or full disk.
// The queue then drops lines, and logs their number when the log recovers.
//
// While the log is fast, Write returns after the line is written, so that a crash loses no line. Once a line is late,
// Write returns at once until the queue is empty again. One goroutine writes, and runs only while lines are queued.
type LogQueue struct {
	to io.Writer
	// torn is set while the log ends within a line, as after a full disk. Only the writing goroutine uses it.
	torn bool

	mu         sync.Mutex
	lines      []queuedLine        // guarded by mu; the oldest is being written
	size       int                 // guarded by mu; bytes in lines
	late       bool                // guarded by mu; a caller has stopped waiting since the queue was last empty
	allowance  time.Duration       // guarded by mu
	grownAt    time.Time           // guarded by mu; when allowance was last refilled
	unreported uint64              // guarded by mu; dropped lines that the log does not mention yet
	dropped    uint64              // guarded by mu; all dropped lines
	options    hclog.LoggerOptions // guarded by mu; for the line that reports dropped lines
	drained    chan struct{}       // guarded by mu; closed when the writing goroutine ends; nil: there is none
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
	written, timeLimit := q.add(text)
	if timeLimit == 0 {
		return len(text), nil
	}
	began := time.Now()
	timeout := time.NewTimer(timeLimit)
	defer timeout.Stop()
	isLate := false
	select {
	case <-written:
	case <-timeout.C:
		isLate = true
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	used := max(0, time.Since(began)-promptWrite)
	q.allowance -= min(q.allowance, used)
	if isLate && q.drained != nil {
		q.late = true
	}
	return len(text), nil
}

// add queues a line, or drops it. It returns how long the caller should wait for written to be closed.
func (q *LogQueue) add(text []byte) (written <-chan struct{}, timeLimit time.Duration) {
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

// drop counts a dropped line. The caller holds mu.
func (q *LogQueue) drop() {
	q.unreported++
	q.dropped++
}

// drain is the writing goroutine. It returns when the queue is empty.
func (q *LogQueue) drain() {
	for {
		line, found := q.oldest()
		if !found {
			return
		}
		err := q.writeLine(line.text)
		unreported := q.remove(err)
		close(line.written)
		if unreported > 0 {
			q.reportDropped(unreported)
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

// oldest returns the next line to write. If there is none, it records that the writing goroutine ends.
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

// remove dequeues the oldest line. If that empties the queue, it returns the number of dropped lines to report.
func (q *LogQueue) remove(writeErr error) (unreported uint64) {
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
	return q.unreported
}

// reportDropped logs a number of dropped lines, at any log level.
func (q *LogQueue) reportDropped(lines uint64) {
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
		q.unreported -= lines
	}
}

// Dropped returns the number of lines that were dropped so far, and how many of them the log does not mention yet.
func (q *LogQueue) Dropped() (total, unreported uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped, q.unreported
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
