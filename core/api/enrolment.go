package api

import (
	"cmp"
	"context"
	"crypto/x509"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// maxHostListBytes limits the host list of a join token, in folded form.
const maxHostListBytes = 64 << 10

// prepareJoinToken validates a new join token, and sets its host list unless it is for one use by one name.
func (s *Server) prepareJoinToken(token *core.Token) error {
	if _, err := s.authority(); err != nil {
		return err
	}
	names, err := core.ExpandHosts(token.Name)
	if err != nil {
		return err
	}
	if err := s.checkImageNodes(token, names...); err != nil {
		return err
	}
	holder := pki.Holder{Cluster: s.config.Credentials.Holder().Cluster, Role: pki.Role(token.Role), Name: names[0]}
	if err := holder.Validate(); err != nil {
		return err
	}
	if token.Name = names[0]; len(names) == 1 && !token.Reusable {
		return nil
	}
	if token.Role != core.TokenAgent {
		return core.Refuse(core.Invalid, "controller_token_scope")
	}
	token.Hosts = core.FoldHosts(names)
	token.Name = token.Hosts
	if len(token.Hosts) > maxHostListBytes {
		return core.Refuse(core.Invalid, "host_list_too_long", len(token.Hosts), maxHostListBytes)
	}
	return nil
}

// checkImageNodes keeps the token of an image from the machines that are trusted with more than their own jobs.
func (s *Server) checkImageNodes(token *core.Token, names ...string) error {
	if !token.IsForImage() {
		return nil
	}
	var members []*wire.MemberStatus
	if s.config.Members != nil {
		members = s.config.Members.Members()
	}
	rules := s.config.View().Rules()
	for _, name := range names {
		isController := slices.ContainsFunc(members, func(m *wire.MemberStatus) bool { return m.GetName() == name })
		if isController || rules.TrustOf(name) != cluster.ComputeNode {
			return core.Refuse(core.Denied, "image_token_scope", name)
		}
	}
	return nil
}

// enrol checks everything before it uses the token, so that an unauthenticated client cannot write to the log.
func (s accessService) enrol(ctx context.Context, id identity, q *wire.EnrolRequest) (_ *wire.EnrolResponse, err error) {
	token, _, err := s.server.tokenOf(q.GetSecret())
	defer func() { s.server.noteEnrolment(q.GetName(), token != nil, err) }()
	if err != nil {
		return nil, err
	}
	holder, err := s.server.enrollee(token, q)
	if err != nil {
		return nil, err
	}
	authority, err := s.server.authority()
	if err != nil {
		return nil, err
	}
	key, err := x509.ParseCertificateRequest(q.GetRequest())
	if err == nil {
		err = key.CheckSignature()
	}
	if err != nil {
		return nil, core.Refuse(core.Invalid, "signing_request_invalid", err)
	}
	now := s.server.config.SigningClock.Now()
	if now.Before(s.server.config.Credentials.Leaf().NotBefore) { // the token would buy a certificate that may have expired
		return nil, core.Refuse(core.Unavailable, "clock_behind", s.server.config.Name)
	}
	terms := pki.Terms{Holder: holder, Life: cmp.Or(s.server.config.Fleet.Lifetime, pki.DefaultLifetime)}
	signed, err := authority.Issue(terms, key.PublicKey, now)
	if err != nil {
		return nil, err
	}
	cert := describePEM(signed)
	answer := &wire.EnrolResponse{
		Role: cert.Role, Name: cert.Name, Cluster: holder.Cluster, Certificate: signed,
		Authorities: s.server.config.Credentials.Authorities(),
	}
	writeOf(ctx).setReply(answer)
	if err := s.server.useJoinToken(ctx, token, cert); err != nil {
		if core.KindOf(err) == core.Denied && s.server.refusals.First(cert.Name) {
			s.server.log.Warn("enrolment refused", "node", cert.Name, "token", token.ID, "addr", id.From, "error", err)
		}
		return nil, err
	}
	s.server.log.Info("machine enrolled", "role", cert.Role, "name", cert.Name, "token", token.ID, "addr", id.From)
	return answer, nil
}

// enrollee returns the holder that a request asks for. The token need not cover it.
func (s *Server) enrollee(token *core.Token, q *wire.EnrolRequest) (pki.Holder, error) {
	if token.Role == core.TokenUser {
		return pki.Holder{}, core.Refuse(core.Denied, "api_token_for_join")
	}
	name := cmp.Or(q.GetName(), token.Name)
	if token.Hosts != "" {
		name = cmp.Or(q.GetName(), q.GetDefaultName())
	}
	if name == "" {
		return pki.Holder{}, core.Refuse(core.Invalid, "join_name_missing", token.Name)
	}
	role := pki.Role(cmp.Or(q.GetRole(), token.Role))
	return pki.Holder{Cluster: s.config.Credentials.Holder().Cluster, Role: role, Name: name}, nil
}

// useJoinToken records an enrolment. A host list token is shared by many machines, and "rowel init" prints many
// tokens, so neither takes the name of a running member.
func (s *Server) useJoinToken(ctx context.Context, token *core.Token, cert core.Certificate) error {
	view := s.config.View()
	if err := view.CheckEnrolment(token, cert); err != nil {
		return err
	}
	if err := s.checkImageNodes(token, cert.Name); err != nil {
		return err
	}
	if token.Hosts == "" {
		running := s.controllerAlive(cert.Name) || (token.Role == core.TokenAgent && s.agentAlive(cert.Name))
		if running && token.Comment == core.SetupTokenComment {
			return core.Refuse(core.Denied, "member_running", cert.Name)
		}
		_, err := s.config.Replica.Propose(ctx, core.RedeemToken{ID: token.ID, Hash: token.Hash})
		return err
	}
	known := view.AgentCertificate(cert.Name)
	if retry := known != nil && known.Key == cert.Key; !retry && s.agentAlive(cert.Name) {
		return core.Refuse(core.Denied, "node_name_in_use", cert.Name)
	}
	_, err := s.config.Replica.Propose(ctx, core.EnrolAgent{Token: token.ID, Hash: token.Hash, Certificate: cert})
	if err == nil {
		s.checkIns.note(cert.Name, time.Now())
	}
	return err
}
