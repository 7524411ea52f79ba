package api

import (
	"context"
	"crypto/x509"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// How often agents call Renew. For an agent without a stream, such as a login node's, the calls are its only heartbeat.
const (
	checkInInterval           = 10 * time.Minute
	streamlessCheckInInterval = 10 * time.Second
	minCheckInInterval        = 100 * time.Millisecond
)

// Renew records the caller's certificate and renews it when that is due. A follower forwards the certificate in its
// own name, because only it has seen the TLS handshake.
func (s certificateService) Renew(
	ctx context.Context, request *connect.Request[wire.RenewCertificateRequest],
) (*connect.Response[wire.RenewCertificateResponse], error) {
	chain, err := s.server.chainToRenew(ctx, request.Msg.GetForwarded())
	if err != nil {
		return nil, err
	}
	if len(request.Msg.GetForwarded()) > 0 && !s.server.config.Leader().Self {
		return nil, core.Refuse(core.NotLeader, "not_leader", s.server.config.Name)
	}
	leader, err := leaderConn(s.server, request.Header())
	if err != nil {
		return nil, err
	}
	if leader == nil {
		s.server.noteReach(pki.Describe(chain[0]).Name, request.Msg.GetReach())
		answer, err := s.server.renew(ctx, chain[0], request.Msg.GetReportOnly())
		return connect.NewResponse(answer), err
	}
	q := &wire.RenewCertificateRequest{ReportOnly: request.Msg.GetReportOnly(), Reach: request.Msg.GetReach()}
	for _, cert := range chain {
		q.Forwarded = append(q.Forwarded, cert.Raw)
	}
	ctx, release := s.server.whileLeading(ctx)
	defer release()
	response, err := leader.CertificateService().Renew(ctx, connect.NewRequest(q))
	if err != nil {
		return nil, fromLeader(ctx, err)
	}
	return connect.NewResponse(response.Msg), nil
}

// chainToRenew returns the verified certificate chain of the machine that asks for renewal.
func (s *Server) chainToRenew(ctx context.Context, forwarded [][]byte) ([]*x509.Certificate, error) {
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	chain := conn.chain()
	if len(chain) > 0 && len(forwarded) > 0 {
		if !conn.ofController() || !callerOf(ctx).controller {
			return nil, core.Refuse(core.Denied, "renewal_forward_denied")
		}
		chain = nil
		for _, der := range forwarded {
			cert, err := x509.ParseCertificate(der)
			if err != nil {
				return nil, core.Refuse(core.Invalid, "certificate_invalid", err)
			}
			chain = append(chain, cert)
		}
	} else if id := callerOf(ctx); id.agent == "" && !id.controller {
		chain = nil // a request that a machine forwards for a user
	}
	if len(chain) == 0 {
		return nil, core.Refuse(core.Invalid, "renewal_needs_machine")
	}
	holder, err := s.config.Credentials.Verify(chain)
	if err != nil {
		return nil, err
	}
	if holder.Role == pki.User {
		return nil, core.Refuse(core.Invalid, "renewal_of_user")
	}
	return chain, s.config.View().CheckCertificate(pki.Describe(chain[0]))
}

func (s *Server) renew(ctx context.Context, leaf *x509.Certificate, reportOnly bool) (*wire.RenewCertificateResponse, error) {
	current, now := pki.Describe(leaf), s.config.SigningClock.Now()
	s.checkIns.note(current.Name, time.Now())
	answer := &wire.RenewCertificateResponse{Authorities: s.config.Credentials.Authorities()}
	answer.Controllers, _ = s.memberAddresses()
	next := checkInInterval
	if !s.connected(s.config.View().Node(current.Name)) {
		next = streamlessCheckInInterval
	}
	record := core.RecordCertificate{Certificate: current}
	authority, plan, err := s.planRenewal(current)
	switch {
	case err != nil:
		answer.Obstacle = err.Error()
	case reportOnly:
	case now.Before(plan.Due):
		next = min(next, plan.Due.Sub(now))
	default:
		if answer.Certificate, err = authority.Renew(leaf, plan.Lifetime, now); err != nil {
			return nil, err
		}
		record = core.RecordCertificate{Certificate: describePEM(answer.Certificate), Previous: current}
		next = min(next, record.Certificate.ExpiresAt.Sub(now)/4)
	}
	if err := s.recordCertificate(ctx, record); err != nil {
		return nil, err
	}
	if answer.Certificate != nil {
		s.log.Info("certificate renewed", "node", current.Name, "serial", record.Certificate.Serial,
			"expires", record.Certificate.ExpiresAt)
	}
	answer.NextMilliseconds = uint64(max(next, minCheckInInterval).Milliseconds() + 1)
	return answer, nil
}

// planRenewal makes an agent's certificate from another CA due at once, which moves the fleet during a CA rotation.
func (s *Server) planRenewal(cert core.Certificate) (*pki.Authority, pki.Renewal, error) {
	if s.config.Fleet.ManualRenewal {
		return nil, pki.Renewal{}, core.Refuse(core.Conflict, "renewal_manual", s.config.Name)
	}
	authority, err := s.authority()
	if err != nil {
		return nil, pki.Renewal{}, err
	}
	plan, err := authority.PlanRenewal(cert, s.config.Credentials.Trust().NextLifetime(cert, s.config.Fleet.Lifetime))
	if cert.Role == core.TokenAgent && !authority.Signed(cert) {
		plan.Due = time.Time{}
	}
	return authority, plan, err
}

// recordCertificate replicates an agent's certificate unless the state has it already.
func (s *Server) recordCertificate(ctx context.Context, record core.RecordCertificate) error {
	view, name := s.config.View(), record.Certificate.Name
	known := view.AgentCertificate(name)
	if known != nil && known.Serial == record.Certificate.Serial && known.Retired == view.Evicted(name) {
		return nil
	}
	_, err := s.config.Replica.Propose(ctx, record)
	return err
}

// noteStreamCertificate records the certificate of an agent's stream, for agents that are too old to call Renew.
func (s *Server) noteStreamCertificate(ctx context.Context) {
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	chain := conn.chain()
	if len(chain) == 0 {
		return
	}
	cert := pki.Describe(chain[0])
	known := s.config.View().AgentCertificate(cert.Name)
	if cert.Role == string(pki.User) || known != nil && known.Key == cert.Key && !cert.IssuedAt.After(known.IssuedAt) {
		return
	}
	if err := s.recordCertificate(ctx, core.RecordCertificate{Certificate: cert}); err != nil {
		s.log.Debug("certificate not recorded", "node", cert.Name, "error", err)
	}
}

// describePEM describes a certificate that this controller has just signed.
func describePEM(text []byte) core.Certificate {
	certs, err := pki.ReadCertificates(text)
	if err != nil {
		panic("api: a certificate that was just signed cannot be read: " + err.Error())
	}
	return pki.Describe(certs[0])
}
