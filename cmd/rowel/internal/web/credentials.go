package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/oidc"
	"github.com/rowelhq/rowel/core/pki"
)

type certificate = atomic.Pointer[tls.Certificate]

// openCertificate reads the files again every ten seconds. While they are invalid, the last certificate stays.
func openCertificate(ctx context.Context, cert, key string, logger hclog.Logger) (*certificate, error) {
	var current certificate
	load := func() error {
		pair, err := inputfile.ReadKeyPair(cert, key)
		if err != nil {
			return fmt.Errorf("read web.cert %s and web.key %s: %w", cert, key, err)
		}
		current.Store(&pair)
		return nil
	}
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(10 * time.Second):
			}
			if err := load(); err != nil {
				logger.Warn("certificate not reloaded", "error", err)
			}
		}
	}()
	return &current, load()
}

func newAuthenticator(ctx context.Context, c *config.Config, trust *pki.Trust, logger hclog.Logger) (_ *auth.Authenticator, err error) {
	settings := auth.Config{Controllers: c.Web.Controllers, Accepted: func(request context.Context, user string) {
		keepConnection(request)
		recordOf(request).accept(user)
	}}
	settings.ClientAddress = func(request context.Context) string { return recordOf(request).client }
	if _, err := client.New(settings.Controllers); err != nil { // it connects to nothing yet
		return nil, err
	}
	if ca := cmp.Or(c.Web.CA, c.TLS.CA); ca != "" {
		if settings.TLS, err = client.LoadTLS(c.Cluster, client.TLSFiles{CA: ca}); err != nil {
			return nil, err
		}
	} else if trust != nil {
		settings.TLS = trust.Client(nil)
	}
	if c.Web.JWTKeyFile != "" {
		settings.Portal, err = newPortal(ctx, c, logger)
	}
	return auth.New(settings), err
}

func newPortal(ctx context.Context, c *config.Config, logger hclog.Logger) (*auth.Portal, error) {
	key, err := readSecret("web.jwt_key_file", c.Web.JWTKeyFile)
	if err != nil {
		return nil, err
	}
	if len(key) < auth.MinKeyBytes {
		return nil, fmt.Errorf("web.jwt_key_file %s is too short: write at least %d random bytes to it", c.Web.JWTKeyFile, auth.MinKeyBytes)
	}
	portal := &auth.Portal{Key: key, Node: c.Name}
	if c.Web.NodeCert == "" {
		return portal, nil
	}
	var node *pki.Credentials
	err = pki.AwaitClock(ctx, logger, func() (err error) {
		node, err = pki.Open(pki.Files{CA: c.Web.CA, Cert: c.Web.NodeCert, Key: c.Web.NodeKey}, c.Cluster, c.Name, pki.Agent)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("web.node_cert: %w", err)
	}
	go func() { _ = node.Follow(ctx, logger) }() // returns only when ctx is done
	portal.TLS = node.Client()
	return portal, nil
}

// newProvider returns nil without an issuer.
func newProvider(c *config.Config) (_ *auth.Provider, err error) {
	if c.OIDC.Issuer == "" {
		return nil, nil
	}
	var secret []byte
	if c.Web.OIDCSecretFile != "" {
		secret, err = readSecret("web.oidc_secret_file", c.Web.OIDCSecretFile)
	}
	return &auth.Provider{
		Issuer: c.OIDC.Issuer, ClientID: c.OIDC.Audience, Secret: strings.TrimSpace(string(inputfile.Decode(secret))),
		Scopes: c.Web.OIDCScopes, Parameters: c.Web.OIDCParameters, NeedsUserInfo: oidc.Config(c.OIDC).NeedsUserInfo,
	}, err
}

// readSecret returns the file's exact bytes.
func readSecret(key, path string) ([]byte, error) {
	const maxBytes = 64 << 10
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", key, err)
	case !info.Mode().IsRegular() || info.Size() > maxBytes:
		return nil, fmt.Errorf("%s: %s must be a regular file of at most %d bytes", key, path, maxBytes)
	case info.Mode().Perm()&0o007 != 0:
		return nil, fmt.Errorf("%s: all users can access %s; run chmod o= on it", key, path)
	}
	return os.ReadFile(path)
}
