package client

import (
	"context"
	"encoding/json"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// WithDelegatedToken is for a server that passes on the API token or ID token of its own caller. The token alone
// authenticates each request, also on a Unix socket. TCP addresses require [WithTLS], unless the token is
// from a cluster without TLS.
func WithDelegatedToken(token string) Option { return WithDelegatedTokenFor(token, "") }

// WithDelegatedTokenFor is [WithDelegatedToken] for a request that acts as another user, with that user's role. Only an
// API token of root or of the controllers' user may.
func WithDelegatedTokenFor(token, user string) Option {
	pin, _ := TokenPin(token)
	return func(o *rpc.Options) {
		o.Delegation = rpc.Delegation{Prefix: rpc.DelegatedPrefix, Token: token, User: user, Secret: pin != rpc.NoPin}
	}
}

// WithDelegatedUser is for a server that has authenticated its caller itself. The controller trusts it as it trusts the
// agent of the named node, so it needs that node's certificate, or the admin role on a controller's socket.
func WithDelegatedUser(node, user string, uid uint32) Option {
	claim, _ := json.Marshal(rpc.NodeCaller{Node: node, User: user, UID: uid, Web: true}) // it has only plain values
	return func(o *rpc.Options) {
		o.Delegation = rpc.Delegation{Prefix: rpc.NodePrefix, Claim: string(claim)}
	}
}

// WithClientAddress reports the IP address of a server's own caller, for the audit log. It must follow the option that
// delegates.
func WithClientAddress(address string) Option {
	return func(o *rpc.Options) { o.Delegation.ClientAddress = address }
}

// Identity is the caller as one controller knows it.
type Identity struct {
	User        string
	Role        core.Role
	UID, GID    uint32 // math.MaxUint32: the controller has no such account
	OthersJobs  string // what the caller sees of other users' jobs: "redacted", "hidden", or empty for everything
	Coordinator bool   // of any account

	Leader string // empty: that controller knows none
	Index  uint64 // of the last log entry that it has applied
}

// Identity verifies the client's credential. It needs no leader, and its cost does not grow with the cluster.
func (c *Client) Identity(ctx context.Context) (id Identity, err error) {
	m, err := callClusterStatus(ctx, c, &wire.StatusRequest{CallerOnly: true})
	if err != nil {
		return id, err
	}
	caller := m.GetCaller()
	role, _ := core.ParseRole(m.GetUserRole()) // an unknown one is none
	return Identity{
		User: m.GetUser(), Role: role, UID: caller.GetUid(), GID: caller.GetGid(), OthersJobs: caller.GetOthersJobs(),
		Coordinator: caller.GetCoordinator(), Leader: m.GetLeader(), Index: m.GetAppliedIndex(),
	}, nil
}

// HiddenPartitions returns the partitions that Slurm's commands list for the caller only on request.
func (c *Client) HiddenPartitions(ctx context.Context) (names []string, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		m, err := message(e.ClusterService().Status(ctx, connect.NewRequest(&wire.StatusRequest{CallerOnly: true})))
		names = m.GetCaller().GetHiddenPartitions()
		return err
	})
	return names, err
}
