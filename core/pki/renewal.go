package pki

import (
	"encoding/hex"
	"hash/crc32"
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Lifetimes of the certificates that controllers sign.
const (
	DefaultLifetime = 365 * 24 * time.Hour
	MinLifetime     = 10 * time.Second
)

// Renewal says when and how a certificate is renewed automatically.
type Renewal struct {
	Due      time.Time
	Lifetime time.Duration
}

// PlanRenewal schedules a renewal between half and two thirds of the certificate's lifetime. The point depends on the
// key, so that certificates issued together are not renewed together. lifetime is that of the next certificate, or 0
// to keep the present one. The error says why renewal would not extend the certificate.
func (a *Authority) PlanRenewal(cert core.Certificate, lifetime time.Duration) (Renewal, error) {
	present := cert.ExpiresAt.Sub(cert.IssuedAt)
	if a.Signed(cert) && !cert.ExpiresAt.Before(a.cert.NotAfter) {
		return Renewal{}, core.Errorf(core.Conflict, "the CA expires on %s: rotate it (docs/security.md)", day(a.cert.NotAfter))
	}
	if lifetime == 0 {
		lifetime = max(present, MinLifetime)
	}
	span := min(present, lifetime) // a shorter configured lifetime takes effect without waiting for the old one
	jitter := float64(crc32.ChecksumIEEE([]byte(cert.Key))) / math.MaxUint32
	return Renewal{Due: cert.IssuedAt.Add(span/2 + time.Duration(jitter*float64(span/6))), Lifetime: lifetime}, nil
}

// Signed reports whether a certificate names this CA as its issuer, or names none. It verifies no signature.
func (a *Authority) Signed(cert core.Certificate) bool {
	return cert.Issuer == "" || len(a.cert.SubjectKeyId) == 0 || cert.Issuer == hex.EncodeToString(a.cert.SubjectKeyId)
}

// Expiring reports whether a certificate has less than a sixth of its validity left. If renewal is automatic, it is
// then overdue.
func Expiring(cert core.Certificate, now time.Time, automatic bool) bool {
	margin := cert.ExpiresAt.Sub(cert.IssuedAt) / 6
	if !automatic {
		margin += backdated / 6 // people need notice of short-lived certificates too
	}
	return cert.ExpiresAt.Sub(now) <= margin
}

// NextLifetime returns the lifetime to give [Authority.PlanRenewal]: the configured one, or DefaultLifetime for a
// certificate that was cut short by the expiry of its CA, or else 0.
func (t *Trust) NextLifetime(cert core.Certificate, configured time.Duration) time.Duration {
	for _, root := range t.Roots {
		if configured == 0 && root.NotAfter.Equal(cert.ExpiresAt) {
			return DefaultLifetime
		}
	}
	return configured
}

// LastExpiry returns the time after which no certificate of the trusted CAs is valid.
func (t *Trust) LastExpiry() (last time.Time) {
	for _, root := range t.Roots {
		if root.NotAfter.After(last) {
			last = root.NotAfter
		}
	}
	return last.UTC()
}
