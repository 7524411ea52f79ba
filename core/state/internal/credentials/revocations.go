package credentials

import (
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// RevokeCertificates adds revocations, all or none, and drops those that have expired.
func (s *Store) RevokeCertificates(revocations []core.Revocation) error {
	for _, r := range revocations {
		if r.Serial == "" && r.Key == "" && !r.All || r.All && (r.Role == "" || r.Name == "") {
			return core.Refuse(core.Invalid, "revocation_invalid")
		}
	}
	var expired []*core.Revocation
	known := db.Revocations.List(s.Txn, nil)
	for _, r := range known {
		if r.ExpiresAt.Before(s.At) {
			expired = append(expired, r)
		}
	}
	if len(known)-len(expired)+len(revocations) > core.MaxRevocations {
		return core.Refuse(core.Exhausted, "revocations_too_many", core.MaxRevocations)
	}
	for _, r := range expired {
		db.Revocations.Remove(s.Txn, r)
	}
	for _, r := range revocations {
		r.RevokedAt, r.Reason, r.By = s.At, db.Shorten(r.Reason, core.MaxNameBytes), db.Shorten(r.By, core.MaxNameBytes)
		db.Revocations.Put(s.Txn, &r)
	}
	return nil
}

// CheckCertificate returns a Denied error if a certificate was revoked, or replaced by a later enrolment.
func CheckCertificate(txn *memdb.Txn, cert core.Certificate) error {
	if r := RevocationOf(txn, cert); r != nil {
		return core.Refuse(core.Denied, "certificate_revoked", cert.Role, cert.Name, cert.Serial, r.RevokedAt.Format(time.RFC3339))
	}
	if cert.Role != core.TokenAgent {
		return nil
	}
	return CheckReplaced(AgentCertificate(txn, cert.Name), cert)
}

// CheckReplaced refuses a certificate from before its agent's last enrolment. known may be nil.
func CheckReplaced(known *core.AgentCertificate, cert core.Certificate) error {
	if known != nil && cert.IssuedAt.Before(known.EnrolledAt) {
		return core.Refuse(core.Denied, "certificate_replaced", cert.Name, known.EnrolledAt.Format(time.RFC3339), known.Token)
	}
	return nil
}

// HasRevocations reports whether the revocation list has any entry.
func HasRevocations(txn *memdb.Txn) bool {
	return db.Revocations.First(txn) != nil
}

// RevocationOf returns an entry of the list that covers a certificate, or nil.
func RevocationOf(txn *memdb.Txn, cert core.Certificate) *core.Revocation {
	if !HasRevocations(txn) {
		return nil // the usual case, and each agent's certificate is checked every few seconds
	}
	if r := db.Revocations.GetBy(txn, db.IndexKey+"_prefix", []byte(cert.Key+"\x00")); r != nil {
		return r
	}
	if r := db.Revocations.GetBy(txn, db.IndexSerial+"_prefix", []byte(cert.Serial+"\x00")); r != nil {
		return r
	}
	for _, r := range db.Revocations.List(txn, db.HolderKey(cert.Role, cert.Name)) {
		if r.All && !cert.IssuedAt.After(r.RevokedAt) {
			return r
		}
	}
	return nil
}
