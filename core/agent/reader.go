package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxChunk = 1 << 16 // bytes of output in one message

	// readersPerPoll is how many readers poll at the full rate. More of them poll less often.
	readersPerPoll = 256
)

// chunkBuffers spares each waiting reader a buffer of its own.
var chunkBuffers = sync.Pool{New: func() any { return new([maxChunk]byte) }}

// readers answers the leader's requests for output on one stream. Each request has a
// goroutine that waits for room on the stream, so a slow stream slows the reading.
// The leader limits their number for each user.
type readers struct {
	agent  *Agent
	chunks chan<- *wire.OutputChunk

	mu      sync.Mutex // guards serving
	serving map[uint64]*reader
	running sync.WaitGroup
}

// reader is one request being served. Its identity matters: the leader may use a number
// again as soon as it has stopped the request that bore it.
type reader struct{ cancel context.CancelFunc }

func newReaders(agent *Agent, chunks chan<- *wire.OutputChunk) *readers {
	return &readers{agent: agent, chunks: chunks, serving: map[uint64]*reader{}}
}

// start serves a request until it is done, stopped, or ctx ends. A request with the
// number of one that is being served is ignored.
func (r *readers) start(ctx context.Context, request *wire.ReadOutput) {
	ctx, cancel := context.WithCancel(ctx)
	number := request.GetRequest()
	r.mu.Lock()
	this := &reader{cancel: cancel}
	_, served := r.serving[number]
	if !served {
		r.serving[number] = this
	}
	r.mu.Unlock()
	if served {
		cancel()
		return
	}

	r.running.Go(func() {
		defer cancel()
		defer r.release(number, this)
		last := &wire.OutputChunk{Request: number, Done: true}
		var err error
		last.Offset, err = r.serve(ctx, request, &last.AgeMilliseconds)
		if err != nil {
			last.Error = wire.ValidText(err.Error())
		}
		if ctx.Err() == nil {
			r.send(ctx, last)
		}
	})
}

// stop ends a request if it is being served; its last chunk is not sent.
func (r *readers) stop(number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if served, ok := r.serving[number]; ok {
		served.cancel()
		delete(r.serving, number)
	}
}

// release frees the number of a reader that is done, unless it is another's by now.
func (r *readers) release(number uint64, done *reader) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.serving[number] == done {
		delete(r.serving, number)
	}
}

func (r *readers) send(ctx context.Context, chunk *wire.OutputChunk) bool {
	return chans.Send(ctx, r.chunks, chunk)
}

// serve sends the file from the request's offset on and returns where it stopped. It keeps age at that of the file.
func (r *readers) serve(ctx context.Context, request *wire.ReadOutput, age *int64) (uint64, error) {
	offset := request.GetOffset()
	if offset > math.MaxInt64 {
		return offset, fmt.Errorf("offset %d is out of range", offset)
	}
	job, err := wire.ToJob(request.GetJob())
	if err != nil {
		return offset, err
	}
	output, err := shim.FindOutput(r.agent.spool, job, cmp.Or(job.BatchHost(), r.agent.cfg.NodeName), request.GetStream())
	if err != nil {
		return offset, err
	}
	output.ForOther = request.GetForOther()
	key := spool.Attempt{Job: job.ID, Number: job.Attempt}
	file, err := r.open(ctx, key, job, output, request.GetFollow())
	if err != nil {
		return offset, err
	}
	defer file.Close()
	if offset, err = firstOffset(file, request); err != nil {
		return offset, err
	}
	for first := offset; ; {
		// Checked before the read: a finished job's output is complete.
		last := r.agent.registry.find(key) == nil || !request.GetFollow()
		info, err := file.Stat()
		if err != nil {
			return offset, err
		}
		*age = max(time.Since(info.ModTime()).Milliseconds(), 1)
		data, err := readChunk(file, offset)
		switch {
		case err != nil:
			return offset, err
		case len(data) > 0:
			if !r.send(ctx, &wire.OutputChunk{Request: request.GetRequest(), Data: data, Offset: offset}) {
				return offset, ctx.Err()
			}
			offset += uint64(len(data))
		case offset > first && uint64(info.Size()) < offset:
			return offset, fmt.Errorf("output of job %s is incomplete: %s was truncated while it was read", job.DisplayID(), output.Path)
		case last && output.Spooled() && info.Mode()&spool.Incomplete != 0:
			return offset, fmt.Errorf("output of job %s is incomplete after %d bytes: it exceeded max_output, or the spool was full "+
				"or failed; write large output to a file with --output", job.DisplayID(), info.Size())
		case last:
			return offset, nil
		default:
			if err := r.await(ctx, key); err != nil {
				return offset, err
			}
		}
	}
}

// firstOffset returns where to start reading.
func firstOffset(file *os.File, request *wire.ReadOutput) (uint64, error) {
	info, err := file.Stat()
	if err != nil || request.GetTail() == 0 {
		return request.GetOffset(), err
	}
	return uint64(info.Size()) - min(uint64(info.Size()), request.GetTail()), nil
}

// readChunk returns nothing at the end of the file.
func readChunk(file *os.File, offset uint64) ([]byte, error) {
	buffer := chunkBuffers.Get().(*[maxChunk]byte)
	defer chunkBuffers.Put(buffer)
	n, err := file.ReadAt(buffer[:], int64(offset))
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return bytes.Clone(buffer[:n]), err
}

// open finds the file. A reader that follows a job may arrive before the job has created it.
func (r *readers) open(ctx context.Context, key spool.Attempt, job *core.Job, output shim.Output, follow bool) (*os.File, error) {
	for {
		last := r.agent.registry.find(key) == nil || !follow
		file, err := output.Open()
		switch {
		case err == nil:
			return file, nil
		case !last && errors.Is(err, shim.ErrOtherFile): // an earlier job's, until this one opens it
		case !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("output of job %s: %w", job.DisplayID(), err)
		case last && output.Spooled():
			return nil, fmt.Errorf("output of job %s not found at %s: the job did not run here, or its output was dropped, "+
				"after a week or to free space in the spool; keep output in a file with --output", job.DisplayID(), output.Path)
		case last:
			return nil, fmt.Errorf("output of job %s not found at %s: the job did not run here, or the file was removed", job.DisplayID(), output.Path)
		}
		if err := r.await(ctx, key); err != nil {
			return nil, err
		}
	}
}

// await waits until it is worth looking at a running job's output again.
func (r *readers) await(ctx context.Context, key spool.Attempt) error {
	j := r.agent.registry.find(key)
	if j == nil {
		return nil
	}
	r.mu.Lock()
	rounds := 1 + len(r.serving)/readersPerPoll
	r.mu.Unlock()
	select {
	case <-time.After(time.Duration(rounds) * r.agent.timing.outputPoll):
	case <-j.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}
