package runcmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// openStepTransport connects a process outside a job's nodes to them until ctx is done. each gets the messages for the
// caller of the given name, one at a time. A later failure is passed to cancel. managed reports whether the controller
// and the agents of all the job's nodes support managed steps.
func openStepTransport(
	ctx context.Context, cancel context.CancelCauseFunc, c *cli.Context, job core.JobID, attempt uint32, name string,
	each func(*wire.StepMessage),
) (way step.Way, managed bool, err error) {
	client, err := remote.NewClient(c)
	if err != nil {
		return nil, false, err
	}
	context.AfterFunc(ctx, client.Close)
	connected := make(chan struct{}, 1)
	relay := client.NewStepWay()
	go func() {
		if err := relay.Follow(ctx, name, func() { notify(connected) }, each); err != nil {
			cancel(err)
		}
	}()
	links, err := client.OpenStepLinks(ctx, job, attempt, nil)
	// An old controller (Invalid) has only the relay, which also reports a finished job or another user's.
	if kind := core.KindOf(err); err != nil && kind != core.Invalid && kind != core.Conflict && kind != core.Denied {
		return nil, false, err
	}
	return relay, links.GetManagedSteps(), await(ctx, connected)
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
