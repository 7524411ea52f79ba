package credentials

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestTokensAreBoundedInNumber(t *testing.T) {
	s := Store{dbtest.Begin()}
	token := core.Token{Hash: "h", Role: core.TokenUser, Name: "ann", ExpiresAt: s.At.Add(time.Hour)}
	for i := range core.MaxTokens - 1 {
		db.Tokens.Put(s.Txn, &core.Token{ID: fmt.Sprint(i), ExpiresAt: token.ExpiresAt})
	}
	for _, code := range []core.Code{"", "tokens_too_many"} {
		token.ID = "last" + string(code)
		dbtest.Want(t, "refusal", core.CodeOf(s.CreateToken(token)), code)
	}
}

func TestRevocationsAreBoundedInNumber(t *testing.T) {
	s := Store{dbtest.Begin()}
	many := slices.Repeat([]core.Revocation{{Serial: "1", ExpiresAt: s.At.Add(time.Hour)}}, core.MaxRevocations+1)
	dbtest.Want(t, "refusal", core.CodeOf(s.RevokeCertificates(many)), "revocations_too_many")
}
