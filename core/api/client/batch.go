package client

import (
	"context"
	"sync"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Bounds of one joint request. What is larger than maxJointBytes goes alone.
const (
	maxJointBytes = 32 << 10 // of each
	maxFlights    = 2        // to one controller at once, so that one is prepared while the other waits for the disk; who comes then is joined
)

// joint sends the submissions that wait at the same time to one controller in one request, as group commit does: with many
// clients it is requests that cost, not the disk. Who is alone waits for nobody. Each gets its own answer or error.
type joint struct {
	jobs wireconnect.JobServiceClient

	mu      sync.Mutex
	flights int       // guarded by mu
	waiting []*seated // guarded by mu
}

// seated is one submission on its way.
type seated struct {
	ctx      context.Context
	request  *wire.SubmitRequest
	response *wire.SubmitResponse // like err: set before done is closed
	err      error
	done     chan struct{}
}

// submit sends a request, by itself or with others. An error is what the call would have returned if it had been alone.
func (j *joint) submit(ctx context.Context, request *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	if proto.Size(request) > maxJointBytes {
		return j.alone(ctx, request)
	}
	j.mu.Lock()
	if j.flights < maxFlights { // then nobody waits
		j.flights++
		j.mu.Unlock()
		defer j.land()
		return j.alone(ctx, request)
	}
	seat := &seated{ctx: ctx, request: request, done: make(chan struct{})}
	j.waiting = append(j.waiting, seat)
	j.mu.Unlock()
	select {
	case <-seat.done:
		return seat.response, seat.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (j *joint) alone(ctx context.Context, request *wire.SubmitRequest) (*wire.SubmitResponse, error) {
	response, err := j.jobs.Submit(ctx, connect.NewRequest(request))
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

// land ends the flight of somebody who was alone, or lets those have it who wait.
func (j *joint) land() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.waiting) == 0 {
		j.flights--
	} else {
		go j.fly()
	}
}

// fly sends what waits until nothing does.
func (j *joint) fly() {
	for {
		j.mu.Lock()
		n := min(len(j.waiting), rpc.MaxBatch)
		if n == 0 {
			j.flights--
			j.mu.Unlock()
			return
		}
		seats := j.waiting[:n:n]
		j.waiting = j.waiting[n:]
		j.mu.Unlock()
		if n == 1 || !j.together(seats) {
			j.apart(seats)
		}
	}
}

// apart sends each request by itself.
func (j *joint) apart(seats []*seated) {
	var group sync.WaitGroup
	for _, seat := range seats {
		group.Go(func() {
			seat.response, seat.err = j.alone(seat.ctx, seat.request)
			close(seat.done)
		})
	}
	group.Wait()
}

// together sends several requests as one and gives each seat its part of the answer. It reports false, and has answered
// nobody, where the controller refuses them as a whole, which says nothing of any: an older one does not know the call.
func (j *joint) together(seats []*seated) bool {
	ctx, release := whileAnyWaits(seats)
	defer release()
	request := &wire.SubmitEachRequest{Requests: make([]*wire.SubmitRequest, len(seats))}
	for i, seat := range seats {
		request.Requests[i] = seat.request
	}
	response, err := j.jobs.SubmitEach(ctx, connect.NewRequest(request))
	switch kind := core.KindOf(rpc.FromStatus(err)); {
	case err == nil && len(response.Msg.GetOutcomes()) != len(seats):
		return false
	case err != nil && kind != core.Unavailable && kind != core.NotLeader && kind != core.Unknown:
		return false
	}
	for i, seat := range seats {
		seat.err = err
		if err == nil {
			seat.response, seat.err = fromOutcome(response.Msg.GetOutcomes()[i])
		}
		close(seat.done)
	}
	return true
}

func fromOutcome(o *wire.SubmitOutcome) (*wire.SubmitResponse, error) {
	if o.GetResponse() != nil {
		return o.GetResponse(), nil
	}
	kind, known := rpc.ParseKind(o.GetKind())
	if !known {
		kind = core.Unknown
	}
	return nil, core.Errorf(kind, "%s", o.GetError())
}

// whileAnyWaits returns a context that ends when nobody waits for the answer any more.
func whileAnyWaits(seats []*seated) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var mu sync.Mutex
	left := len(seats)
	stops := make([]func() bool, len(seats))
	for i, seat := range seats {
		stops[i] = context.AfterFunc(seat.ctx, func() {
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
