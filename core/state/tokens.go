package state

import (
	"strings"

	"github.com/rowelhq/rowel/core"
)

// createToken adds a token in the place of those that have expired.
func (e *entry) createToken(t core.Token) error {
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
	case !t.ExpiresAt.After(e.at) || t.ExpiresAt.Sub(e.at) > longest:
		return core.Refuse(core.Invalid, "token_life_too_long", t.Role, t.Name, int(longest.Hours())/24)
	case e.token(t.ID) != nil:
		return core.Refuse(core.Conflict, "token_exists", t.ID)
	}
	n := 0
	for _, known := range tableTokens.list(e.txn, nil) {
		if known.ExpiresAt.After(e.at) {
			n++
			continue
		}
		tableTokens.remove(e.txn, known)
	}
	if n >= core.MaxTokens {
		return core.Refuse(core.Exhausted, "tokens_too_many", n)
	}
	t.CreatedAt = e.at
	t.Name, t.Comment, t.CreatedBy = shorten(t.Name, core.MaxNameBytes), shorten(t.Comment, core.MaxNameBytes), shorten(t.CreatedBy, core.MaxNameBytes)
	tableTokens.put(e.txn, &t)
	return nil
}

func (e *entry) revokeToken(c core.RevokeToken) error {
	known := e.token(c.ID)
	if known == nil || c.Owner != "" && !standsFor(known, c.Owner) {
		return core.Refuse(core.NotFound, "token_not_found", c.ID)
	}
	tableTokens.remove(e.txn, known)
	return nil
}

// standsFor reports whether a token stands for a user.
func standsFor(t *core.Token, user string) bool { return t.Role == core.TokenUser && t.Name == user }

// redeemToken lets a machine enrol, once.
func (e *entry) redeemToken(c core.RedeemToken) (core.Redeemed, error) {
	known := e.token(c.ID)
	if known == nil || known.Role == core.TokenUser || known.Hosts != "" || known.Hash != c.Hash || !known.ExpiresAt.After(e.at) {
		return core.Redeemed{}, core.Refuse(core.Denied, "join_token_invalid")
	}
	tableTokens.remove(e.txn, known)
	return core.Redeemed{Role: known.Role, Name: known.Name}, nil
}

func (e *entry) token(id string) *core.Token {
	return tableTokens.get(e.txn, []byte(id))
}

// Token returns a token by its ID, also one that has expired, or nil.
func (v *View) Token(id string) *core.Token {
	return tableTokens.get(v.read(), []byte(id))
}

// Tokens returns the tokens of a user, all if it is empty, by ID. Some may have expired.
func (v *View) Tokens(user string) []*core.Token {
	var tokens []*core.Token
	for t := range tableTokens.all(v.read(), nil) {
		if user == "" || standsFor(t, user) {
			tokens = append(tokens, t)
		}
	}
	return tokens
}
