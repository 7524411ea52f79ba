package state

import (
	"iter"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
)

func revocationTable() *memdb.TableSchema {
	by := func(name string, field func(*core.Revocation) string) *memdb.IndexSchema {
		return unique(name, func(r *core.Revocation) []byte {
			if field(r) == "" {
				return nil
			}
			return append([]byte(field(r)+"\x00"), revocationKey(r)...)
		})
	}
	return describe(tableRevocations, revocationKey,
		by(indexSerial, func(r *core.Revocation) string { return r.Serial }),
		by(indexKey, func(r *core.Revocation) string { return r.Key }))
}

// holderKey is the prefix of the keys of one holder's revocations.
func holderKey(role, name string) []byte { return []byte(role + "\x00" + name + "\x00") }

func revocationKey(r *core.Revocation) []byte {
	key := append(holderKey(r.Role, r.Name), r.Serial+"\x00"+r.Key+"\x00"...)
	if r.All {
		return append(key, 1)
	}
	return append(key, 0)
}

// revokeCertificates adds revocations, all or none, and drops those that have expired.
func (e *entry) revokeCertificates(revocations []core.Revocation) error {
	for _, r := range revocations {
		if r.Serial == "" && r.Key == "" && !r.All || r.All && (r.Role == "" || r.Name == "") {
			return core.Refuse(core.Invalid, "revocation_invalid")
		}
	}
	var expired []*core.Revocation
	known := tableRevocations.list(e.txn, nil)
	for _, r := range known {
		if r.ExpiresAt.Before(e.at) {
			expired = append(expired, r)
		}
	}
	if len(known)-len(expired)+len(revocations) > core.MaxRevocations {
		return core.Refuse(core.Exhausted, "revocations_too_many", core.MaxRevocations)
	}
	for _, r := range expired {
		tableRevocations.remove(e.txn, r)
	}
	for _, r := range revocations {
		r.RevokedAt, r.Reason, r.By = e.at, shorten(r.Reason, core.MaxNameBytes), shorten(r.By, core.MaxNameBytes)
		tableRevocations.put(e.txn, &r)
	}
	return nil
}

// CheckCertificate returns a Denied error if a certificate was revoked, or replaced by a later enrolment.
func (v *View) CheckCertificate(cert core.Certificate) error { return checkCertificate(v.read(), cert) }

// streamGrace is how long after a revocation an agent's stream may still register its node.
const streamGrace = 5 * time.Second

// NodeRevoked reports whether the certificate of a node's agent is revoked, and the node has not registered by other
// means since.
func (v *View) NodeRevoked(node *core.Node) bool {
	txn := v.read()
	cert := agentCertificate(txn, node.Name)
	if cert == nil {
		return false
	}
	r := revocationOf(txn, cert.Certificate)
	return r != nil && node.RegisteredAt.Sub(r.RevokedAt) <= streamGrace
}

func checkCertificate(txn *memdb.Txn, cert core.Certificate) error {
	if r := revocationOf(txn, cert); r != nil {
		return core.Refuse(core.Denied, "certificate_revoked", cert.Role, cert.Name, cert.Serial, r.RevokedAt.Format(time.RFC3339))
	}
	if cert.Role != core.TokenAgent {
		return nil
	}
	return checkReplaced(agentCertificate(txn, cert.Name), cert)
}

// checkReplaced refuses a certificate from before its agent's last enrolment. known may be nil.
func checkReplaced(known *core.AgentCertificate, cert core.Certificate) error {
	if known != nil && cert.IssuedAt.Before(known.EnrolledAt) {
		return core.Refuse(core.Denied, "certificate_replaced", cert.Name, known.EnrolledAt.Format(time.RFC3339), known.Token)
	}
	return nil
}

func hasRevocations(txn *memdb.Txn) bool {
	return tableRevocations.first(txn) != nil
}

func revocationOf(txn *memdb.Txn, cert core.Certificate) *core.Revocation {
	if !hasRevocations(txn) {
		return nil // the usual case, and each agent's certificate is checked every few seconds
	}
	if r := tableRevocations.getBy(txn, indexKey+"_prefix", []byte(cert.Key+"\x00")); r != nil {
		return r
	}
	if r := tableRevocations.getBy(txn, indexSerial+"_prefix", []byte(cert.Serial+"\x00")); r != nil {
		return r
	}
	for _, r := range tableRevocations.list(txn, holderKey(cert.Role, cert.Name)) {
		if r.All && !cert.IssuedAt.After(r.RevokedAt) {
			return r
		}
	}
	return nil
}

// Revocations yields the revocation list by role and name. Some entries may have expired.
func (v *View) Revocations() iter.Seq[*core.Revocation] {
	return tableRevocations.all(v.read(), nil)
}

// RevocationsEdition returns a value that changes whenever the revocation list may have.
func (v *View) RevocationsEdition() *Edition { return v.revoked }
