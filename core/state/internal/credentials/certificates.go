package credentials

import (
	"slices"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// RecordCertificate checks for revocation again, so that a renewal cannot overtake one.
func (s *Store) RecordCertificate(c core.RecordCertificate) error {
	if err := core.ValidateNodeName(c.Certificate.Name); err != nil {
		return err
	}
	for _, cert := range []core.Certificate{c.Previous, c.Certificate} {
		if err := CheckCertificate(s.Txn, cert); err != nil {
			return err
		}
	}
	var record core.AgentCertificate
	if known := AgentCertificate(s.Txn, c.Certificate.Name); known != nil {
		record = *known
	}
	if record.Key != c.Certificate.Key {
		record.FirstSerial = c.Certificate.Serial
		if c.Previous.Serial != "" {
			record.FirstSerial = c.Previous.Serial
		}
	}
	record.Certificate, record.Retired = c.Certificate, s.eviction(c.Certificate.Name) != nil
	db.Certificates.Put(s.Txn, &record)
	return nil
}

// EnrolAgent replaces the certificates of a name with a new one.
func (s *Store) EnrolAgent(c core.EnrolAgent) error {
	token := s.Token(c.Token)
	if token == nil || token.Hosts == "" || token.Hash != c.Hash || !token.ExpiresAt.After(s.At) {
		return core.Refuse(core.Denied, "join_token_expired")
	}
	if err := CheckEnrolment(s.Txn, token, c.Certificate); err != nil {
		return err
	}
	db.Certificates.Put(s.Txn, &core.AgentCertificate{
		Certificate: c.Certificate, FirstSerial: c.Certificate.Serial, Token: token.ID, EnrolledAt: c.Certificate.IssuedAt,
	})
	return nil
}

// CheckEnrolment returns a Denied error if a valid join token cannot be exchanged for a certificate.
func CheckEnrolment(txn *memdb.Txn, token *core.Token, cert core.Certificate) error {
	hosts := []string{token.Name}
	if token.Hosts != "" {
		hosts, _ = core.ExpandHosts(token.Hosts) // CreateToken has checked it
	}
	if cert.Role != token.Role || !slices.Contains(hosts, cert.Name) {
		return core.Refuse(core.Denied, "join_token_scope", token.Role, token.Name, cert.Role, cert.Name)
	}
	for _, r := range db.Revocations.List(txn, db.HolderKey(cert.Role, cert.Name)) {
		if !r.RevokedAt.Before(token.CreatedAt) { // a lost machine may hold the token too
			return core.Refuse(core.Denied, "join_token_too_old", cert.Role, cert.Name, r.RevokedAt.Format(time.RFC3339))
		}
	}
	known := AgentCertificate(txn, cert.Name)
	if token.Hosts != "" && !token.Reusable && known != nil && known.Key != cert.Key && !known.EnrolledAt.IsZero() &&
		(known.Token == token.ID || known.EnrolledAt.After(token.CreatedAt)) {
		return core.Refuse(core.Denied, "join_token_used", cert.Name, known.EnrolledAt.Format(time.RFC3339))
	}
	return CheckCertificate(txn, cert)
}

// AgentCertificate returns the last known certificate of a node's agent, or nil.
func AgentCertificate(txn *memdb.Txn, name string) *core.AgentCertificate {
	return db.Certificates.Get(txn, []byte(name))
}

// Readmit refuses the agent process of a removed node, and forgets the removal when another one registers.
func (s *Store) Readmit(c core.RegisterNode) error {
	if evicted := s.eviction(c.Name); evicted != nil {
		if err := evicted.Check(c); err != nil {
			return err
		}
		db.Evictions.Remove(s.Txn, evicted)
	}
	s.RetireCertificate(c.Name, false)
	return nil
}

// RetireCertificate marks a node's certificate as that of a removed node, or clears the mark.
func (s *Store) RetireCertificate(name string, retired bool) {
	if known := AgentCertificate(s.Txn, name); known != nil && known.Retired != retired {
		cert := *known
		cert.Retired = retired
		db.Certificates.Put(s.Txn, &cert)
	}
}

func (s *Store) eviction(node string) *db.Eviction {
	return db.Evictions.Get(s.Txn, []byte(node))
}
