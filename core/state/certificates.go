package state

import (
	"iter"
	"slices"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// recordCertificate checks for revocation again, so that a renewal cannot overtake one.
func (e *entry) recordCertificate(c core.RecordCertificate) error {
	if err := core.ValidateNodeName(c.Certificate.Name); err != nil {
		return err
	}
	for _, cert := range []core.Certificate{c.Previous, c.Certificate} {
		if err := checkCertificate(e.txn, cert); err != nil {
			return err
		}
	}
	var record core.AgentCertificate
	if known := agentCertificate(e.txn, c.Certificate.Name); known != nil {
		record = *known
	}
	if record.Key != c.Certificate.Key {
		record.FirstSerial = c.Certificate.Serial
		if c.Previous.Serial != "" {
			record.FirstSerial = c.Previous.Serial
		}
	}
	record.Certificate, record.Retired = c.Certificate, e.eviction(c.Certificate.Name) != nil
	tableCertificates.put(e.txn, &record)
	return nil
}

// enrolAgent replaces the certificates of a name with a new one.
func (e *entry) enrolAgent(c core.EnrolAgent) error {
	token := e.token(c.Token)
	if token == nil || token.Hosts == "" || token.Hash != c.Hash || !token.ExpiresAt.After(e.at) {
		return core.Refuse(core.Denied, "join_token_expired")
	}
	if err := checkEnrolment(e.txn, token, c.Certificate); err != nil {
		return err
	}
	tableCertificates.put(e.txn, &core.AgentCertificate{
		Certificate: c.Certificate, FirstSerial: c.Certificate.Serial, Token: token.ID, EnrolledAt: c.Certificate.IssuedAt,
	})
	return nil
}

// CheckEnrolment returns a Denied error if a valid join token cannot be exchanged for a certificate.
func (v *View) CheckEnrolment(token *core.Token, cert core.Certificate) error {
	return checkEnrolment(v.read(), token, cert)
}

func checkEnrolment(txn *memdb.Txn, token *core.Token, cert core.Certificate) error {
	hosts := []string{token.Name}
	if token.Hosts != "" {
		hosts, _ = core.ExpandHosts(token.Hosts) // createToken has checked it
	}
	if cert.Role != token.Role || !slices.Contains(hosts, cert.Name) {
		return core.Refuse(core.Denied, "join_token_scope", token.Role, token.Name, cert.Role, cert.Name)
	}
	for _, r := range tableRevocations.list(txn, holderKey(cert.Role, cert.Name)) {
		if !r.RevokedAt.Before(token.CreatedAt) { // a lost machine may hold the token too
			return core.Refuse(core.Denied, "join_token_too_old", cert.Role, cert.Name, r.RevokedAt.Format(time.RFC3339))
		}
	}
	known := agentCertificate(txn, cert.Name)
	if token.Hosts != "" && !token.Reusable && known != nil && known.Key != cert.Key && !known.EnrolledAt.IsZero() &&
		(known.Token == token.ID || known.EnrolledAt.After(token.CreatedAt)) {
		return core.Refuse(core.Denied, "join_token_used", cert.Name, known.EnrolledAt.Format(time.RFC3339))
	}
	return checkCertificate(txn, cert)
}

func agentCertificate(txn *memdb.Txn, name string) *core.AgentCertificate {
	return tableCertificates.get(txn, []byte(name))
}

// AgentCertificate returns the last known certificate of a node's agent, or nil. It may be retired.
func (v *View) AgentCertificate(name string) *core.AgentCertificate {
	return agentCertificate(v.read(), name)
}

// AgentCertificates yields the last known certificate of every agent by name, including retired ones.
func (v *View) AgentCertificates() iter.Seq[*core.AgentCertificate] {
	return tableCertificates.all(v.read(), nil)
}

// CheckedAgentCertificates is AgentCertificates with the result of CheckCertificate for each, but much faster.
func (v *View) CheckedAgentCertificates() iter.Seq2[*core.AgentCertificate, error] {
	return func(yield func(*core.AgentCertificate, error) bool) {
		txn := v.read()
		revocations := hasRevocations(txn)
		for cert := range v.AgentCertificates() {
			err := checkReplaced(cert, cert.Certificate)
			if revocations {
				err = checkCertificate(txn, cert.Certificate)
			}
			if !yield(cert, err) {
				return
			}
		}
	}
}

// keepCertificates merges the present certificates and revocations into a restored state. Certificates outlive the
// cluster that revoked them, so the revocations of both states count.
func (e *entry) keepCertificates(now *entry) {
	for _, present := range tableCertificates.list(now.txn, nil) {
		tableCertificates.put(e.txn, present)
	}
	for _, present := range tableRevocations.list(now.txn, nil) {
		saved := tableRevocations.get(e.txn, revocationKey(present))
		if saved == nil || saved.RevokedAt.Before(present.RevokedAt) {
			tableRevocations.put(e.txn, present)
		}
	}
	tableEvictions.replace(e.txn, now.txn)
}

func fromAgentCertificate(c *core.AgentCertificate) *wire.StoredCertificate {
	return &wire.StoredCertificate{
		Certificate: wire.FromCertificate(c.Certificate), FirstSerial: c.FirstSerial, Token: c.Token,
		EnrolledUnixNano: unixNano(c.EnrolledAt), Retired: c.Retired,
	}
}

func (b *restoration) addCertificate(m *wire.StoredCertificate) error {
	c := &core.AgentCertificate{
		Certificate: wire.ToCertificate(m.GetCertificate()), FirstSerial: m.GetFirstSerial(), Token: m.GetToken(),
		EnrolledAt: fromUnixNano(m.GetEnrolledUnixNano()), Retired: m.GetRetired(),
	}
	return b.insert(certificateRecord, tableCertificates, c.Name, c)
}
