package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	tokenLife     = 30 * 24 * time.Hour // of a user's token, by default
	enrolmentLife = time.Hour
	reusableLife  = 365 * 24 * time.Hour

	maxOwnTokens = 100 // that one user makes: core.MaxTokens are for all
)

// createToken makes a token.
func (s accessService) createToken(ctx context.Context, id identity, q *wire.CreateTokenRequest) (*wire.CreateTokenResponse, error) {
	token := core.Token{
		Role: cmp.Or(q.GetRole(), core.TokenUser), Name: cmp.Or(q.GetName(), id.User), Most: q.GetMost(), Comment: q.GetComment(), CreatedBy: id.User,
		Reusable: q.GetReusable(),
	}
	if token.Role == core.TokenUser {
		token.Name = s.server.userNames().OfCaller(token.Name)
	}
	if err := s.mayCreate(id, &token); err != nil {
		return nil, err
	}
	if err := s.server.grantActsFor(id, &token, q.GetActsFor()); err != nil {
		return nil, err
	}
	life := time.Duration(q.GetLifeSeconds()) * time.Second
	if life == 0 && token.Role == core.TokenUser {
		if life = tokenLife; id.limitedByNode() {
			life = min(life, s.server.config.LoginTokenLife)
		}
	} else if life == 0 && token.Reusable {
		life = reusableLife
	} else if life == 0 {
		life = enrolmentLife
	}
	if id.limitedByNode() {
		if err := s.server.limitLoginToken(id, &token, life); err != nil {
			return nil, err
		}
	}
	made := rpc.NewToken(rpc.NoPin + rpc.NoPin)
	if s.server.config.Credentials != nil {
		made = rpc.NewToken(pki.Fingerprint(s.server.config.Credentials.Root()))
	}
	if token.Role == core.TokenUser {
		if uid := s.server.accountNamed(token.Name).uid; uid != noID && !s.server.privileged(uid) {
			made = made.ForUID(uid) // the name may be given to another user while it lasts
		}
	}
	token.ID, token.Hash, token.ExpiresAt = made.ID, made.Hash(), s.server.config.TokenClock.Now().Add(life).UTC().Truncate(time.Second)
	answer := &wire.CreateTokenResponse{Token: s.tokenMessage(&token), Secret: made.String()}
	writeOf(ctx).setReply(answer)
	if _, err := s.server.config.Replica.Propose(ctx, core.CreateToken{Token: token}); err != nil {
		return nil, err
	}
	return answer, nil
}

// mayCreate returns why the caller may not create such a token, or nil.
func (s accessService) mayCreate(id identity, token *core.Token) error {
	if s.server.config.Credentials == nil && token.Role != core.TokenUser {
		return core.Refuse(core.Conflict, "join_needs_tls", s.server.config.Name)
	}
	if id.User == anonymous.User && id.Role < core.RoleAdmin {
		return core.Refuse(core.Denied, "token_needs_authentication")
	}
	if token.Role != core.TokenUser {
		if id.Role < core.RoleAdmin {
			return core.Refuse(core.Denied, "join_token_needs_admin", id.User, id.Role)
		}
		sharesSettings := s.server.config.View().SharedSettings().Version > 0
		if sharesSettings && token.Role != core.TokenAgent && !id.OwnsController {
			return core.Refuse(core.Denied, "controller_token_needs_root")
		}
		return s.server.prepareJoinToken(token)
	}
	if token.Name != id.User && id.Role < core.RoleAdmin {
		return core.Refuse(core.Denied, "token_for_other_needs_admin", id.User, id.Role)
	}
	if id.ByToken {
		return core.Refuse(core.Denied, "token_from_token")
	}
	if id.Role < core.RoleAdmin && s.server.tokensOf(id.User) >= maxOwnTokens {
		return core.Refuse(core.Exhausted, "user_tokens_too_many", id.User, maxOwnTokens)
	}
	if token.Most == "" {
		return nil
	}
	_, err := core.ParseRole(token.Most)
	return err
}

// limitLoginToken keeps a token within the role that a login node confers, and the lifetime that the site allows.
func (s *Server) limitLoginToken(id identity, token *core.Token, life time.Duration) error {
	if life > s.config.LoginTokenLife {
		return core.Refuse(core.Denied, "login_token_too_long", id.Node, s.config.LoginTokenLife)
	}
	if most, err := core.ParseRole(token.Most); err != nil || most > id.Role {
		token.Most = id.Role.String()
	}
	return nil
}

