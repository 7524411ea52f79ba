package dispatch

import (
	"cmp"
	"context"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

const bufferedChunks = 32 // of one reader: 2 MiB

// ReadOutput has the agent of the job's first node send a stream of its output from an
// offset on, and calls each with every chunk that has data, in order and from the
// caller's goroutine. It returns nil at the end of the output: with follow that is when
// the job is over, else the end of the file. A reader that is slow, or stuck, holds up
// nobody: past a bounded buffer the agent is told to stop, and asked for the rest once
// the buffer is empty. While that node is not connected, another reads the file if it has it.
//
// It returns a NotFound error if the job has not started, its node is not connected or
// the agent has no such output; an Unavailable error if the connection is lost on the
// way, or not there while a job is followed, unless that is over and its node down; ctx's
// error when ctx is done; and whatever each returns. The caller limits the number of readers.
func (d *Dispatch) ReadOutput(ctx context.Context, job *core.Job, stream wire.OutputStream, offset uint64, follow bool, each func(*wire.OutputChunk) error) error {
	return d.read(ctx, job, &wire.ReadOutput{Stream: stream, Offset: offset, Follow: follow}, func(chunk *wire.OutputChunk) error {
		if len(chunk.GetData()) == 0 {
			return nil
		}
		return each(chunk)
	})
}

// read is ReadOutput for any request, and passes on the last chunk too.
func (d *Dispatch) read(ctx context.Context, job *core.Job, ask *wire.ReadOutput, each func(*wire.OutputChunk) error) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	node := job.BatchHost()
	if node == "" {
		return core.Refuse(core.NotFound, "job_not_started", job.DisplayID())
	}
	view := t.view()
	var payload *core.Payload
	if queued := view.Job(job.ID); queued != nil && queued.SubmittedAt.Equal(job.SubmittedAt) { // a restore reuses IDs
		payload = view.Payload(job.ID)
	}
	ask.Job, ask.Account = recordForNodes(job), t.accountOf(view, job, payload)
	s, known := t.session(node), view.Node(node)
	if connected := s != nil && s.welcomed.Load(); connected && (known == nil || !known.Down) {
		if !job.State.Terminal() {
			if err := t.awaitRouted(ctx, node); err != nil {
				return err
			}
		}
		return s.read(ctx, ask, each)
	}
	follow, file := ask.GetFollow(), pattern.StreamFile(job, ask.GetStream() == wire.OutputStream_OUTPUT_STREAM_STDERR)
	if file != "" && (job.State.Terminal() || !follow) {
		if found, err := t.readElsewhere(ctx, job, ask, each); found {
			return err
		}
	}
	kind := core.NotFound
	isUp := known != nil && !known.Down && !known.Power.Asleep()
	if follow && (!job.State.Terminal() || isUp) {
		kind = core.Unavailable // its agent is on its way, as after a change of leader
	}
	return core.Refuse(kind, "output_node_disconnected", node, job.DisplayID(), cmp.Or(file, "its agent's spool"))
}

// read has the session's agent serve a request, and advances that as the chunks arrive.
func (s *session) read(ctx context.Context, ask *wire.ReadOutput, each func(*wire.OutputChunk) error) error {
	for {
		reader, err := s.outputs.open()
		if err != nil {
			return err
		}
		asked := &wire.ReadOutput{Request: reader.request, Job: ask.Job, Stream: ask.Stream, Offset: ask.Offset, Follow: ask.Follow, Tail: ask.Tail}
		asked.Account = ask.Account
		asked.ForOther = diagnose.IsForOtherReader(ctx)
		s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_ReadOutput{ReadOutput: asked}})
		done, err := s.pass(ctx, reader, ask, each)
		if done || err != nil {
			if s.outputs.close(reader) {
				s.push(stopOutput(reader.request))
			}
			return err
		}
	}
}

// pass hands on the chunks of one request and keeps ask at the offset after the last.
// It returns false without an error if the request was cut because its reader is slow.
func (s *session) pass(ctx context.Context, reader *reader, ask *wire.ReadOutput, each func(*wire.OutputChunk) error) (done bool, err error) {
	for {
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case chunk, open := <-reader.chunks:
			if !open {
				return false, reader.lost
			}
			if err := each(chunk); err != nil {
				return false, err
			}
			if len(chunk.GetData()) > 0 {
				ask.Offset, ask.Tail = chunk.GetOffset()+uint64(len(chunk.GetData())), 0
			}
			if chunk.GetError() != "" {
				return false, core.Refuse(core.NotFound, "in_node", s.node, agentError(core.NotFound, chunk.GetError()))
			}
			if chunk.GetDone() {
				return true, nil
			}
		}
	}
}

// outputs are the requests for output under way in one session.
type outputs struct {
	mu      sync.Mutex
	last    uint64             // guarded by mu; the last request's number
	readers map[uint64]*reader // guarded by mu; by request
	lost    error              // guarded by mu; set when the session has ended
}

// reader is one request. Its channel is closed, under the mutex of outputs, once nothing more will come: at its last
// chunk, when it is cut, or when the session ends.
type reader struct {
	request uint64
	chunks  chan *wire.OutputChunk
	lost    error // set before chunks closes; nil: cut
}

// open starts a request.
func (o *outputs) open() (*reader, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost != nil {
		return nil, o.lost
	}
	o.last++
	r := &reader{request: o.last, chunks: make(chan *wire.OutputChunk, bufferedChunks)}
	lazymap.Set(&o.readers, r.request, r)
	return r, nil
}

// close forgets a request and reports whether the agent may still be sending for it.
func (o *outputs) close(r *reader) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, open := o.readers[r.request]
	delete(o.readers, r.request)
	return open
}

// deliver hands a chunk to its reader, and reports whether the agent must stop because the reader's buffer is full.
// Chunks without a reader are dropped. Only the session's goroutine calls it, so the free space that it sees stays
// free.
func (o *outputs) deliver(chunk *wire.OutputChunk) (stop bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.readers[chunk.GetRequest()]
	if r == nil {
		return false
	}
	if len(r.chunks) == cap(r.chunks) {
		delete(o.readers, r.request)
		close(r.chunks)
		return true
	}
	r.chunks <- chunk
	if chunk.GetDone() {
		delete(o.readers, r.request)
		close(r.chunks)
	}
	return false
}

// end fails all current and future readers, because the session has ended.
func (o *outputs) end(lost error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lost = lost
	for request, r := range o.readers {
		r.lost = lost
		close(r.chunks)
		delete(o.readers, request)
	}
}

func stopOutput(request uint64) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_StopOutput{StopOutput: &wire.StopOutput{Request: request}}}
}
