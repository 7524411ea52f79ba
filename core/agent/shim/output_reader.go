package shim

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// maxChunk is the bytes of output in one message.
const maxChunk = 1 << 16

// outputReader answers one request for a job's output. Each of its methods can hang.
type outputReader struct {
	job    *core.Job
	output Output
	tail   uint64 // see wire.ReadOutput

	file          *os.File // nil: not open yet
	first, offset uint64
}

// next returns the next chunk, which has no data if there is none now. If the job's output is complete, that chunk is Done.
func (r *outputReader) next(complete bool) (*wire.OutputChunk, error) {
	if r.file == nil {
		if err := r.open(complete); err != nil || r.file == nil {
			return &wire.OutputChunk{Offset: r.offset}, err
		}
	}
	chunk := &wire.OutputChunk{Offset: r.offset}
	info, err := r.file.Stat()
	if err != nil {
		return chunk, err
	}
	chunk.AgeMilliseconds = max(time.Since(info.ModTime()).Milliseconds(), 1)
	size := uint64(info.Size())
	data := make([]byte, min(maxChunk, size-min(size, r.offset)+1))
	n, err := r.file.ReadAt(data, int64(r.offset))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return chunk, err
	case n > 0:
		chunk.Data = data[:n]
		r.offset += uint64(n)
	case r.offset > r.first && size < r.offset:
		return chunk, fmt.Errorf("output of job %s is incomplete: %s was truncated while it was read", r.job.DisplayID(), r.output.Path)
	case complete && r.output.Spooled() && info.Mode()&spool.Incomplete != 0:
		return chunk, fmt.Errorf("output of job %s is incomplete after %d bytes: it exceeded max_output, or the spool was full "+
			"or failed; write large output to a file with --output", r.job.DisplayID(), size)
	default:
		chunk.Done = complete
	}
	return chunk, nil
}

// open leaves file nil if the job has not created it yet.
func (r *outputReader) open(complete bool) error {
	job, path := r.job.DisplayID(), r.output.Path
	_, isOpened := r.output.spool.Opened(r.output.attempt, r.output.file.stream) // first: the shim may open it meanwhile
	file, err := r.output.Open()
	switch {
	case err == nil && !complete && !isOpened && r.isOfEarlierAttempt(file):
		return file.Close()
	case err == nil:
		r.file = file
		return r.findStart()
	case !complete && errors.Is(err, ErrOtherFile): // an earlier job's, until this one opens it
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("output of job %s: %w", job, err)
	case complete && r.output.Spooled():
		return fmt.Errorf("output of job %s not found at %s: the job did not run here, or its output was dropped, "+
			"after a week or to free space in the spool; keep output in a file with --output", job, path)
	case complete:
		return fmt.Errorf("output of job %s not found at %s: the job did not run here, or the file was removed", job, path)
	}
	return nil
}

// isOfEarlierAttempt reports whether a rerun that has not noted a file can still move or truncate it.
func (r *outputReader) isOfEarlierAttempt(file *os.File) bool {
	if r.output.Spooled() || r.job.Attempt <= 1 || r.job.Spec.On().Append {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.ModTime().Before(r.output.startedAt.Add(clockTolerance))
}

func (r *outputReader) findStart() error {
	if r.tail > 0 {
		info, err := r.file.Stat()
		if err != nil {
			return err
		}
		r.offset = uint64(info.Size()) - min(uint64(info.Size()), r.tail)
	}
	r.first = r.offset
	return nil
}

func (r *outputReader) close() error {
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}
