package api

import (
	"context"
	"crypto/x509"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// presenting returns a connection on which a certificate was accepted, for another hour.
func (f *fixture) presenting(cert *x509.Certificate) *connection {
	conn := f.shows(valueOf(pki.HolderOf(cert)))
	checked := conn.checked.Load()
	checked.chain, checked.cert = []*x509.Certificate{cert}, pki.Describe(cert)
	return conn
}

func (s *site) leaf(role pki.Role, name string, age time.Duration) *x509.Certificate {
	cert, _ := s.aged(role, name, age)
	return cert
}

func (id identity) on(conn *connection) context.Context {
	return context.WithValue(id.context(), connectionKey{}, conn)
}

func TestRevocationCountsForEveryCertificateOfTheCA(t *testing.T) {
	f := newFixture(t)
	s, foreign := f.withCA(), newSite(t)
	invalid := core.Refuse(core.Denied, "not_authenticated")
	for name, c := range map[string]struct {
		by               *site
		err              error
		expired, revoked bool
		want             core.Code
	}{
		"valid":                         {s, nil, false, false, ""},
		"expired since it was shown":    {s, nil, true, false, "certificate_expired"},
		"so, and of a former CA":        {foreign, nil, true, false, "certificate_expired"},
		"accepted and revoked":          {foreign, nil, false, true, "certificate_revoked"},
		"invalid, ours and revoked":     {s, invalid, true, true, "certificate_revoked"},
		"invalid, foreign, on the list": {foreign, invalid, false, true, "not_authenticated"},
	} {
		conn := f.presenting(c.by.leaf(pki.Agent, "n1", 0))
		checked := conn.checked.Load()
		checked.err = c.err
		if c.expired {
			checked.until = time.Now().Add(-time.Hour)
		}
		if c.revoked {
			f.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: checked.cert.Serial}}})
		}
		_, err := f.server.certificateHolder(conn)
		coded(t, name, err, c.want)
		same(t, name+" closes the connection", conn.wasRefused(), core.KindOf(err) == core.Denied)
	}
}
