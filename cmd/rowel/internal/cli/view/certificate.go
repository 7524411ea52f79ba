package view

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// Certificate is the JSON form of an agent's certificate.
type Certificate struct {
	Name      string                `json:"name"`       // name of the agent
	Role      string                `json:"role"`       // agent, or controller for a shared certificate
	Serial    string                `json:"serial"`     // serial number in hex
	State     core.CertificateState `json:"state"`      // valid, expiring, expired or revoked
	IssuedAt  time.Time             `json:"issued_at"`  // start of validity
	ExpiresAt time.Time             `json:"expires_at"` // end of validity
}

// ToCertificate returns the JSON form of a certificate, nil for the zero value.
func ToCertificate(c core.CertificateStatus) *Certificate {
	if c.State == "" {
		return nil
	}
	return &Certificate{Name: c.Name, Role: c.Role, Serial: c.Serial, State: c.State, IssuedAt: c.IssuedAt, ExpiresAt: c.ExpiresAt}
}
