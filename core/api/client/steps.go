package client

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxPostBatch   = 32      // messages in one request
	maxPostBytes   = 4 << 20 // then a request takes no more messages
	postTimeout    = 5 * time.Second
	reconnectDelay = 200 * time.Millisecond // before a lost stream is opened again
	postQueueSize  = 16384
)

// OpenStepLinks returns the direct link endpoints of a running job's nodes, whose agents then admit the given Ed25519
// public key. Only the job's owner may call it. A controller without direct links returns an Invalid error.
func (c *Client) OpenStepLinks(
	ctx context.Context, job core.JobID, attempt uint32, key []byte,
) (links *wire.OpenStepLinksResponse, err error) {
	request := &wire.OpenStepLinksRequest{Job: uint64(job), Attempt: attempt, Key: key}
	return callStepLinkOpen(ctx, c, request)
}

// StepWay relays job step messages through the controllers, for a caller that is not on one of the job's nodes. It
// may drop messages, so both ends must retransmit.
type StepWay struct {
	client *Client
	queue  chan *wire.StepMessage
}

// NewStepWay returns a relay. It carries messages while [StepWay.Follow] runs.
func (c *Client) NewStepWay() *StepWay {
	return &StepWay{client: c, queue: make(chan *wire.StepMessage, postQueueSize)}
}

// Post queues a message without blocking. It drops the message if the queue is full.
func (w *StepWay) Post(m *wire.StepMessage) {
	select {
	case w.queue <- m:
	default:
	}
}

// Follow sends posted messages, and passes the messages addressed to caller to each, from one goroutine. It
// reconnects after a leader change, and calls connected whenever a stream opens. It returns nil when ctx is done, or
// an error if the controller rejects the stream.
func (w *StepWay) Follow(ctx context.Context, caller string, connected func(), each func(*wire.StepMessage)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Sending waits for the stream, which would otherwise miss the first answers.
	startSending := sync.OnceFunc(func() { go w.send(ctx) })
	for {
		err := call(ctx, w.client, func(ctx context.Context, e *endpoint) error {
			return receive(ctx, e.JobService().FollowSteps, &wire.FollowStepsRequest{Caller: caller}, func(m *wire.StepMessage) bool {
				if m.GetJob() == 0 {
					startSending()
					connected()
				} else {
					each(m)
				}
				return true
			})
		})
		if ctx.Err() != nil {
			return nil
		}
		if kind := core.KindOf(err); err != nil && kind != core.Unavailable && kind != core.Unknown && kind != core.NotLeader {
			return err
		}
		if !retry.Sleep(ctx, reconnectDelay) {
			return nil
		}
	}
}

// send posts the queued messages in order, in batches.
func (w *StepWay) send(ctx context.Context) {
	for {
		request := &wire.PostStepsRequest{}
		select {
		case <-ctx.Done():
			return
		case m := <-w.queue:
			request.Messages = append(request.Messages, m)
		}
		size := proto.Size(request)
		for len(w.queue) > 0 && len(request.GetMessages()) < maxPostBatch && size < maxPostBytes {
			m := <-w.queue
			request.Messages, size = append(request.Messages, m), size+proto.Size(m)
		}
		bounded, cancel := context.WithTimeout(ctx, postTimeout)
		_, _ = callJobPostSteps(bounded, w.client, request) // senders retransmit
		cancel()
	}
}
