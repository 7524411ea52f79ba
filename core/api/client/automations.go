package client

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// PowerNodes orders nodes to be powered up or down, which an automation then does. The command's By is ignored.
func (c *Client) PowerNodes(ctx context.Context, command core.PowerNodes) error {
	_, err := callAutomationPower(ctx, c, &wire.PowerNodesRequest{
		Names: command.Names, Request: string(command.Request), Reason: command.Reason,
		Addresses: command.Addresses, Hostnames: command.Hostnames,
	})
	return err
}

// RunFilter selects runs of commands. Its zero value selects all.
type RunFilter struct {
	Automation string
	IDs        []string
	WithInput  bool // return each run's Stdin
}

// Runs returns the unfinished runs of commands, and the failed and skipped ones that are kept, oldest first.
func (c *Client) Runs(ctx context.Context, filter RunFilter) (runs []core.Run, err error) {
	response, err := callAutomationListRuns(ctx, c, &wire.ListRunsRequest{
		Automation: filter.Automation, Ids: filter.IDs, WithInput: filter.WithInput,
	})
	for _, m := range response.GetRuns() {
		runs = append(runs, core.Run{CommandCall: wire.ToCommandCall(m.GetCall()), State: core.RunState(m.GetState()), Failures: m.GetFailures()})
	}
	return runs, err
}

// ControlRuns applies [core.SkipRuns] or [core.ReplayRuns] to runs. It ignores those that have succeeded meanwhile.
func (c *Client) ControlRuns(ctx context.Context, verb string, ids []string) error {
	_, err := callAutomationControlRuns(ctx, c, &wire.ControlRunsRequest{Verb: verb, Ids: ids})
	return err
}
