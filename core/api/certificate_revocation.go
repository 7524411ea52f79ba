package api

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// maxRevocationsAtOnce keeps one log entry small.
const maxRevocationsAtOnce = 4096

// revoke adds certificates to the revocation list.
func (s certificateService) revoke(
	ctx context.Context, id identity, q *wire.RevokeCertificatesRequest,
) (*wire.RevokeCertificatesResponse, error) {
	if s.server.config.Credentials == nil {
		return nil, core.Refuse(core.Conflict, "revocation_needs_tls", s.server.config.Name)
	}
	if n := len(q.GetCertificates()) + len(q.GetSerials()) + len(q.GetNames()); n == 0 || n > maxRevocationsAtOnce {
		return nil, core.Refuse(core.Invalid, "revocation_count_invalid", maxRevocationsAtOnce, n)
	}
	revocations, err := s.server.revocationsOf(q)
	if err != nil {
		return nil, err
	}
	own := s.server.config.Credentials.Certificate()
	for i := range revocations {
		r := &revocations[i]
		if r.Key == own.Key || r.Serial == own.Serial || r.All && r.Role == own.Role && r.Name == own.Name {
			return nil, core.Refuse(core.Conflict, "revocation_of_leader", own.Name)
		}
		// Renewals made with "rowel tls renew" are unknown here, and only the CA's expiry bounds theirs.
		r.Reason, r.By, r.ExpiresAt = q.GetReason(), id.User, s.server.config.Credentials.Trust().LastExpiry()
	}
	writeOf(ctx).setReply(s.server.revokedReply(revocations, time.Now()))
	if _, err := s.server.config.Replica.Propose(ctx, core.RevokeCertificates{Revocations: revocations}); err != nil {
		return nil, err
	}
	now := time.Now()
	s.server.log.Info("certificates revoked", "certificates", revokedText(revocations), "by", id.User)
	if len(q.GetNames()) > 0 { // certificates count whole seconds, and one issued after this answer must be valid
		retry.Sleep(ctx, time.Until(now.Truncate(time.Second).Add(time.Second)))
	}
	return s.server.revokedReply(revocations, now), nil
}

func (s *Server) revokedReply(revocations []core.Revocation, at time.Time) *wire.RevokeCertificatesResponse {
	revocations = slices.Clone(revocations)
	for i := range revocations {
		revocations[i].RevokedAt = at
	}
	return &wire.RevokeCertificatesResponse{Revocations: wire.FromRevocations(revocations), Notes: s.remainingAccess(revocations)}
}

// revocationsOf resolves the certificates, serial numbers and names of a request.
func (s *Server) revocationsOf(q *wire.RevokeCertificatesRequest) (revocations []core.Revocation, err error) {
	cluster, view := s.config.Credentials.Holder().Cluster, s.config.View()
	for _, der := range q.GetCertificates() {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, core.Refuse(core.Invalid, "certificate_invalid", err)
		}
		if holder, err := pki.HolderOf(cert); err != nil || holder.Cluster != cluster {
			return nil, core.Refuse(core.Invalid, "certificate_foreign", cert.Subject.CommonName, cluster)
		}
		c := pki.Describe(cert)
		revocations = append(revocations, core.Revocation{Role: c.Role, Name: c.Name, Serial: c.Serial, Key: c.Key})
	}
	for _, text := range q.GetSerials() {
		serial, err := pki.ParseSerial(text)
		if err != nil {
			return nil, err
		}
		r := core.Revocation{Serial: serial, Key: pki.KeyOfSerial(serial)}
		for known := range view.AgentCertificates() {
			if known.Serial == serial || known.FirstSerial == serial || known.Key == r.Key {
				r.Role, r.Name, r.Key = known.Role, known.Name, known.Key
			}
		}
		revocations = append(revocations, r)
	}
	for _, name := range q.GetNames() {
		if err := (pki.Holder{Cluster: cluster, Role: pki.Role(q.GetRole()), Name: name}).Validate(); err != nil {
			return nil, err
		}
		r := core.Revocation{Role: q.GetRole(), Name: name, All: true}
		if known := view.AgentCertificate(name); known != nil && known.Role == r.Role {
			r.Serial, r.Key = known.Serial, known.Key
		}
		revocations = append(revocations, r)
	}
	return revocations, nil
}

// remainingAccess returns what the holders of revoked certificates may still have.
func (s *Server) remainingAccess(revocations []core.Revocation) (notes []string) {
	view, agents := s.config.View(), map[string]bool{}
	for _, r := range revocations {
		switch pki.Role(r.Role) {
		case "":
			notes = append(notes, fmt.Sprintf("serial %s belongs to no known agent; it was revoked as given", r.Serial))
		case pki.Controller:
			notes = append(notes, fmt.Sprintf("only controllers check the revocation list: if the key of controller %s "+
				"was stolen, also rotate the CA", r.Name))
		case pki.User:
			if n := s.tokensOf(r.Name); n > 0 {
				notes = append(notes, fmt.Sprintf(`user %s still has API tokens (%d): see "rowel token list"`, r.Name, n))
			}
		case pki.Agent:
			agents[r.Name] = true
			if known := view.AgentCertificate(r.Name); known == nil {
				notes = append(notes, fmt.Sprintf("no agent named %s has connected yet", r.Name))
			} else if known.Role != r.Role {
				notes = append(notes, fmt.Sprintf("the agent of %s uses the certificate of controller %[1]s", r.Name))
			}
		}
	}
	for _, token := range view.Tokens("") {
		hosts, _ := core.ExpandHosts(token.Hosts) // none for other tokens
		if token.ExpiresAt.After(time.Now()) && slices.ContainsFunc(hosts, func(name string) bool { return agents[name] }) {
			notes = append(notes, fmt.Sprintf(`join token %s still enrols the other nodes of %s: if it leaked too, `+
				`run "rowel token revoke %[1]s"`, token.ID, token.Name))
		}
	}
	return notes
}

// revokedText names revoked certificates for the log and the audit log.
func revokedText(revocations []core.Revocation) string {
	var words, names []string
	role := ""
	for _, r := range revocations {
		switch {
		case r.All && r.Role != core.TokenUser:
			role, names = r.Role, append(names, r.Name)
		case r.All:
			words = append(words, r.Role+" "+r.Name)
		default:
			words = append(words, strings.TrimSpace(r.Role+" "+r.Name+" serial "+r.Serial))
		}
	}
	if len(names) > 0 {
		words = append(words, role+" "+core.FoldHosts(names))
	}
	return strings.Join(words, ", ")
}

// listRevoked returns the unexpired entries of the revocation list.
func (s certificateService) listRevoked(context.Context, *wire.ListRevokedRequest) (*wire.ListRevokedResponse, error) {
	answer := &wire.ListRevokedResponse{}
	for r := range s.server.config.View().Revocations() {
		if r.ExpiresAt.After(time.Now()) {
			answer.Revocations = append(answer.Revocations, wire.FromRevocation(r))
		}
	}
	return answer, nil
}
