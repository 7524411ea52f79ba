package client

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// PowerNodes orders nodes to be powered up or down, which an automation then does. The command's By is ignored.
func (c *Client) PowerNodes(ctx context.Context, command core.PowerNodes) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.Automations().Power(ctx, connect.NewRequest(&wire.PowerNodesRequest{
			Names: command.Names, Request: string(command.Request), Reason: command.Reason,
			Addresses: command.Addresses, Hostnames: command.Hostnames,
		}))
		return err
	})
}

// RunFilter selects runs of commands. Its zero value selects all.
type RunFilter struct {
	Automation string
	IDs        []string
	WithInput  bool // return each run's Stdin
}

// Runs returns the unfinished runs of commands, and the failed and skipped ones that are kept, oldest first.
func (c *Client) Runs(ctx context.Context, filter RunFilter) (runs []core.Run, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		answer, err := e.Automations().ListRuns(ctx, connect.NewRequest(&wire.ListRunsRequest{
			Automation: filter.Automation, Ids: filter.IDs, WithInput: filter.WithInput,
		}))
		if err != nil {
			return err
		}
		for _, m := range answer.Msg.GetRuns() {
			runs = append(runs, core.Run{CommandCall: wire.ToCommandCall(m.GetCall()), State: core.RunState(m.GetState()), Failures: m.GetFailures()})
		}
		return nil
	})
	return runs, err
}

// ControlRuns applies [core.SkipRuns] or [core.ReplayRuns] to runs. It ignores those that have succeeded meanwhile.
func (c *Client) ControlRuns(ctx context.Context, verb string, ids []string) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.Automations().ControlRuns(ctx, connect.NewRequest(&wire.ControlRunsRequest{Verb: verb, Ids: ids}))
		return err
	})
}
