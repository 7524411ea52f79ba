package api

import (
	"crypto/subtle"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

var errUnknownToken = core.Refuse(core.Denied, "token_invalid")

// tokenOf returns the token that a secret is of, if it counts.
func (s *Server) tokenOf(text string) (*core.Token, rpc.Token, error) {
	shown, err := rpc.ParseToken(text)
	if err != nil {
		return nil, shown, err
	}
	token := s.config.View().Token(shown.ID)
	if token == nil || subtle.ConstantTimeCompare([]byte(token.Hash), []byte(shown.Hash())) != 1 {
		return nil, shown, errUnknownToken
	}
	if shown.Pin == rpc.NoPin && s.config.Credentials != nil { // anyone may have created or overheard it
		return nil, shown, core.Refuse(core.Denied, "token_predates_tls")
	}
	if !token.ExpiresAt.After(time.Now()) {
		return nil, shown, core.Refuse(core.Denied, "token_expired", token.ExpiresAt.Format(time.RFC3339))
	}
	return token, shown, nil
}
