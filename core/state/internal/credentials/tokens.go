// Package credentials keeps API and join tokens, agents' certificates, revocations, and the agents of removed nodes.
package credentials

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Store is this part of the state machine for one log entry.
type Store struct {
	*db.Tx
}

// CreateToken adds a token in the place of those that have expired.
func (s *Store) CreateToken(t core.Token) error {
	longest := core.MaxTokenLife
	if t.Role != core.TokenUser && !t.Reusable {
		longest = core.MaxEnrolmentLife
	}
	if t.Hosts != "" {
		if _, err := core.ExpandHosts(t.Hosts); err != nil {
			return err
		}
	}
	switch {
	case t.Hosts != "" && t.Role != core.TokenAgent, t.Reusable && t.Hosts == "":
		return core.Refuse(core.Invalid, "token_scope_invalid")
	case t.ID == "" || t.Hash == "" || t.Role == "" || t.Name == "" || strings.ContainsRune(t.ID, 0):
		return core.Refuse(core.Invalid, "token_incomplete")
	case !t.ExpiresAt.After(s.At) || t.ExpiresAt.Sub(s.At) > longest:
		return core.Refuse(core.Invalid, "token_life_too_long", t.Role, t.Name, int(longest.Hours())/24)
	case s.Token(t.ID) != nil:
		return core.Refuse(core.Conflict, "token_exists", t.ID)
	}
	n := 0
	for _, known := range db.Tokens.List(s.Txn, nil) {
		isMissed := known.Reusable && s.Has(feature.ImageTokens) // the status warns of it
		if known.ExpiresAt.After(s.At) || isMissed {
			n++
			continue
		}
		db.Tokens.Remove(s.Txn, known)
	}
	if n >= core.MaxTokens {
		return core.Refuse(core.Exhausted, "tokens_too_many", n)
	}
	t.CreatedAt = s.At
	t.Name, t.Comment, t.CreatedBy = db.Shorten(t.Name, core.MaxNameBytes), db.Shorten(t.Comment, core.MaxNameBytes), db.Shorten(t.CreatedBy, core.MaxNameBytes)
	db.Tokens.Put(s.Txn, &t)
	return nil
}

// RevokeToken deletes a token. With an owner, another user's token is not found.
func (s *Store) RevokeToken(c core.RevokeToken) error {
	known := s.Token(c.ID)
	if known == nil || c.Owner != "" && !StandsFor(known, c.Owner) {
		return core.Refuse(core.NotFound, "token_not_found", c.ID)
	}
	db.Tokens.Remove(s.Txn, known)
	return nil
}

// StandsFor reports whether a token stands for a user.
func StandsFor(t *core.Token, user string) bool { return t.Role == core.TokenUser && t.Name == user }

// RedeemToken lets a machine enrol, once.
func (s *Store) RedeemToken(c core.RedeemToken) (core.Redeemed, error) {
	known := s.Token(c.ID)
	if known == nil || known.Role == core.TokenUser || known.Hosts != "" || known.Hash != c.Hash || !known.ExpiresAt.After(s.At) {
		return core.Redeemed{}, core.Refuse(core.Denied, "join_token_invalid")
	}
	db.Tokens.Remove(s.Txn, known)
	return core.Redeemed{Role: known.Role, Name: known.Name}, nil
}

// Token returns a token, also an expired one, or nil.
func (s *Store) Token(id string) *core.Token {
	return db.Tokens.Get(s.Txn, []byte(id))
}
