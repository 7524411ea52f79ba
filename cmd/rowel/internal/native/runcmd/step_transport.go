package runcmd

import (
	"context"
	"fmt"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// openStepTransport connects a process outside a job's nodes to them until ctx is done: directly where possible, and
// otherwise through the controllers. each gets the messages for the caller of the given name, one at a time. A later
// failure is passed to cancel. managed reports whether the controller and the agents of all the job's nodes support
// managed steps. Calls for the same attempt share their links, and must not be concurrent.
func openStepTransport(
	ctx context.Context, cancel context.CancelCauseFunc, c *cli.Context, job core.JobID, attempt uint32, name string,
	each func(*wire.StepMessage),
) (way step.Way, managed bool, err error) {
	key := fmt.Sprintf("step transport %d.%d", job, attempt)
	t, _ := c.App.Metadata[key].(*stepTransport)
	if t == nil || !t.acquire() {
		if t, err = newStepTransport(ctx, c, job, attempt); err != nil {
			return nil, false, err
		}
		c.App.Metadata[key] = t
	}
	context.AfterFunc(ctx, t.release)
	openRelay := func(each func(*wire.StepMessage)) step.Way {
		relay := t.client.NewStepWay()
		go func() {
			if err := relay.Follow(ctx, name, func() {}, each); err != nil {
				cancel(err)
			}
		}()
		return relay
	}
	if t.links == nil {
		return openRelay(each), false, nil
	}
	return t.links.NewWay(ctx, name, each, openRelay), t.links.Managed(), nil
}

// stepTransport holds the connections that the callers of one attempt share.
type stepTransport struct {
	client *api.Client
	links  *step.DirectLinks // nil: there is only the relay

	mu    sync.Mutex
	users int // guarded by mu; 0: closed
}

func newStepTransport(ctx context.Context, c *cli.Context, job core.JobID, attempt uint32) (*stepTransport, error) {
	client, err := remote.NewClient(c)
	if err != nil {
		return nil, err
	}
	grant := func(ctx context.Context, key []byte) (*wire.OpenStepLinksResponse, error) {
		for {
			response, err := client.OpenStepLinks(ctx, job, attempt, key)
			if core.CodeOf(err) != "job_launch_held" { // the leader has waited before this answer
				return response, err
			}
		}
	}
	links, err := step.OpenDirectLinks(ctx, job, attempt, grant)
	// An old controller (Invalid) has only the relay, which also reports a finished job or another user's.
	if kind := core.KindOf(err); err != nil && kind != core.Invalid && kind != core.Conflict && kind != core.Denied {
		client.Close()
		return nil, err
	}
	return &stepTransport{client: client, links: links, users: 1}, nil
}

// acquire adds a user, unless the transport is closed.
func (t *stepTransport) acquire() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.users > 0 {
		t.users++
	}
	return t.users > 0
}

func (t *stepTransport) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.users--; t.users > 0 {
		return
	}
	if t.links != nil {
		t.links.Close()
	}
	t.client.Close()
}

func notify(signal chan struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

func await(ctx context.Context, signal <-chan struct{}) error {
	select {
	case <-signal:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
