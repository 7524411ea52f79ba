package api

import (
	"context"
	"crypto/x509"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/retry"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// chain returns the certificates that the other end presented, once they have been examined.
func (c *connection) chain() []*x509.Certificate {
	if c == nil {
		return nil
	}
	if checked := c.checked.Load(); checked != nil {
		return checked.chain
	}
	return nil
}

func (c *connection) wasRefused() bool { return c != nil && c.refused.Load() }

// certificateHolder returns the holder of a connection's certificate, without a role if there is none. It logs
// refusals.
func (s *Server) certificateHolder(conn *connection) (pki.Holder, error) {
	trust := s.config.Credentials.Trust()
	holder, err := conn.verifyCertificate(trust)
	checked := conn.checked.Load()
	if len(checked.chain) == 0 {
		return holder, err
	}
	if checked.err == nil || trust.Signed(checked.chain) { // also if it has expired: agents keep such streams
		if revoked := s.config.View().CheckCertificate(checked.cert); revoked != nil {
			holder, err = pki.Holder{}, revoked
		}
	}
	if checked.err != nil && time.Now().After(checked.until) && !trust.Signed(checked.chain) { // renewal is no remedy
		err = core.Refuse(core.Denied, "certificate_untrusted", checked.cert.Name)
	}
	if core.KindOf(err) != core.Denied {
		return holder, err
	}
	conn.refused.Store(true)
	if cert := checked.cert; s.refusals.First(cert.Serial) {
		key := cert.Role
		if key == core.TokenAgent || key == "" {
			key = "node"
		}
		s.log.Warn("certificate refused", key, cert.Name, "serial", cert.Serial, "addr", conn.from(), "error", err)
	}
	return holder, err
}

// streamWatch has open streams checked regularly, and after an event. It uses timers, because a waiting goroutine for
// each agent would take more memory.
type streamWatch struct {
	mu     sync.Mutex
	timers map[*time.Timer]struct{} // guarded by mu
}

// repeat calls check after each interval and each notify, until stop is called.
func (w *streamWatch) repeat(interval time.Duration, check func()) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var timer *time.Timer
	timer = time.AfterFunc(interval, func() {
		w.mu.Lock()
		_, open := w.timers[timer]
		if open {
			timer.Reset(interval) // before the check, so that a notify during it is not lost
		}
		w.mu.Unlock()
		if open {
			check()
		}
	})
	lazymap.Set(&w.timers, timer, struct{}{})
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		timer.Stop()
		delete(w.timers, timer)
	}
}

// invitedAtOnce paces the registrations with a new leader: thousands at once would hold up Raft and the scheduler.
const invitedAtOnce = 32

// notify has all streams checked, in batches. It lets the work that a batch causes run before the next.
func (w *streamWatch) notify(batch int) {
	w.mu.Lock()
	timers := slices.Collect(maps.Keys(w.timers))
	w.mu.Unlock()
	for i, timer := range timers {
		timer.Reset(0)
		if (i+1)%batch == 0 {
			time.Sleep(2 * time.Millisecond)
			runtime.Gosched()
		}
	}
}

// watchRevocations has the streams checked when the list changes or this controller becomes the leader, until ctx is
// done. It polls the state, which changes far more often than the list.
func (s *Server) watchRevocations(ctx context.Context) error {
	var inviting sync.WaitGroup
	defer inviting.Wait()
	for seen, led := s.config.View().RevocationsEdition(), false; ; {
		edition, leader := s.config.View().RevocationsEdition(), s.config.Leader()
		if leader.Self {
			s.listFollowers(!led)
		}
		if edition != seen {
			s.revocations.notify(math.MaxInt)
		}
		if leader.Self && !led {
			inviting.Go(func() { s.elections.notify(invitedAtOnce) })
		}
		seen, led = edition, leader.Self
		select {
		case <-leader.Changed:
		case <-time.After(retry.UntilTick(time.Second / 2)):
		case <-ctx.Done():
			return nil
		}
	}
}
