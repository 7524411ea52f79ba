// Package agentcert obtains an agent's certificate and keeps it valid: it enrols with a join token, renews, and
// follows a CA rotation. The leader decides when a renewal is due. It needs no dispatch stream, so login nodes use it
// too.
package agentcert

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/discovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	callTimeout  = 20 * time.Second
	retryTimeout = 5 * time.Second // of one call, across controllers
)

// Keeper maintains the credentials of one agent.
type Keeper struct {
	// Credentials follow enrolments and renewals.
	Credentials *pki.Credentials

	config *config.Config
	files  pki.Files
	enrols bool // files come from the join token
	known  *discovery.List
	log    hclog.Logger

	reach        atomic.Pointer[wire.ControllerReach]
	reachChanged chan struct{}

	key      []byte // kept until an enrolment succeeds, so that a retry is recognized
	logged   string // the last problem
	loggedAt time.Time
}

// Open reads the agent's credentials. If it has a join token and no valid certificate, it enrols first and retries
// until that succeeds or ctx is done. Any other error but ErrRenamed is one of the configuration.
func Open(ctx context.Context, c *config.Config, known *discovery.List, log hclog.Logger) (*Keeper, error) {
	k := &Keeper{config: c, known: known, log: log, files: configuredFiles(c), reachChanged: make(chan struct{}, 1)}
	if c.TLS.JoinTokenFile == "" {
		return k, pki.AwaitClock(ctx, log, k.open)
	}
	err := k.open()
	if err == nil {
		return k, nil
	}
	if c.TLS.Cert != "" {
		log.Warn("configured certificate is unusable, using the join token", "error", err)
	}
	k.files, k.enrols = pki.EnrolledFiles(c.TLS.CA, k.files.State), true
	if k.open() == nil {
		return k, nil
	}
	if err := k.enrolAtStart(ctx); err != nil {
		return nil, err
	}
	return k, k.open()
}

func configuredFiles(c *config.Config) pki.Files {
	return pki.Files{CA: c.TLS.CA, Cert: c.TLS.Cert, Key: c.TLS.Key, State: c.AgentTLSState()}
}

// CheckFiles reads the certificate that Open would, or else the join token. It writes nothing.
func CheckFiles(c *config.Config) (err error) {
	if c.TLS.Enabled() {
		_, err = pki.Open(configuredFiles(c), c.Cluster, c.Name, pki.Agent, pki.Controller)
	}
	if err != nil && c.TLS.JoinTokenFile != "" {
		_, _, err = (&Keeper{config: c}).readToken()
	}
	return err
}

func (k *Keeper) open() (err error) {
	if path, _ := k.files.Recover(nil); path != "" { // after a failure, Open says what is invalid
		k.log.Warn("invalid certificate replaced with a stored one", "file", path)
	}
	// A controller certificate is accepted too, so both daemons on a machine can share one.
	k.Credentials, err = pki.Open(k.files, k.config.Cluster, k.config.Name, pki.Agent, pki.Controller)
	return err
}

// Run reports and renews the certificate until ctx is done.
func (k *Keeper) Run(ctx context.Context) {
	go k.watchReach(ctx)
	for failures := 0; len(k.controllers()) > 0 && ctx.Err() == nil; {
		changed := k.Credentials.Changed() // a new certificate is reported at once
		wait, err := k.checkIn(ctx)
		if core.KindOf(err) == core.Denied && k.enrols {
			k.log.Debug("certificate refused, enrolling again", "error", err)
			if err = k.enrol(ctx, []string{k.config.Name}); err == nil {
				err = k.Credentials.Reread()
			}
			wait = time.Second
		}
		if err == nil {
			failures = 0
		} else if ctx.Err() == nil {
			k.reportFailure(err)
			wait = k.retryDelay(failures)
			failures++
		}
		sleep(ctx, wait, changed, k.reachChanged)
	}
}

