package client

import (
	"context"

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

// SiteOptions returns the specification's option blocks, like SlurmSettings.
func (c *Client) SiteOptions(ctx context.Context) ([]core.SiteOption, error) {
	spec, _, err := c.spec(ctx, &wire.GetSpecRequest{FeatureLevel: wire.FeatureLevel, OnlySlurm: true, Stale: true})
	if err != nil {
		return nil, err
	}
	return spec.Options, nil
}

func (c *Client) spec(ctx context.Context, q *wire.GetSpecRequest) (spec *core.ClusterSpec, index uint64, err error) {
	response, err := callSpecGet(ctx, c, q)
	if err != nil {
		return nil, 0, err
	}
	read, err := wire.ToClusterSpec(response.GetSpec())
	if err != nil {
		return nil, 0, decodeError(err)
	}
	return &read, response.GetIndex(), nil
}

// ReplaceSpec replaces the cluster's specification, unless it has changed since the index seen. With dryRun it only
// validates the change.
func (c *Client) ReplaceSpec(ctx context.Context, spec *core.ClusterSpec, seen uint64, dryRun bool) (core.SpecReplaced, error) {
	text, err := wire.FromClusterSpec(spec)
	if err != nil {
		return core.SpecReplaced{}, err
	}
	response, err := callSpecReplace(ctx, c, &wire.ReplaceSpecRequest{
		Spec: text, Seen: seen, DryRun: dryRun, FeatureLevel: wire.FeatureLevel,
	})
	return core.SpecReplaced{Index: response.GetIndex(), Unchanged: response.GetUnchanged()}, err
}

// LimitUsage is one limit: Most is its value, and Used the current usage.
type LimitUsage struct {
	cluster.Count
	Used, Most uint64
}

// Limits returns every limit on the combined usage of jobs.
func (c *Client) Limits(ctx context.Context, stale bool) ([]LimitUsage, error) {
	response, err := callSpecLimits(ctx, c, &wire.LimitsRequest{Stale: stale})
	var limits []LimitUsage
	for _, l := range response.GetLimits() {
		limits = append(limits, LimitUsage{cluster.Count{
			Scope: cluster.Scope(l.GetScope()), Name: l.GetName(), User: l.GetUser(),
			Measure: cluster.Measure(l.GetMeasure()), Gres: l.GetGres(),
		}, l.GetUsed(), l.GetMost()})
	}
	return limits, err
}

// Allowances returns what is left of the accounts' budgets, by account and resource.
func (c *Client) Allowances(ctx context.Context, stale bool) (all []core.Allowance, err error) {
	response, err := callSpecLimits(ctx, c, &wire.LimitsRequest{Stale: stale, Allowances: true})
	return convertAll(response.GetAllowances(), wire.ToAllowance), err
}

// SpentTime returns the usage that counts against budgets, in seconds by holder and resource; see [core.HolderOf]. It
// is empty while no automation counts it.
func (c *Client) SpentTime(ctx context.Context, stale bool) (spent map[string]map[string]float64, err error) {
	response, err := callSpecLimits(ctx, c, &wire.LimitsRequest{Stale: stale, Spent: true})
	spent = map[string]map[string]float64{}
	for _, m := range response.GetSpent() {
		spent[m.GetHolder()] = m.GetSeconds()
	}
	return spent, err
}
