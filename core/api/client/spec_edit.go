package client

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// SpecFilter leaves users and accounts out of a large specification. The zero value leaves out nothing.
type SpecFilter struct {
	OnlyUsers    bool // those in Users, in any case, and the first: a cluster without users admits everyone
	OnlyAccounts bool // those in Accounts, those of the users, and all above them
	Users        []string
	Accounts     []string
	Stale        bool // allow a stale read
}

// PartOfSpec is [Client.Spec] with a filter. Do not pass its result to [Client.ReplaceSpec].
func (c *Client) PartOfSpec(ctx context.Context, f SpecFilter) (spec *core.ClusterSpec, index uint64, err error) {
	return c.spec(ctx, &wire.GetSpecRequest{
		FeatureLevel: wire.FeatureLevel, OnlyUsers: f.OnlyUsers, Users: f.Users, OnlyAccounts: f.OnlyAccounts, Accounts: f.Accounts,
		Stale: f.Stale,
	})
}

// EditedBlocks lists the blocks that [Client.EditSpec] has changed since a whole specification last did.
func (c *Client) EditedBlocks(ctx context.Context) (blocks []core.EditedBlock, err error) {
	response, err := callSpecGet(ctx, c, &wire.GetSpecRequest{FeatureLevel: wire.FeatureLevel, OnlySlurm: true, WithEdited: true})
	return convertAll(response.GetEdited(), wire.ToEditedBlock), err
}

// SpecAppliedAt returns the log index of the last replacement of the specification. A command has made any later
// activation of a plugin. It is 0 if there was none.
func (c *Client) SpecAppliedAt(ctx context.Context) (index uint64, err error) {
	response, err := callSpecGet(ctx, c, &wire.GetSpecRequest{OnlySlurm: true})
	return response.GetAppliedAt(), err
}

// ResolveUsers gives the users of a specification the cluster's spelling and aliases, as [Client.ReplaceSpec] does.
func (c *Client) ResolveUsers(ctx context.Context, spec *core.ClusterSpec) error {
	response, err := callSpecGet(ctx, c, &wire.GetSpecRequest{OnlySlurm: true, ResolveUsers: spec.UserNames(), WithAliases: true})
	spec.RenameUsers(response.GetUserNames())
	spec.InheritUserAliases(response.GetUserAliases())
	return err
}

// maxEditAttempts bounds how often an edit starts again because another came first.
const maxEditAttempts = 100

// EditSpec calls change on a part of the specification, commits the blocks that it has changed, and returns warnings.
// If the specification changes meanwhile, it calls change again. See [core.SpecEdit].
func (c *Client) EditSpec(ctx context.Context, f SpecFilter, change func(*core.ClusterSpec) error) (notes []string, _ error) {
	for attempt := range maxEditAttempts {
		before, seen, err := c.PartOfSpec(ctx, f)
		if err != nil {
			return nil, err
		}
		edit, err := editOf(before, change)
		if err != nil || len(edit.GetKeys()) == 0 {
			return nil, err
		}
		response, err := callSpecEditEdit(ctx, c, &wire.EditSpecRequest{Edit: edit, Seen: seen, FeatureLevel: wire.FeatureLevel})
		if !response.GetOutdated() {
			return response.GetNotes(), err
		}
		retry.Sleep(ctx, rand.N(time.Duration(attempt+1)*20*time.Millisecond))
	}
	return nil, core.Errorf(core.Conflict, "the specification keeps changing: repeat the command later")
}

// editOf returns what change does to a copy of a specification.
func editOf(before *core.ClusterSpec, change func(*core.ClusterSpec) error) (*wire.SpecEdit, error) {
	text, err := wire.FromClusterSpec(before)
	if err != nil {
		return nil, err
	}
	after, err := wire.ToClusterSpec(text)
	if err == nil {
		err = change(&after)
	}
	if err != nil {
		return nil, err
	}
	after.Normalize()
	return wire.FromSpecEdit(new(before.EditTo(&after)))
}

// Reload has the leader read its configuration file again, and returns warnings. It requires the admin role.
func (c *Client) Reload(ctx context.Context) (notes []string, err error) {
	response, err := callSpecEditReload(ctx, c, &wire.ReloadRequest{})
	return response.GetNotes(), err
}

// ResetUsage clears or sets the usage of fair share and budgets. It requires the operator role.
func (c *Client) ResetUsage(ctx context.Context, of core.ResetUsage) error {
	_, err := callSpecEditResetUsage(ctx, c, &wire.ResetUsageRequest{
		Account: of.Account, User: of.User, Partition: of.Partition, Qos: of.QOS, Seconds: string(of.Seconds),
	})
	return err
}

// ImportUsage states the usage that another system has counted. It requires the operator role.
func (c *Client) ImportUsage(ctx context.Context, usage core.ImportUsage) error {
	_, err := callSpecEditResetUsage(ctx, c, &wire.ResetUsageRequest{Imported: wire.FromImportUsage(usage)})
	return err
}
