package client

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// TokenRequest describes a token to create.
type TokenRequest struct {
	Role    string // core.TokenUser, or the certificate role of a join token
	Name    string // user, machine, or host list of agents; empty means the caller
	Most    string // highest role that the token grants; empty means the user's role
	Comment string
	Life    time.Duration // 0 means the default for the role

	Reusable bool // each agent that a join token covers can enrol repeatedly

	// ActsFor is core.ActsForSelf if empty. Below feature level 7 the new token may have more: see its ActsFor.
	ActsFor string
}

// CreateToken creates a token and returns its secret, which cannot be retrieved later.
func (c *Client) CreateToken(ctx context.Context, t TokenRequest) (token core.Token, secret string, err error) {
	request := &wire.CreateTokenRequest{Role: t.Role, Name: t.Name, Most: t.Most, Comment: t.Comment, LifeSeconds: uint64(max(t.Life, 0) / time.Second)}
	request.Reusable, request.ActsFor = t.Reusable, t.ActsFor
	response, err := callAccessCreateToken(ctx, c, request)
	if err != nil {
		return token, "", err
	}
	token, err = wire.ToToken(response.GetToken())
	if err == nil && t.Reusable && !token.Reusable {
		err = core.Errorf(core.Conflict, "reusable join tokens are not supported: upgrade all controllers first")
	}
	return token, response.GetSecret(), err
}

// Tokens lists the caller's tokens, or all tokens if the caller is an admin.
func (c *Client) Tokens(ctx context.Context) ([]core.Token, error) {
	response, err := callAccessListTokens(ctx, c, &wire.ListTokensRequest{})
	if err != nil {
		return nil, err
	}
	return appendParsed(nil, response.GetTokens(), wire.ToToken)
}

// TokenRoles returns by ID the role that each API token of [Client.Tokens] gives now: its user's, up to the token's own. It
// lacks tokens that only act for others.
func (c *Client) TokenRoles(ctx context.Context) (map[string]string, error) {
	response, err := callAccessListTokens(ctx, c, &wire.ListTokensRequest{})
	return response.GetRoles(), err
}

// RevokeToken revokes the token with the given ID.
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	_, err := callAccessRevokeToken(ctx, c, &wire.RevokeTokenRequest{Id: id})
	return err
}

// Enrol exchanges a single-use join token for a certificate. The request is a DER-encoded PKCS #10 certificate
// signing request.
func (c *Client) Enrol(ctx context.Context, secret string, request []byte) (*wire.EnrolResponse, error) {
	return c.EnrolAs(ctx, &wire.EnrolRequest{Secret: secret, Request: request})
}

// EnrolAs is Enrol with a name, which a join token for a host list requires.
func (c *Client) EnrolAs(ctx context.Context, request *wire.EnrolRequest) (*wire.EnrolResponse, error) {
	return callAccessEnrol(ctx, c, request)
}

// EnrolRepeatably is EnrolAs with an idempotency key that follows from the request. So another process can repeat it within
// core.IdempotencyKeyLife, and gets the same certificate although the token is spent.
func (c *Client) EnrolRepeatably(ctx context.Context, request *wire.EnrolRequest) (*wire.EnrolResponse, error) {
	parts := []string{request.GetSecret(), request.GetRole(), request.GetName(), request.GetDefaultName(), string(request.GetRequest())}
	key := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return callAccessEnrol(context.WithValue(ctx, chosenKey{}, fmt.Sprintf("%x", key)), c, request)
}

// Setup returns what an enrolled machine needs to configure itself.
func (c *Client) Setup(ctx context.Context) (*wire.GetSetupResponse, error) {
	return callSetupGetSetup(ctx, c, &wire.GetSetupRequest{})
}

// AuditFilter selects entries of the audit log. The zero value selects the newest 100.
type AuditFilter struct {
	Users  []string
	Since  time.Time
	Denied bool // only denied requests
	Limit  int
}

// Audit returns entries of the audit log, newest first.
func (c *Client) Audit(ctx context.Context, f AuditFilter) ([]core.AuditEvent, error) {
	request := &wire.ListEventsRequest{Users: f.Users, Since: wire.FromTime(f.Since), Denied: f.Denied, Limit: uint32(max(f.Limit, 0))}
	response, err := callAccessListEvents(ctx, c, request)
	if err != nil {
		return nil, err
	}
	return appendParsed(nil, response.GetEvents(), wire.ToAuditEvent)
}

// RunningMembers returns those of some machines whose controller, and whose agent, the leader hears.
func (c *Client) RunningMembers(ctx context.Context, names []string) (controllers, agents []string, _ error) {
	answer, err := callSetupListRunning(ctx, c, &wire.ListRunningRequest{Names: names})
	return answer.GetControllers(), answer.GetAgents(), err
}
