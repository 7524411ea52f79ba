package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjwt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// MinKeyBytes is the length that RFC 7518 requires of a key for HS256.
const MinKeyBytes = 32

// Portal accepts tokens that are signed as for Slurm's auth/jwt. For their users, this process acts as a login node.
type Portal struct {
	Key  []byte
	Node string
	TLS  *tls.Config // with the node's certificate; nil: none
}

// parseSigned returns nil for any other kind of token.
func parseSigned(token string) *jwt.JSONWebToken {
	signed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil || slurmjwt.Unwrap(token) != token {
		return nil
	}
	return signed
}

// verify returns the user of a token.
func (p *Portal) verify(signed *jwt.JSONWebToken, now time.Time) (string, error) {
	if p == nil {
		return "", core.Errorf(core.Denied, `invalid token: web.jwt_key_file is not set; use a token from "scontrol token"`)
	}
	var times jwt.Claims
	var names struct {
		Sun      string `json:"sun"`
		Username string `json:"username"`
	}
	if err := signed.Claims(p.Key, &times, &names); err != nil {
		return "", core.Errorf(core.Denied, "invalid token: it is malformed, or not signed with the key in web.jwt_key_file")
	}
	switch name := cmp.Or(names.Sun, names.Username); {
	case name == "" || times.Expiry == nil || strings.ContainsFunc(name, unicode.IsControl):
		return "", core.Errorf(core.Denied, "invalid token: it needs a user name in the claim sun, and the claim exp")
	case !now.Before(times.Expiry.Time()) || now.Add(jwt.DefaultLeeway).Before(times.NotBefore.Time()):
		return "", core.Errorf(core.Denied, "the token has expired or is not valid yet: sign another")
	default:
		return name, nil
	}
}

// portalUser lets root's token act for the user whom the request names, as Slurm does.
func (a *Authenticator) portalUser(ctx context.Context, signed *jwt.JSONWebToken, claimed string) (*Caller, error) {
	p := a.config.Portal
	name, err := p.verify(signed, time.Now())
	if err != nil {
		return nil, err
	}
	if claimed != "" && claimed != name {
		if name != "root" {
			return nil, core.Errorf(core.Denied,
				"not authenticated: X-SLURM-USER-NAME is %.80q, but the token belongs to %.80q; make them equal", claimed, name)
		}
		a.config.Accepted(ctx, name)
		name = claimed
	}
	uid := uint64(math.MaxUint32) // if the lookup fails here, the controller's decides
	if account, err := client.Accounts().User(name); err == nil {
		name, uid = account.Name, uint64(account.UID)
	}
	key := clientKey{user: name, uid: strconv.FormatUint(uid, 10)}
	return a.connect(ctx, key, client.WithTLS(p.TLS), client.WithDelegatedUser(p.Node, name, uint32(uid)))
}