// checkIn makes one Renew call, and returns when the next is due.
func (k *Keeper) checkIn(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	cluster, err := k.dial(k.Credentials.Client())
	if err != nil {
		return 0, err
	}
	defer cluster.Close()
	manual := k.config.TLS.ManualRenewal
	answer, err := cluster.CheckIn(ctx, &wire.RenewCertificateRequest{ReportOnly: manual, Reach: k.reach.Load()})
	if err != nil {
		return 0, err
	}
	k.known.Learn(answer.GetControllers()) // a login node has no stream that would name them
	next := time.Duration(answer.GetNextMilliseconds()) * time.Millisecond
	if manual {
		return next, nil
	}
	k.Credentials.SetAutomatic(answer.GetObstacle() == "")
	if obstacle := answer.GetObstacle(); obstacle != "" && k.fresh(obstacle, 24*time.Hour) {
		k.log.Warn(`certificate cannot be renewed automatically: use "rowel tls renew" before it expires`,
			"expires", k.Credentials.Expiry(), "reason", obstacle)
	}
	if err := k.store(answer.GetAuthorities(), answer.GetCertificate()); err != nil {
		_, _ = cluster.RenewCertificate(ctx, true) // best effort: status should show the certificate in use
		return 0, core.Errorf(core.Internal, "%w", err)
	}
	return next, nil
}

// store saves the controllers' CAs and a renewed certificate, which may be empty.
func (k *Keeper) store(authorities, cert []byte) error {
	changed, err := k.Credentials.Learn(authorities)
	if changed {
		k.log.Info("trusted CAs updated from the controllers", "cas", len(k.Credentials.Trust().Roots))
	}
	if err != nil || len(cert) == 0 {
		return err
	}
	path, err := k.Credentials.Install(cert)
	if err == nil {
		k.log.Info("certificate renewed", "file", path, "expires", k.Credentials.Expiry())
	}
	return err
}

// controllers returns those that are reached over TLS, in random order.
func (k *Keeper) controllers() []string { return overTLS(k.known.Shuffled()) }

// overTLS removes the other addresses.
func overTLS(addresses []string) []string {
	return slices.DeleteFunc(addresses, func(address string) bool {
		return strings.HasPrefix(address, "unix:") || strings.HasPrefix(address, "http://")
	})
}

// dial returns a new client, so that each call presents the newest certificate.
func (k *Keeper) dial(secure *tls.Config) (*client.Client, error) {
	return client.New(k.controllers(), client.WithTLS(secure), client.WithRetryTimeout(retryTimeout))
}

// reportFailure keeps quiet about an unreachable cluster while no renewal can be due.
func (k *Keeper) reportFailure(err error) {
	cert, kind := k.Credentials.Certificate(), core.KindOf(err)
	early := time.Until(cert.ExpiresAt) > cert.ExpiresAt.Sub(cert.IssuedAt)/2
	if early && (kind == core.Unavailable || kind == core.Unknown) || !k.fresh(err.Error(), time.Hour) {
		k.log.Debug("certificate renewal failed, retrying", "error", err)
		return
	}
	k.log.Warn("certificate renewal failed, retrying", "expires", cert.ExpiresAt, "error", err)
}

// fresh reports whether a problem should be logged: it is new, or was last logged long ago.
func (k *Keeper) fresh(problem string, every time.Duration) bool {
	if problem == k.logged && time.Since(k.loggedAt) < every {
		return false
	}
	k.logged, k.loggedAt = problem, time.Now()
	return true
}

// retryDelay leaves room for several attempts before the certificate expires.
func (k *Keeper) retryDelay(failures int) time.Duration {
	delay := backoff(failures, time.Minute)
	if left := time.Until(k.Credentials.Expiry()); left > 0 {
		delay = min(delay, max(left/8, time.Second/4))
	}
	return delay
}

// backoff doubles from a second up to limit, with jitter.
func backoff(failures int, limit time.Duration) time.Duration {
	delay := min(time.Second<<min(failures, 10), limit)
	return delay/2 + rand.N(delay/2)
}

// sleep waits for the duration, for ctx, or for either channel, which may be nil.
func sleep(ctx context.Context, duration time.Duration, wake, wakeToo <-chan struct{}) {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-wake:
	case <-wakeToo:
	case <-timer.C:
	}
}
