package controller

import (
	"context"
	"path/filepath"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc"
	"github.com/rowelhq/rowel/core/pki"
)

// openCredentials reads the certificates that the configuration names, if it names any.
func (c *Controller) openCredentials(context.Context) (err error) {
	files := c.config.TLS
	if !files.Enabled() {
		return nil
	}
	if err := c.openProvider(); err != nil {
		return err
	}
	own := pki.Files{CA: files.CA, Cert: files.Cert, Key: files.Key, State: filepath.Join(c.config.DataDir, "controller-tls")}
	if files.CAKey != "" {
		c.authority = func() (*pki.Authority, error) { return pki.OpenAuthority(files.CA, files.CAKey) }
	}
	if err := c.recoverCertificate(own.Recover); err != nil {
		c.log.Named("tls").Warn("invalid certificate cannot be replaced", "error", err)
	}
	if c.credentials, err = pki.Open(own, c.config.Cluster, c.config.Name, pki.Controller); err != nil {
		return err
	}
	c.credentials.RefuseRevoked(func(cert core.Certificate) error { return c.store.View().CheckCertificate(cert) })
	if c.authority != nil {
		_, err = c.authority()
	}
	return err
}

// openProvider sets idToken if there is an OpenID provider.
func (c *Controller) openProvider() error {
	settings := c.config.OIDC
	if settings.Issuer == "" {
		return nil
	}
	provider := oidc.New(oidc.Config(settings))
	c.idToken = provider.User
	return provider.CheckUserMap()
}

func certificateExpiry(c *Controller) map[string]float64 {
	if c.credentials == nil {
		return one(0)
	}
	return one(float64(c.credentials.Expiry().Unix()))
}
