package rpc

import (
	"context"
	"sync"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/batchdelay"
	"github.com/rowelhq/rowel/core/wire"
)

// Limits of batching.
const (
	maxBatchedBytes    = 32 << 10 // a larger submission is sent alone
	MaxBatchesInFlight = 2        // requests per controller: one is prepared while the other waits for the disk
)

// Submitter is the part of the job service that takes submissions.
type Submitter interface {
	Submit(context.Context, *connect.Request[wire.SubmitRequest]) (*connect.Response[wire.SubmitResponse], error)
	SubmitEach(context.Context, *connect.Request[wire.SubmitEachRequest]) (*connect.Response[wire.SubmitEachResponse], error)
}

// Batcher combines concurrent submissions to one controller into one request, like group commit: under load, requests
// cost more than the disk. A lone submission is sent at once. Each submission gets its own result.
//
// A caller that finds a free in-flight slot sends its own request. Any other adds it to waiting. A drain goroutine,
// which holds a slot, takes it from there and owns it until it closes done. The caller reads the result only after
// that, and leaves the submission to the goroutine if its context ends first.
type Batcher struct {
	Jobs func() Submitter

	delay    batchdelay.Delay
	mu       sync.Mutex
	inFlight int             // guarded by mu
	waiting  []*queuedSubmit // guarded by mu
}

// queuedSubmit is a submission that waits for its result.
type queuedSubmit struct {
	ctx      context.Context
	request  *wire.SubmitRequest
	response *wire.SubmitResponse // like err: set before done is closed
	err      error
	done     chan struct{}
}

// Load returns the numbers of requests in flight and of queued submissions.
func (b *Batcher) Load() (inFlight, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.inFlight, len(b.waiting)
}

// Submit sends a request alone or in a batch. The result is the same either way.
func (b *Batcher) Submit(ctx context.Context, request *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	if proto.Size(request) > maxBatchedBytes {
		return b.sendOne(ctx, request)
	}
	b.mu.Lock()
	b.delay.Queued(1)
	if b.inFlight < MaxBatchesInFlight && len(b.waiting) == 0 {
		b.inFlight++
		if !b.delay.Active() {
			b.delay.Sent(1)
			b.mu.Unlock()
			defer b.release()
			return b.sendOne(ctx, request)
		}
		go b.drain()
	}
	item := &queuedSubmit{ctx: ctx, request: request, done: make(chan struct{})}
	b.waiting = append(b.waiting, item)
	b.mu.Unlock()
	select {
	case <-item.done:
		return item.response, item.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (b *Batcher) sendOne(ctx context.Context, request *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	response, err := b.Jobs().Submit(ctx, connect.NewRequest(request))
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

// release frees the in-flight slot of a lone submission, or hands it to the queue.
func (b *Batcher) release() {
	b.delay.Answered(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 {
		b.inFlight--
	} else {
		go b.drain()
	}
}

// drain sends queued submissions until there are none, then frees its in-flight slot.
func (b *Batcher) drain() {
	for {
		b.delay.Wait()
		b.mu.Lock()
		n := min(len(b.waiting), MaxBatch)
		if n == 0 {
			b.inFlight--
			b.mu.Unlock()
			return
		}
		batch := b.waiting[:n:n]
		b.waiting = b.waiting[n:]
		b.delay.Sent(n)
		b.mu.Unlock()
		if n == 1 || !b.sendBatch(batch) {
			b.sendEach(batch)
		}
	}
}

// sendEach sends each submission in its own request.
func (b *Batcher) sendEach(batch []*queuedSubmit) {
	var group sync.WaitGroup
	for _, item := range batch {
		group.Go(func() {
			item.response, item.err = b.sendOne(item.ctx, item.request)
			b.delay.Answered(1)
			close(item.done)
		})
	}
	group.Wait()
}

// sendBatch sends the submissions in one request and completes each. It returns false and completes none if the
// controller rejects the whole request, as one without SubmitEach does.
func (b *Batcher) sendBatch(batch []*queuedSubmit) bool {
	ctx, release := batchContext(batch)
	defer release()
	request := &wire.SubmitEachRequest{Requests: make([]*wire.SubmitRequest, len(batch))}
	for i, item := range batch {
		request.Requests[i] = item.request
	}
	response, err := b.Jobs().SubmitEach(ctx, connect.NewRequest(request))
	switch kind := core.KindOf(FromStatus(err)); {
	case err == nil && len(response.Msg.GetOutcomes()) != len(batch):
		return false
	case err != nil && kind != core.Unavailable && kind != core.NotLeader && kind != core.Unknown:
		return false
	}
	b.delay.Answered(len(batch))
	for i, item := range batch {
		item.err = err
		if err == nil {
			item.response, item.err = fromOutcome(response.Msg.GetOutcomes()[i])
		}
		close(item.done)
	}
	return true
}

func fromOutcome(o *wire.SubmitOutcome) (*wire.SubmitResponse, error) {
	if o.GetResponse() != nil {
		return o.GetResponse(), nil
	}
	kind, known := core.ParseKind(o.GetKind())
	if !known {
		kind = core.Unknown
	}
	return nil, core.Relay(kind, o.GetError(), wire.ToMessage(o.GetCoded()))
}

// batchContext returns a context that ends when the contexts of all submissions have ended.
func batchContext(batch []*queuedSubmit) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var mu sync.Mutex
	left := len(batch)
	stops := make([]func() bool, len(batch))
	for i, item := range batch {
		stops[i] = context.AfterFunc(item.ctx, func() {
			mu.Lock()
			defer mu.Unlock()
			if left--; left == 0 {
				cancel()
			}
		})
	}
	return ctx, func() {
		for _, stop := range stops {
			stop()
		}
		cancel()
	}
}
