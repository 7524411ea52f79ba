package controller

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// openCredentials reads the certificates that the configuration names, if it names any.
func (c *Controller) openCredentials(context.Context) (err error) {
	files := c.config.TLS
	if !files.Enabled() {
		return nil
	}
	own := pki.Files{CA: files.CA, Cert: files.Cert, Key: files.Key, State: c.config.ControllerTLSState()}
	if err := c.recoverCertificate(own.Recover); err != nil {
		c.log.Named("tls").Warn("invalid certificate cannot be replaced", "error", err)
	}
	if c.credentials, err = pki.Open(own, c.config.Cluster, c.config.Name, pki.Controller); err != nil {
		return err
	}
	c.credentials.RefuseRevoked(func(cert core.Certificate) error { return c.store.View().CheckCertificate(cert) })
	return nil
}

func certificateExpiry(c *Controller) map[string]float64 {
	if c.credentials == nil {
		return one(0)
	}
	return one(float64(c.credentials.Expiry().Unix()))
}
