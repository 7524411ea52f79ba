package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// renews reports whether this controller renews certificates when it leads.
func (s *Server) renews() bool { return s.config.Authority != nil && !s.config.Fleet.ManualRenewal }

// certificateStatus returns nil for an unknown or retired certificate, and in a cluster that no longer uses TLS.
func (s *Server) certificateStatus(view *state.View, cert *core.AgentCertificate) *core.CertificateStatus {
	if cert == nil || cert.Retired || s.config.Credentials == nil {
		return nil
	}
	return new(s.statusOf(cert.Certificate, view.CheckCertificate(cert.Certificate), time.Now()))
}

// statusOf describes a certificate, given the state's refusal of it or nil.
func (s *Server) statusOf(cert core.Certificate, refusal error, now time.Time) core.CertificateStatus {
	status := core.CertificateStatus{Certificate: cert, State: core.CertificateValid}
	switch {
	case refusal != nil:
		status.State = core.CertificateRevoked
	case now.After(cert.ExpiresAt):
		status.State = core.CertificateExpired
	case pki.Expiring(cert, now, s.renews()):
		status.State = core.CertificateExpiring
	}
	return status
}

// AgentCertificates returns the last known certificate of every agent, by name.
func (s *Server) AgentCertificates() (list []core.CertificateStatus) {
	if s.config.Credentials == nil {
		return nil
	}
	view, now := s.config.View(), time.Now()
	list = slices.Grow(list, view.NodeCount()) // growing by appends would allocate five times as much at each scrape
	for cert, refusal := range view.CheckedAgentCertificates() {
		if !cert.Retired {
			list = append(list, s.statusOf(cert.Certificate, refusal, now))
		}
	}
	return list
}

// certificateSummary returns nil without TLS.
func (s *Server) certificateSummary() *wire.CertificateSummary {
	if s.config.Credentials == nil {
		return nil
	}
	list := s.AgentCertificates()
	return &wire.CertificateSummary{
		Agents: uint32(len(list)), NextExpiry: wire.FromCertificate(NextExpiry(list)), Renewal: s.renews(),
	}
}

// NextExpiry returns the unrevoked certificate that expires first, or the zero value.
func NextExpiry(list []core.CertificateStatus) (next core.Certificate) {
	for _, cert := range list {
		if cert.State != core.CertificateRevoked && (next.Name == "" || cert.ExpiresAt.Before(next.ExpiresAt)) {
			next = cert.Certificate
		}
	}
	return next
}

// CertificateWarnings returns what an administrator must do to keep the agents authenticated.
func (s *Server) CertificateWarnings() (warnings []string) {
	byState := map[core.CertificateState][]core.CertificateStatus{}
	list := s.AgentCertificates()
	for _, cert := range list {
		byState[cert.State] = append(byState[cert.State], cert)
	}
	if certs := byState[core.CertificateExpired]; len(certs) > 0 {
		warnings = append(warnings, fmt.Sprintf(`certificates expired on %s: these agents cannot reconnect; `+
			`replace them with "rowel tls renew" or "rowel join"`, namesOf(certs)))
	}
	if certs := byState[core.CertificateExpiring]; len(certs) > 0 {
		next := NextExpiry(certs)
		remedy := "automatic renewal is overdue: check that these agents run and are up to date"
		if _, _, err := s.planRenewal(next); err != nil {
			remedy = fmt.Sprintf(`automatic renewal is impossible (%v): use "rowel tls renew"`, err)
		}
		warnings = append(warnings, fmt.Sprintf("certificates expire soon on %s, the first at %s; %s",
			namesOf(certs), next.ExpiresAt.Format(time.RFC3339), remedy))
	}
	if certs := byState[core.CertificateRevoked]; len(certs) > 0 {
		warnings = append(warnings, fmt.Sprintf(`certificates revoked on %s: issue new ones, or run "rowel node remove"`,
			namesOf(certs)))
	}
	warnings = append(warnings, s.rotationWarnings(byState[core.CertificateValid])...)
	return append(warnings, s.joinTokenWarnings()...)
}

// rotationWarnings names the agents that a CA rotation has not reached yet.
func (s *Server) rotationWarnings(valid []core.CertificateStatus) []string {
	if !s.renews() {
		return nil
	}
	authority, err := s.authority()
	if err != nil {
		return nil // the controller reports an unusable key
	}
	var behind []core.CertificateStatus
	for _, cert := range valid {
		if !authority.Signed(cert.Certificate) {
			behind = append(behind, cert)
		}
	}
	if len(behind) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("CA rotation in progress: %s still use the previous CA; keep it in tls.ca", namesOf(behind))}
}

// joinTokenWarnings names the reusable join tokens in the last sixth of their lifetime that have no successor.
func (s *Server) joinTokenWarnings() (warnings []string) {
	tokens, last := s.config.View().Tokens(""), map[string]time.Time{}
	for _, t := range tokens {
		if t.Reusable && t.ExpiresAt.After(last[t.Hosts]) {
			last[t.Hosts] = t.ExpiresAt
		}
	}
	for _, t := range tokens {
		left := time.Until(t.ExpiresAt)
		if t.Reusable && t.ExpiresAt.Equal(last[t.Hosts]) && left > 0 && left < t.ExpiresAt.Sub(t.CreatedAt)/6 {
			warnings = append(warnings, fmt.Sprintf("the join token of %s expires at %s: "+
				"diskless nodes need a new one to reboot after that", t.Name, t.ExpiresAt.Format(time.RFC3339)))
		}
	}
	return warnings
}

func namesOf(certs []core.CertificateStatus) string {
	names := make([]string, len(certs))
	for i, cert := range certs {
		names[i] = cert.Name
	}
	return shortHostList(names)
}

// shortHostList folds names, and cuts a list that would not fit in a message.
func shortHostList(names []string) string {
	text := core.FoldHosts(names)
	if len(text) > core.MaxNameBytes {
		return fmt.Sprintf("%s... (%d nodes)", text[:core.MaxNameBytes], len(names))
	}
	return text
}
