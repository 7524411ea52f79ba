package api

import (
	"context"
	"crypto/x509"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// chain returns the certificates that the other end presented, once they have been examined.
func (c *connection) chain() []*x509.Certificate {
	if c == nil {
		return nil
	}
	if judged := c.judged.Load(); judged != nil {
		return judged.chain
	}
	return nil
}

func (c *connection) wasRefused() bool { return c != nil && c.refused.Load() }

// certificateHolder returns whom a connection's certificate names, no role without one. It logs refusals.
func (s *Server) certificateHolder(conn *connection) (pki.Holder, error) {
	trust := s.config.Credentials.Trust()
	holder, err := conn.certified(trust)
	judged := conn.judged.Load()
	if len(judged.chain) == 0 {
		return holder, err
	}
	if judged.err == nil || trust.Signed(judged.chain) { // also if it has expired: agents keep such streams
		if revoked := s.config.View().CheckCertificate(judged.cert); revoked != nil {
			holder, err = pki.Holder{}, revoked
		}
	}
	if judged.err != nil && time.Now().After(judged.until) && !trust.Signed(judged.chain) { // renewal is no remedy
		err = core.Errorf(core.Denied, "untrusted certificate: the CA of %q is not in tls.ca; reconnect with a current one",
			judged.cert.Name)
	}
	if core.KindOf(err) != core.Denied {
		return holder, err
	}
	conn.refused.Store(true)
	if cert := judged.cert; s.refusals.first(cert.Serial) {
		key := cert.Role
		if key == core.TokenAgent || key == "" {
			key = "node"
		}
		s.log.Warn("certificate refused", key, cert.Name, "serial", cert.Serial, "addr", conn.from(), "error", err)
	}
	return holder, err
}

// maxLoggedRefusals is how many refusals are logged in a minute.
const maxLoggedRefusals = 100

// refusalLog limits log lines about clients that keep retrying to one a minute each.
type refusalLog struct {
	mu    sync.Mutex
	seen  map[string]bool // guarded by mu
	since time.Time       // guarded by mu
}

func (l *refusalLog) first(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) > time.Minute {
		l.seen, l.since = map[string]bool{}, time.Now()
	}
	if l.seen[key] || len(l.seen) >= maxLoggedRefusals {
		return false
	}
	l.seen[key] = true
	return true
}

// revocationWatch tells open streams that the revocation list has changed.
type revocationWatch struct {
	mu      sync.Mutex
	changed chan struct{} // guarded by mu
}

// next returns a channel that closes at the next change.
func (w *revocationWatch) next() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

func (w *revocationWatch) notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

// watchRevocations polls the state, which changes far more often than the list, until ctx is done.
func (s *Server) watchRevocations(ctx context.Context) error {
	ticker := time.NewTicker(time.Second / 2)
	defer ticker.Stop()
	for seen := s.config.View().RevocationsEdition(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if edition := s.config.View().RevocationsEdition(); edition != seen {
			seen = edition
			s.revocations.notify()
		}
	}
}