// tokensOf counts the tokens of a user that have not expired.
func (s *Server) tokensOf(user string) (n int) {
	for _, token := range s.config.View().Tokens(user) {
		if token.ExpiresAt.After(time.Now()) {
			n++
		}
	}
	return n
}

// authority returns the CA that signs certificates here.
func (s *Server) authority() (*pki.Authority, error) {
	if s.config.Authority == nil {
		return nil, core.Refuse(core.Conflict, "ca_key_missing", s.config.Name)
	}
	return s.config.Authority()
}

// tokenMessage is a token's message without its hash, and with the right that it has in effect.
func (s accessService) tokenMessage(t *core.Token) *wire.Token {
	m := wire.FromToken(t)
	m.Hash, m.ActsFor = "", cmp.Or(t.ActsFor, s.server.formerRight(t))
	return m
}

// listTokens lists tokens.
func (s accessService) listTokens(ctx context.Context, _ *wire.ListTokensRequest) (*wire.ListTokensResponse, error) {
	answer := &wire.ListTokensResponse{Roles: map[string]string{}}
	for _, token := range s.server.visibleTokens(ctx, callerOf(ctx)) {
		answer.Tokens = append(answer.Tokens, s.tokenMessage(token))
		if token.Role == core.TokenUser && token.ActsFor != core.ActsForUsers { // that one has the role of the user it acts for
			answer.Roles[token.ID] = s.server.storedTokenIdentity(token, s.server.config.Credentials == nil).Role.String()
		}
	}
	return answer, nil
}

// visibleTokens returns all for an admin, and otherwise the caller's. An earlier release may have stored another spelling.
func (s *Server) visibleTokens(ctx context.Context, id identity) (tokens []*core.Token) {
	if id.Role >= core.RoleAdmin {
		return s.config.View().Tokens("")
	}
	for _, name := range s.userNames().All(ctx, []string{id.User}) {
		tokens = append(tokens, s.config.View().Tokens(name)...)
	}
	return tokens
}

// revokingOwner returns core.RevokeToken.Owner for a caller.
func (s *Server) revokingOwner(id identity, tokenID string) string {
	if id.Role >= core.RoleAdmin {
		return ""
	}
	if token := s.config.View().Token(tokenID); token != nil && s.userNames().OfCaller(token.Name) == id.User {
		return token.Name
	}
	return id.User
}

// revokeToken makes a token worth nothing.
func (s accessService) revokeToken(ctx context.Context, id identity, q *wire.RevokeTokenRequest) (*wire.RevokeTokenResponse, error) {
	owner := s.server.revokingOwner(id, q.GetId())
	_, err := s.server.config.Replica.Propose(ctx, core.RevokeToken{ID: q.GetId(), Owner: owner, By: id.User})
	return &wire.RevokeTokenResponse{}, err
}

const (
	defaultEvents = 100
	maxEvents     = core.MaxAuditEvents + core.MaxAuditDenials
)

// listEvents returns the audit log.
func (s accessService) listEvents(ctx context.Context, q *wire.ListEventsRequest) (*wire.ListEventsResponse, error) {
	since, limit := moment(q.GetSince()), int(q.GetLimit())
	answer := &wire.ListEventsResponse{}
	users := s.server.userNames().All(ctx, q.GetUsers())
	events := s.server.config.View().AuditEvents(min(cmp.Or(limit, defaultEvents), maxEvents), func(e *core.AuditEvent) bool {
		return (len(users) == 0 || slices.Contains(users, e.User)) && !e.At.Before(since) && (e.Denied || !q.GetDenied())
	})
	for _, event := range events {
		answer.Events = append(answer.Events, wire.FromAuditEvent(event))
	}
	return answer, nil
}

// recordEvents takes what another controller has to tell.
func (s accessService) recordEvents(ctx context.Context, q *wire.RecordEventsRequest) (*wire.RecordEventsResponse, error) {
	events, err := wire.ToAuditEvents(q.GetEvents())
	if err != nil {
		return nil, err
	}
	if len(events) > maxWaitingEvents+1 {
		return nil, core.Refuse(core.Invalid, "audit_events_too_many", len(events), maxWaitingEvents+1)
	}
	_, err = s.server.config.Replica.Propose(ctx, core.RecordEvents{Events: events})
	return &wire.RecordEventsResponse{}, err
}
