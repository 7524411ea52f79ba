package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// A replica's state decides who may call it, and what it answers. So it gives no final answer from a state that may be
// outdated:
//
//   - Until it has caught up after its start, it serves only status and recovery calls, with no revocable credential.
//   - After MaxStaleness without news of the leader, it accepts no revocable credential and grants no role.
//   - It denies a request only from a state that is newer than the request.
//   - The leader checks the credentials of forwarded requests again.

// MaxStaleness is how long a controller that is cut off keeps trusting tokens, certificates and roles.
const MaxStaleness = 20 * time.Second

// How long a request waits for the replica to catch up, and how often it checks.
const (
	syncWait  = time.Second
	syncCheck = 10 * time.Millisecond
)

// staleness returns an Unavailable error if the state is too old to be trusted, and whether it ever was current.
func (s *Server) staleness() (caughtUp bool, _ error) {
	synced := s.config.SyncedAt()
	switch {
	case !synced.IsZero() && time.Since(synced) <= MaxStaleness:
		return true, nil
	case !synced.IsZero():
		return true, core.Refuse(core.Unavailable, "controller_stale",
			s.leaderless(), s.config.Name, time.Since(synced).Round(time.Second), staleRemedy)
	}
	return false, core.Refuse(core.Unavailable, "controller_not_caught_up", s.leaderless(), s.config.Name, staleRemedy)
}

const staleRemedy = `use another controller, or run "rowel status" on its machine`

// leaderless starts an error with the usual cause of a stale state, if that applies.
func (s *Server) leaderless() string {
	if s.config.Leader().Name == "" {
		return "no leader is elected, and "
	}
	return ""
}

// checkAccess authenticates and authorizes a call, or returns Unavailable if the state is too old for either.
func (s *Server) checkAccess(ctx context.Context, call string, header http.Header) (identity, error) {
	caughtUp, stale := s.staleness() // first, so that the views below are at least this recent
	id, err := s.identify(ctx, header)
	if stale != nil && (err == nil || deniedByState(id, err)) {
		mustCatchUp := !caughtUp && !callRules[call].recovery
		if err != nil || id.revocable() || mustCatchUp {
			return id, staleError{stale}
		}
		if id.RoleFromSpec {
			id.Role = min(id.Role, core.RoleUser)
		}
	}
	if err = s.requireLeader(call, id, header, err); err != nil {
		return id, err
	}
	return id, s.authorizeOnNode(call, id, s.authorize(call, id))
}

// staleError is the refusal of a replica that must catch up first.
type staleError struct{ error }

func (e staleError) Unwrap() error { return e.error }

// deniedByState reports whether a newer state could reverse a denial. Revocations and expiry are permanent.
func deniedByState(id identity, err error) bool {
	return errors.Is(err, errUnknownToken) || (core.KindOf(err) == core.Denied && id.User != anonymous.User)
}

// retryAccessCheck follows a refusal of checkAccess that a newer state could reverse. It waits briefly until the state
// is newer than the request's arrival, and checks again.
func (s *Server) retryAccessCheck(ctx context.Context, call string, header http.Header, arrived time.Time, id identity, err error) (identity, error) {
	switch {
	case deniedByState(id, err):
		synced := s.config.Leader().Name != "" && s.awaitSync(ctx, arrived)
		if !synced && s.config.SyncedAt().Before(arrived) {
			return id, core.Refuse(core.Unavailable, "credential_unverifiable", s.leaderless(), s.config.Name, staleRemedy)
		}
	case errors.As(err, new(staleError)) && (s.config.Leader().Name != "" || call == wireconnect.AgentServiceConnectProcedure):
		s.awaitSync(ctx, arrived) // an agent also waits for an election: asking again would cost it a TLS handshake
	default:
		return id, err
	}
	return s.checkAccess(ctx, call, header)
}

// awaitSync reports whether the state soon has every write that was acknowledged before a time.
func (s *Server) awaitSync(ctx context.Context, since time.Time) bool {
	for s.config.SyncedAt().Before(since) {
		if time.Since(since) > syncWait || !retry.Sleep(ctx, syncCheck) {
			return false
		}
	}
	return true
}

// recheckForwarded applies the leader's state to the caller of a forwarded request, because the follower's may lag.
func (s *Server) recheckForwarded(id identity) (identity, error) {
	view, refused := s.config.View(), anonymous
	refused.From = id.From
	if id.TokenID != "" && view.Token(id.TokenID) == nil {
		return refused, errUnknownToken
	}
	if id.Certificate.Serial != "" {
		if err := view.CheckCertificate(id.Certificate); err != nil {
			return refused, err
		}
	}
	if id.RoleFromSpec {
		id.Role = min(id.Role, view.Rules().RoleOf(id.User))
	}
	return id, nil
}

// revocable reports whether the state can withdraw the caller's credential, or the trust in its node.
func (id identity) revocable() bool {
	return id.ByToken || id.Certificate.Serial != "" || id.Node != ""
}
