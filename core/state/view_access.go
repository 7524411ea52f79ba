package state

import (
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/credentials"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// streamGrace is how long after a revocation an agent's stream may still register its node.
const streamGrace = 5 * time.Second

// AuditEvents returns the newest events that keep passes, newest first and at most limit.
func (v *View) AuditEvents(limit int, keep func(*core.AuditEvent) bool) []*core.AuditEvent {
	var events []*core.AuditEvent
	for _, kind := range []byte{db.AuditDone, db.AuditDenied, db.AuditAutomatic} {
		n := 0
		for event := range db.AuditEvents.Reversed(v.state.Read(), []byte{kind}) {
			if n >= limit {
				break
			}
			if keep(event) {
				events = append(events, event)
				n++
			}
		}
	}
	slices.SortStableFunc(events, func(a, b *core.AuditEvent) int { return b.At.Compare(a.At) })
	return events[:min(limit, len(events))]
}

// CheckEnrolment returns a Denied error if a valid join token cannot be exchanged for a certificate.
func (v *View) CheckEnrolment(token *core.Token, cert core.Certificate) error {
	return credentials.CheckEnrolment(v.state.Read(), token, cert)
}

// AgentCertificate returns the last known certificate of a node's agent, or nil. It may be retired.
func (v *View) AgentCertificate(name string) *core.AgentCertificate {
	return credentials.AgentCertificate(v.state.Read(), name)
}

// AgentCertificates yields the last known certificate of every agent by name, including retired ones.
func (v *View) AgentCertificates() iter.Seq[*core.AgentCertificate] {
	return db.Certificates.All(v.state.Read(), nil)
}

// CheckedAgentCertificates is AgentCertificates with the result of CheckCertificate for each, but much faster.
func (v *View) CheckedAgentCertificates() iter.Seq2[*core.AgentCertificate, error] {
	return func(yield func(*core.AgentCertificate, error) bool) {
		txn := v.state.Read()
		revocations := credentials.HasRevocations(txn)
		for cert := range v.AgentCertificates() {
			err := credentials.CheckReplaced(cert, cert.Certificate)
			if revocations {
				err = credentials.CheckCertificate(txn, cert.Certificate)
			}
			if !yield(cert, err) {
				return
			}
		}
	}
}

// Receipt returns the receipt with a key, or nil.
func (v *View) Receipt(key string) *core.Receipt {
	return db.Receipts.GetBy(v.state.Read(), db.IndexKey, []byte(key))
}

// CheckCertificate returns a Denied error if a certificate was revoked, or replaced by a later enrolment.
func (v *View) CheckCertificate(cert core.Certificate) error {
	return credentials.CheckCertificate(v.state.Read(), cert)
}

// NodeRevoked reports whether the certificate of a node's agent is revoked, and the node has not registered by other
// means since.
func (v *View) NodeRevoked(node *core.Node) bool {
	txn := v.state.Read()
	cert := credentials.AgentCertificate(txn, node.Name)
	if cert == nil {
		return false
	}
	r := credentials.RevocationOf(txn, cert.Certificate)
	return r != nil && node.RegisteredAt.Sub(r.RevokedAt) <= streamGrace
}

// Revocations yields the revocation list by role and name. Some entries may have expired.
func (v *View) Revocations() iter.Seq[*core.Revocation] {
	return db.Revocations.All(v.state.Read(), nil)
}

// RevocationsEdition returns a value that changes whenever the revocation list may have.
func (v *View) RevocationsEdition() *Edition { return v.state.Revoked }

// Token returns a token by its ID, also one that has expired, or nil.
func (v *View) Token(id string) *core.Token {
	return db.Tokens.Get(v.state.Read(), []byte(id))
}

// Tokens returns the tokens of a user, all if it is empty, by ID. Some may have expired.
func (v *View) Tokens(user string) []*core.Token {
	var tokens []*core.Token
	for t := range db.Tokens.All(v.state.Read(), nil) {
		if user == "" || credentials.StandsFor(t, user) {
			tokens = append(tokens, t)
		}
	}
	return tokens
}
