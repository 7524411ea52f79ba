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
		return core.Errorf(core.Invalid, "only an agent's join token can cover a host list or be reusable")
	case t.ID == "" || t.Hash == "" || t.Role == "" || t.Name == "" || strings.ContainsRune(t.ID, 0):
		return core.Errorf(core.Invalid, "a token has an ID, a hash, a role and a name")
	case !t.ExpiresAt.After(e.at) || t.ExpiresAt.Sub(e.at) > longest:
		return core.Errorf(core.Invalid, "a token for %s %s is valid for at most %d days", t.Role, t.Name, int(longest.Hours())/24)
	case e.token(t.ID) != nil:
		return core.Errorf(core.Conflict, "token %.80s already exists", t.ID)
	}
	n := 0
	for _, known := range collect[core.Token](e.txn, tableTokens, indexID, nil) {
		if known.ExpiresAt.After(e.at) {
			n++
			continue
		}
		must(e.txn.Delete(tableTokens, known))
	}
	if n >= core.MaxTokens {
		return core.Errorf(core.Exhausted, "too many tokens: the limit is %d; revoke some", n)
	}
	t.CreatedAt = e.at
	t.Name, t.Comment, t.CreatedBy = shorten(t.Name, core.MaxNameBytes), shorten(t.Comment, core.MaxNameBytes), shorten(t.CreatedBy, core.MaxNameBytes)
	must(e.txn.Insert(tableTokens, &t))
	return nil
}

func (e *entry) revokeToken(c core.RevokeToken) error {
	known := e.token(c.ID)
	if known == nil || c.Owner != "" && !standsFor(known, c.Owner) {
		return core.Errorf(core.NotFound, "token %.80q not found among yours: see rowel token list", c.ID)
	}
	must(e.txn.Delete(tableTokens, known))
	return nil
}

// standsFor reports whether a token stands for a user.
func standsFor(t *core.Token, user string) bool { return t.Role == core.TokenUser && t.Name == user }

// redeemToken lets a machine enrol, once.
func (e *entry) redeemToken(c core.RedeemToken) (core.Redeemed, error) {
	known := e.token(c.ID)
	if known == nil || known.Role == core.TokenUser || known.Hosts != "" || known.Hash != c.Hash || !known.ExpiresAt.After(e.at) {
		return core.Redeemed{}, core.Errorf(core.Denied, `invalid join token: it was used, revoked or has expired; create one with "rowel join-token"`)
	}
	must(e.txn.Delete(tableTokens, known))
	return core.Redeemed{Role: known.Role, Name: known.Name}, nil
}

func (e *entry) token(id string) *core.Token {
	return first[core.Token](e.txn, tableTokens, indexID, []byte(id))
}

// Token returns a token by its ID, also one that has expired, or nil.
func (v *View) Token(id string) *core.Token {
	return first[core.Token](v.read(), tableTokens, indexID, []byte(id))
}

// Tokens returns the tokens of a user, all if it is empty, by ID. Some may have expired.
func (v *View) Tokens(user string) []*core.Token {
	var tokens []*core.Token
	for t := range all[core.Token](v, tableTokens, indexID, nil) {
		if user == "" || standsFor(t, user) {
			tokens = append(tokens, t)
		}
	}
	return tokens
}
