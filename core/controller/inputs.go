package controller

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/history/postgres"
	"github.com/rowelhq/rowel/core/oidc"
	"github.com/rowelhq/rowel/core/pki"
)

// CheckFiles reads the configured files as a controller does at its start. It writes none, and connects to nothing.
func CheckFiles(settings *config.Config) error {
	c := &Controller{config: new(*settings), log: hclog.NewNullLogger()}
	c.config.TLS.ManualRenewal = settings.TLS.Enabled() // or an invalid certificate would be replaced
	c.openOptionalInputs()
	if c.archive != nil {
		defer c.archive.Close()
	}
	_, err := c.readPolicyFile()
	return errors.Join(append(c.inputErrors(), c.openCredentials(context.Background()), err)...)
}

// openOptionalInputs prepares the parts without which a controller still schedules. inputErrors reports their faults.
func (c *Controller) openOptionalInputs() {
	if c.config.OIDC.Issuer != "" && c.config.TLS.Enabled() {
		c.provider = oidc.New(oidc.Config(c.config.OIDC))
		c.idToken = c.provider.User
	}
	if files := c.config.TLS; files.CAKey != "" {
		c.authority = func() (*pki.Authority, error) { return pki.OpenAuthority(files.CA, files.CAKey) }
	}
	if dsn := c.config.Accounting.Postgres.DSN; dsn != "" { // it can name certificates
		c.archive, c.archiveErr = postgres.Open(postgres.Config{DSN: dsn, Cluster: c.config.Cluster, Logger: c.log.Named("postgres")})
	}
}

// inputErrors reads the optional files again, so that a repair needs no restart.
func (c *Controller) inputErrors() (errs []error) {
	if c.provider != nil {
		if err := c.provider.CheckUserMap(); err != nil {
			errs = append(errs, fmt.Errorf("%w; ID tokens are refused until the file is repaired", err))
		}
	}
	if c.authority != nil {
		if _, err := c.authority(); err != nil {
			errs = append(errs, fmt.Errorf("tls.ca_key: %w; no certificate is issued or renewed until the file is repaired", err))
		}
	}
	if c.archiveErr != nil {
		errs = append(errs, fmt.Errorf("%w; the database is not used until you repair this and restart the controller", c.archiveErr))
	}
	return errs
}
