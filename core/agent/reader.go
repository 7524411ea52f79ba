package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// readersPerPoll is how many readers poll at the full rate. More of them poll less often.
const readersPerPoll = 256

// readers answers the leader's requests for output on one stream. Each request has a
// goroutine that waits for room on the stream, so a slow stream slows the reading.
// The leader limits their number for each user. Helper processes read the files: see shim.Readers.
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
		last := &wire.OutputChunk{Request: number, Done: true, Offset: request.GetOffset()}
		if err := r.serve(ctx, request, last); err != nil {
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

// serve sends the file from the request's offset on. It keeps the offset and the age of the last chunk up to date.
func (r *readers) serve(ctx context.Context, request *wire.ReadOutput, last *wire.OutputChunk) error {
	key := spool.Attempt{Job: core.JobID(request.GetJob().GetId()), Number: request.GetJob().GetAttempt()}
	reading := r.agent.outputs.Open(ctx, request)
	defer reading.Close()
	for {
		// Checked before the read: a finished job's output is complete.
		chunk, err := reading.Next(r.agent.registry.find(key) == nil || !request.GetFollow())
		if err != nil {
			return err
		}
		last.Offset, last.AgeMilliseconds = chunk.GetOffset()+uint64(len(chunk.GetData())), chunk.GetAgeMilliseconds()
		switch {
		case chunk.GetError() != "":
			return errors.New(chunk.GetError())
		case chunk.GetDone():
			return nil
		case len(chunk.GetData()) == 0:
			if err := r.await(ctx, key); err != nil {
				return err
			}
		case !r.send(ctx, &wire.OutputChunk{Request: request.GetRequest(), Data: chunk.GetData(), Offset: chunk.GetOffset()}):
			return ctx.Err()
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
