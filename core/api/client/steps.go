package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxPosted    = 32 // messages in one request
	postTimeout  = 5 * time.Second
	followPause  = 200 * time.Millisecond // before a lost stream is opened again
	bufferedPost = 1024
)

// StepWay is the way from a caller of tasks to their hosts by the controllers, for who stands on no
// node of the job. It may lose messages.
type StepWay struct {
	client *Client
	queue  chan *wire.StepMessage
}

// NewStepWay returns a way that Follow opens.
func (c *Client) NewStepWay() *StepWay {
	return &StepWay{client: c, queue: make(chan *wire.StepMessage, bufferedPost)}
}

// Post sends a message, or loses it.
func (w *StepWay) Post(m *wire.StepMessage) {
	select {
	case w.queue <- m:
	default:
	}
}

// Follow gives each what comes for a caller, from one goroutine, until ctx is done: then it returns
// nil. It finds the next leader when one is lost. An error says that the caller may not do this.
func (w *StepWay) Follow(ctx context.Context, caller string, connected func(), each func(*wire.StepMessage)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go w.send(ctx)
	for {
		err := w.client.call(ctx, true, func(ctx context.Context, s *stubs) error {
			stream, err := s.Jobs.FollowSteps(ctx, connect.NewRequest(&wire.FollowStepsRequest{Caller: caller}))
			if err != nil {
				return err
			}
			defer stream.Close()
			for stream.Receive() {
				if stream.Msg().GetJob() == 0 {
					connected()
				} else {
					each(stream.Msg())
				}
			}
			return stream.Err()
		})
		if ctx.Err() != nil {
			return nil
		}
		if kind := core.KindOf(err); err != nil && kind != core.Unavailable && kind != core.Unknown && kind != core.NotLeader {
			return err
		}
		if !retry.Sleep(ctx, followPause) {
			return nil
		}
	}
}

// send posts what waits, in order, in as few requests as there is time for.
func (w *StepWay) send(ctx context.Context) {
	for {
		request := &wire.PostStepsRequest{}
		select {
		case <-ctx.Done():
			return
		case m := <-w.queue:
			request.Messages = append(request.Messages, m)
		}
		for len(w.queue) > 0 && len(request.GetMessages()) < maxPosted {
			request.Messages = append(request.Messages, <-w.queue)
		}
		bounded, cancel := context.WithTimeout(ctx, postTimeout)
		_ = w.client.call(bounded, true, func(ctx context.Context, s *stubs) error { // who sent them repeats what was lost
			_, err := s.Jobs.PostSteps(ctx, connect.NewRequest(request))
			return err
		})
		cancel()
	}
}
