package oidc

import (
	"context"
	"errors"
	"slices"

	"github.com/coreos/go-oidc/v3/oidc"
)

// discovered is what a provider says of itself, with its signing keys.
type discovered struct {
	*oidc.Provider
	keys       *oidc.RemoteKeySet
	algorithms []string
}

// publicKeyAlgorithms are those with which a token can be signed.
var publicKeyAlgorithms = []string{
	oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA,
}

// fetchIssuer reads a provider's configuration. The keys are fetched with the client of ctx when they are first needed.
func fetchIssuer(ctx context.Context, url string) (*discovered, error) {
	provider, err := oidc.NewProvider(ctx, url)
	if err != nil {
		return nil, err
	}
	var stated struct {
		Keys       string   `json:"jwks_uri"`
		Algorithms []string `json:"id_token_signing_alg_values_supported"`
	}
	if err := provider.Claims(&stated); err != nil {
		return nil, err
	}
	algorithms := slices.DeleteFunc(stated.Algorithms, func(name string) bool { return !slices.Contains(publicKeyAlgorithms, name) })
	return &discovered{Provider: provider, keys: oidc.NewRemoteKeySet(ctx, stated.Keys), algorithms: algorithms}, nil
}

// keyLookup checks one token's signature, and notes whether the keys could not be fetched. go-oidc's verifier turns
// that error into text.
type keyLookup struct {
	keys        *oidc.RemoteKeySet
	unavailable bool
}

// VerifySignature implements oidc.KeySet.
func (l *keyLookup) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	payload, err := l.keys.VerifySignature(ctx, token)
	l.unavailable = errors.Unwrap(err) != nil // it wraps only the error of a fetch
	return payload, err
}
