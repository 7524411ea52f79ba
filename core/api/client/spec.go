package client

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// Spec returns the cluster's specification, and the index to pass to [Client.ReplaceSpec].
func (c *Client) Spec(ctx context.Context) (spec *core.ClusterSpec, index uint64, err error) {
	return c.spec(ctx, &wire.GetSpecRequest{FeatureLevel: wire.FeatureLevel})
}

// SlurmSettings returns the specification's slurm block from the first controller that answers, which may lag.
func (c *Client) SlurmSettings(ctx context.Context) (core.SlurmSettings, error) {
	spec, _, err := c.spec(ctx, &wire.GetSpecRequest{FeatureLevel: wire.FeatureLevel, OnlySlurm: true, Stale: true})
	if err != nil {
		return core.SlurmSettings{}, err
	}
	return spec.Slurm, nil
}

func (c *Client) spec(ctx context.Context, q *wire.GetSpecRequest) (spec *core.ClusterSpec, index uint64, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Spec().Get(ctx, connect.NewRequest(q))
		if err != nil {
			return err
		}
		read, err := wire.ToClusterSpec(response.Msg.GetSpec())
		if err != nil {
			return decodeError(err)
		}
		spec, index = &read, response.Msg.GetIndex()
		return nil
	})
	return spec, index, err
}

// ReplaceSpec replaces the cluster's specification, unless it has changed since the index seen. With dryRun it only
// validates the change.
func (c *Client) ReplaceSpec(ctx context.Context, spec *core.ClusterSpec, seen uint64, dryRun bool) (core.SpecReplaced, error) {
	text, err := wire.FromClusterSpec(spec)
	if err != nil {
		return core.SpecReplaced{}, err
	}
	var replaced core.SpecReplaced
	err = write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		response, err := e.Spec().Replace(ctx, connect.NewRequest(&wire.ReplaceSpecRequest{
			Spec: text, Seen: seen, DryRun: dryRun, FeatureLevel: wire.FeatureLevel,
		}))
		if err == nil {
			replaced = core.SpecReplaced{Index: response.Msg.GetIndex(), Unchanged: response.Msg.GetUnchanged()}
		}
		return err
	})
	return replaced, err
}

// LimitUsage is one limit: Most is its value, and Used the current usage.
type LimitUsage struct {
	cluster.Count
	Used, Most uint64
}

// Limits returns every limit on the combined usage of jobs.
func (c *Client) Limits(ctx context.Context, stale bool) ([]LimitUsage, error) {
	var limits []LimitUsage
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Spec().Limits(ctx, connect.NewRequest(&wire.LimitsRequest{Stale: stale}))
		if err != nil {
			return err
		}
		limits = nil
		for _, l := range response.Msg.GetLimits() {
			limits = append(limits, LimitUsage{cluster.Count{
				Scope: cluster.Scope(l.GetScope()), Name: l.GetName(), User: l.GetUser(),
				Measure: cluster.Measure(l.GetMeasure()), Gres: l.GetGres(),
			}, l.GetUsed(), l.GetMost()})
		}
		return nil
	})
	return limits, err
}

// Allowances returns what is left of the accounts' budgets, by account and resource.
func (c *Client) Allowances(ctx context.Context, stale bool) (all []core.Allowance, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.Spec().Limits(ctx, connect.NewRequest(&wire.LimitsRequest{Stale: stale, Allowances: true})))
		for _, m := range response.GetAllowances() {
			all = append(all, wire.ToAllowance(m))
		}
		return err
	})
	return all, err
}

// SpentTime returns the usage that counts against budgets, in seconds by holder and resource; see [core.HolderOf]. It
// is empty while the automation "budget" is not active.
func (c *Client) SpentTime(ctx context.Context, stale bool) (spent map[string]map[string]float64, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.Spec().Limits(ctx, connect.NewRequest(&wire.LimitsRequest{Stale: stale, Spent: true})))
		spent = map[string]map[string]float64{}
		for _, m := range response.GetSpent() {
			spent[m.GetHolder()] = m.GetSeconds()
		}
		return err
	})
	return spent, err
}
