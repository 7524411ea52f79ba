package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/history/postgres"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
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
	if c.config.TLS.CAKey != "" {
		c.authority = func() (*pki.Authority, error) {
			read := c.inputs.Load()
			return read.authority, read.authorityErr
		}
	}
	if dsn := c.config.Accounting.Postgres.DSN; dsn != "" { // it can name certificates
		c.archive, c.archiveErr = postgres.Open(postgres.Config{
			DSN: dsn, Cluster: c.config.Cluster, Logger: c.log.Named("postgres"), Lineage: lineage{c},
		})
	}
	c.readInputs()
}

// inputsEvery is how often the optional files are read again, so that a repair or a new CA needs no restart.
const inputsEvery = 2 * time.Second

// inputFiles is what the optional files said when they were last read. Requests use that: their file system may hang.
type inputFiles struct {
	authority    *pki.Authority
	authorityErr error
	userMapErr   error
}

func (c *Controller) readInputs() {
	var read inputFiles
	if files := c.config.TLS; files.CAKey != "" {
		read.authority, read.authorityErr = pki.OpenAuthority(files.CA, files.CAKey)
	}
	if c.provider != nil {
		read.userMapErr = c.provider.CheckUserMap()
	}
	c.inputs.Store(&read)
}

// followInputs reads the optional files regularly, and at once after the certificates, until ctx is done.
func (c *Controller) followInputs(ctx context.Context) error {
	for {
		var reloaded <-chan struct{}
		if c.credentials != nil {
			reloaded = c.credentials.Changed()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-reloaded:
		case <-time.After(retry.UntilTick(inputsEvery)):
		}
		watchdog.Busy(ctx)
		c.readInputs()
		watchdog.Idle(ctx)
	}
}

// inputErrors returns the faults of the optional files and settings.
func (c *Controller) inputErrors() (errs []error) {
	read := c.inputs.Load()
	if err := read.userMapErr; err != nil {
		errs = append(errs, fmt.Errorf("%w; ID tokens are refused until the file is repaired", err))
	}
	if err := read.authorityErr; err != nil {
		errs = append(errs, fmt.Errorf("tls.ca_key: %w; no certificate is issued or renewed until the file is repaired", err))
	}
	if c.archiveErr != nil {
		errs = append(errs, fmt.Errorf("%w; the database is not used until you repair this and restart the controller", c.archiveErr))
	}
	return errs
}
