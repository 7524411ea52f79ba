package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// TokenRequest says what a token is to be: see core.Token. An empty name is the caller's own.
type TokenRequest struct {
	Role, Name, Most, Comment string
	Life                      time.Duration // 0: as usual for its role
}

// CreateToken makes a token and returns its secret, which nobody can ask for again.
func (c *Client) CreateToken(ctx context.Context, t TokenRequest) (token core.Token, secret string, err error) {
	request := &wire.CreateTokenRequest{Role: t.Role, Name: t.Name, Most: t.Most, Comment: t.Comment, LifeSeconds: uint64(max(t.Life, 0) / time.Second)}
	err = c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Access.CreateToken(ctx, connect.NewRequest(request)))
		if err != nil {
			return err
		}
		secret = answer.GetSecret()
		token, err = wire.ToToken(answer.GetToken())
		return err
	})
	return token, secret, err
}

// Tokens lists the caller's tokens, everybody's for an admin.
func (c *Client) Tokens(ctx context.Context) ([]core.Token, error) {
	var tokens []core.Token
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Access.ListTokens(ctx, connect.NewRequest(&wire.ListTokensRequest{})))
		if err != nil {
			return err
		}
		tokens = tokens[:0]
		for _, m := range answer.GetTokens() {
			token, err := wire.ToToken(m)
			if err != nil {
				return unreadable(err)
			}
			tokens = append(tokens, token)
		}
		return nil
	})
	return tokens, err
}

// RevokeToken makes a token worth nothing.
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	return c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		_, err := s.Access.RevokeToken(ctx, connect.NewRequest(&wire.RevokeTokenRequest{Id: id}))
		return err
	})
}

// Enrol uses a token up for a certificate of the key that signed request, a PKCS #10 in DER.
func (c *Client) Enrol(ctx context.Context, secret string, request []byte) (*wire.EnrolResponse, error) {
	var enrolled *wire.EnrolResponse
	err := c.call(ctx, false, func(ctx context.Context, s *stubs) (err error) {
		enrolled, err = message(s.Access.Enrol(ctx, connect.NewRequest(&wire.EnrolRequest{Secret: secret, Request: request})))
		return err
	})
	return enrolled, err
}

// AuditFilter narrows the audit trail. The zero value asks for the newest 100.
type AuditFilter struct {
	Users  []string
	Since  time.Time
	Denied bool // these alone
	Limit  int
}

// Audit returns who did what, the newest first.
func (c *Client) Audit(ctx context.Context, f AuditFilter) ([]core.AuditEvent, error) {
	request := &wire.ListEventsRequest{Users: f.Users, Since: timestamp(f.Since), Denied: f.Denied, Limit: uint32(max(f.Limit, 0))}
	var events []core.AuditEvent
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Access.ListEvents(ctx, connect.NewRequest(request)))
		if err != nil {
			return err
		}
		if events, err = wire.ToAuditEvents(answer.GetEvents()); err != nil {
			return unreadable(err)
		}
		return nil
	})
	return events, err
}
