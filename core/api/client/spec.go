package client

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// Spec returns the cluster's specification and the index to plan a change on.
func (c *Client) Spec(ctx context.Context) (spec *core.ClusterSpec, index uint64, err error) {
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Spec.Get(ctx, connect.NewRequest(&wire.GetSpecRequest{}))
		if err != nil {
			return err
		}
		read, err := wire.ToClusterSpec(response.Msg.GetSpec())
		if err != nil {
			return unreadable(err)
		}
		spec, index = &read, response.Msg.GetIndex()
		return nil
	})
	return spec, index, err
}

// ReplaceSpec gives the cluster another specification, if it has not changed since seen.
// dryRun only asks whether that would be done.
func (c *Client) ReplaceSpec(ctx context.Context, spec *core.ClusterSpec, seen uint64, dryRun bool) (core.SpecReplaced, error) {
	text, err := wire.FromClusterSpec(spec)
	if err != nil {
		return core.SpecReplaced{}, err
	}
	var replaced core.SpecReplaced
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Spec.Replace(ctx, connect.NewRequest(&wire.ReplaceSpecRequest{Spec: text, Seen: seen, DryRun: dryRun}))
		if err == nil {
			replaced = core.SpecReplaced{Index: response.Msg.GetIndex(), Unchanged: response.Msg.GetUnchanged()}
		}
		return err
	})
	return replaced, err
}

// LimitUsage is a limit and what jobs take of it.
type LimitUsage struct {
	cluster.Count
	Used, Most uint64
}

// Limits returns every limit on what jobs take together.
func (c *Client) Limits(ctx context.Context, stale bool) ([]LimitUsage, error) {
	var limits []LimitUsage
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Spec.Limits(ctx, connect.NewRequest(&wire.LimitsRequest{Stale: stale}))
		if err != nil {
			return err
		}
		limits = nil
		for _, l := range response.Msg.GetLimits() {
			limits = append(limits, LimitUsage{cluster.Count{
				Scope: cluster.Scope(l.GetScope()), Name: l.GetName(), User: l.GetUser(), Measure: cluster.Measure(l.GetMeasure()), Gres: l.GetGres(),
			}, l.GetUsed(), l.GetMost()})
		}
		return nil
	})
	return limits, err
}
