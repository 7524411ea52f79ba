package controller

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// certificateInterval is the longest time between two looks at certificates.
const certificateInterval = 10 * time.Second

// renewOwnCertificate keeps the certificate of a controller with the CA key valid, until ctx is done.
func (c *Controller) renewOwnCertificate(ctx context.Context) error {
	log, logged := c.log.Named("tls"), ""
	for {
		wait, err := c.renewIfDue()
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
	if wait := time.Until(plan.Due); wait > 0 {
		return wait, nil
	}
	// A controller that is cut off may have been revoked by name, which would not cover a later renewal.
	if c.probe.Ready() != "ok" {
		return time.Second, nil
	}
	renewed, err := authority.Renew(c.credentials.Leaf(), plan.Lifetime, time.Now())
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
