package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/probe"
)

// certificateInterval is the longest time between two looks at certificates.
const certificateInterval = 10 * time.Second

// watchOwnCertificate keeps a controller with an invalid certificate unready, and tries to replace the certificate, until
// ctx is done.
func (c *Controller) watchOwnCertificate(ctx context.Context) error {
	for valid := true; ; {
		watchdog.Busy(ctx)
		if c.credentials.Check() != nil {
			c.certified.Set(probe.InvalidCertificate)       // first, because the files may hang
			_ = c.recoverCertificate(c.credentials.Recover) // the next check says what is invalid
		}
		before, err := valid, c.checkOwnCertificate()
		if valid = err == nil; valid {
			c.certified.Set(probe.OK)
		} else {
			c.certified.Set(probe.InvalidCertificate)
		}
		if before && !valid {
			c.log.Named("tls").Error("this controller's certificate is invalid", "error", err)
		}
		watchdog.Idle(ctx)
		if !retry.Tick(ctx, time.Second) {
			return nil
		}
	}
}

func (c *Controller) checkOwnCertificate() error {
	return cmp.Or(c.credentials.CheckRevoked(c.credentials.Leaf()), c.credentials.Check())
}

// recoverCertificate replaces a certificate that was issued by a wrong clock.
func (c *Controller) recoverCertificate(replace func(*pki.Authority) (string, error)) error {
	if c.config.TLS.ManualRenewal {
		return nil
	}
	var authority *pki.Authority
	if c.authority != nil {
		authority, _ = c.authority() // inputErrors reports an unusable key
	}
	path, err := replace(authority)
	if path != "" {
		c.log.Named("tls").Warn("certificate replaced: it was issued while the clock had another time", "file", path)
	}
	return err
}

// renewOwnCertificate keeps the certificate of a controller with the CA key valid, until ctx is done.
func (c *Controller) renewOwnCertificate(ctx context.Context) error {
	log, logged := c.log.Named("tls"), ""
	for {
		watchdog.Busy(ctx)
		wait, err := c.renewIfDue()
		watchdog.Idle(ctx)
		c.credentials.SetAutomatic(err == nil)
		if err == nil {
			logged = ""
		} else if err.Error() != logged {
			logged = err.Error()
			log.Warn("this controller's certificate cannot be renewed", "expires", c.credentials.Expiry(), "error", err)
		}
		if !retry.Sleep(ctx, min(wait, certificateInterval)) {
			return nil
		}
	}
}

// renewIfDue returns how long to wait before the next call.
func (c *Controller) renewIfDue() (time.Duration, error) {
	own := c.credentials.Certificate()
	if err := c.store.View().CheckCertificate(own); err != nil {
		return certificateInterval, err
	}
	authority, err := c.authority()
	if err != nil {
		return certificateInterval, err
	}
	plan, err := authority.PlanRenewal(own, c.credentials.Trust().NextLifetime(own, c.config.TLS.Lifetime))
	if err != nil {
		return certificateInterval, err
	}
	now := c.clocks.strict.Now()
	if wait := plan.Due.Sub(now); wait > 0 {
		return wait, nil
	}
	// A controller that is cut off may have been revoked by name, which would not cover a later renewal.
	if _, ready := c.member.Ready(); !ready {
		return time.Second, nil
	}
	renewed, err := authority.Renew(c.credentials.Leaf(), plan.Lifetime, now)
	if err != nil {
		return certificateInterval, err
	}
	path, err := c.credentials.Install(renewed)
	if err != nil {
		return certificateInterval, err
	}
	c.log.Named("tls").Info("certificate renewed", "file", path, "expires", c.credentials.Expiry())
	return time.Second, nil
}

// logCertificateWarnings logs each warning about agent certificates when it appears, and again daily. It is a task of
// the leader.
func (c *Controller) logCertificateWarnings(ctx context.Context) error {
	var logged []string
	for since := time.Now(); retry.Sleep(ctx, certificateInterval); {
		if time.Since(since) > 24*time.Hour {
			logged, since = nil, time.Now()
		}
		warnings := c.api.CertificateWarnings()
		for _, warning := range warnings {
			if !slices.Contains(logged, warning) {
				c.log.Named("tls").Warn("agent certificates need attention", "reason", warning)
			}
		}
		logged = warnings
	}
	return nil
}

func agentCertificateExpiry(c *Controller) map[string]float64 {
	if next := api.NextExpiry(c.api.AgentCertificates()); next.Name != "" {
		return one(float64(next.ExpiresAt.Unix()))
	}
	return one(0)
}

func agentCertificatesByState(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for _, state := range []core.CertificateState{
		core.CertificateValid, core.CertificateExpiring, core.CertificateExpired, core.CertificateRevoked,
	} {
		values[string(state)] = 0
	}
	for _, cert := range c.api.AgentCertificates() {
		values[string(cert.State)]++
	}
	return values
}
