package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// revocationBound is how long a running controller that is cut off may accept a revoked credential.
const revocationBound = 20*time.Second + time.Second

// credential is a token or a client certificate.
type credential struct {
	name        string
	secret      string
	certificate *tls.Certificate
	revoke      func(context.Context) error
	since       time.Time // when its revocation or creation was acknowledged
}

// credentials are those of a cluster with TLS.
type credentials struct {
	trust  *pki.Trust
	unused []credential // in every snapshot; only the test's goroutine

	mu      sync.Mutex
	revoked []credential // guarded by mu
	valid   []credential // guarded by mu; created just before a restart
}

// issueCredentials makes tokens and certificates that every controller accepts.
func (c *chaos) issueCredentials() {
	roots, err := os.ReadFile(c.secure.file("ca.pem"))
	if err == nil {
		c.credentials.trust, err = pki.ReadTrust("rowel", roots)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	for i := range chaosRounds {
		var issued credential
		if name := fmt.Sprint("user", i); c.random.IntN(2) == 0 {
			issued, err = c.issueCertificate(name)
		} else {
			issued, err = c.createToken(c.t.Context(), name)
		}
		if err != nil {
			c.t.Fatal(err)
		}
		eventually(c.t, hangTimeout, issued.name+" is accepted", func() bool { return c.present(c.t.Context(), i, issued) == nil })
		c.credentials.unused = append(c.credentials.unused, issued)
	}
}

func (c *chaos) createToken(ctx context.Context, user string) (credential, error) {
	token, secret, err := c.client.CreateToken(ctx, client.TokenRequest{Role: core.TokenUser, Name: user})
	return credential{
		name: "the token of " + user, secret: secret, since: time.Now(),
		revoke: func(ctx context.Context) error { return c.client.RevokeToken(ctx, token.ID) },
	}, err
}

func (c *chaos) issueCertificate(user string) (credential, error) {
	c.secure.tls("issue", "user", user)
	pair, err := tls.LoadX509KeyPair(c.secure.file(user+".pem"), c.secure.file(user+".key"))
	return credential{name: "the certificate of " + user, certificate: &pair, revoke: func(ctx context.Context) error {
		_, _, err := c.client.RevokeCertificates(ctx, client.RevokeRequest{Certificates: pair.Certificate[:1]})
		return err
	}}, err
}

// present makes a stale read with a credential, from the controller's own host.
func (c *chaos) present(ctx context.Context, controller int, with credential) error {
	var own func() *tls.Certificate
	request := connect.NewRequest(&wire.ListNodesRequest{Stale: true})
	if with.certificate != nil {
		own = func() *tls.Certificate { return with.certificate }
	} else {
		request.Header().Set("Authorization", "Bearer "+with.secret)
	}
	host := c.net.Hosts[controller]
	transport := &http.Transport{
		DialContext: host.Dial, TLSClientConfig: c.credentials.trust.Client(own), ForceAttemptHTTP2: true, DisableKeepAlives: true,
	}
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	_, err := wireconnect.NewNodeServiceClient(&http.Client{Transport: transport}, "https://"+host.At(apiPort)).List(ctx, request)
	return err
}

// revokeCredential revokes one credential and creates another, if the cluster has TLS and answers in time.
func (c *chaos) revokeCredential(chaosFault) func() {
	all := &c.credentials
	if len(all.unused) == 0 {
		return func() {}
	}
	ctx, cancel := timeout(c.t, 2*time.Second)
	defer cancel()
	old := all.unused[0]
	all.unused = all.unused[1:]
	fresh, createErr := c.createToken(ctx, fmt.Sprint("newcomer", len(all.unused)))
	err := old.revoke(ctx)
	old.since = time.Now()
	c.logf("revoke %s: error %v", old.name, err)
	all.mu.Lock()
	defer all.mu.Unlock()
	if err == nil {
		all.revoked = append(all.revoked, old)
	}
	if createErr == nil {
		all.valid = append(all.valid, fresh)
	}
	return func() {}
}

// restartWithoutQuorum kills all controllers right after a revocation, so that their snapshots lack it. One starts at
// once, and the others at the fault's end.
func (c *chaos) restartWithoutQuorum(f chaosFault) func() {
	c.revokeCredential(f)
	restartAlone := c.killDaemon(f)
	restartOthers := c.killControllersExcept(f, f.host)
	restartAlone()
	return restartOthers
}

// watchCredentials checks that a controller accepts no revoked credential, and refuses no valid one for good.
func (c *chaos) watchCredentials(ctx context.Context, controller int) {
	m, all := c.hosts[controller], &c.credentials
	for waitFor(ctx, 700*time.Millisecond) {
		all.mu.Lock()
		revoked, valid := slices.Clone(all.revoked), slices.Clone(all.valid)
		all.mu.Unlock()
		for _, old := range revoked {
			started := m.started.Load()
			mustKnow := started != nil && started.After(old.since) || time.Since(old.since) > revocationBound
			if mustKnow && c.present(ctx, controller, old) == nil {
				c.t.Errorf("%s accepted %s, which was revoked at %s", m.name, old.name, old.since.Format(time.StampMilli))
				return
			}
		}
		for _, fresh := range valid[max(0, len(valid)-1):] {
			err := c.present(ctx, controller, fresh)
			if code := connect.CodeOf(err); code == connect.CodeUnauthenticated && !c.clockStepped.Load() { // a step can expire it
				c.t.Errorf("%s refused %s, which is valid since %s: %v", m.name, fresh.name, fresh.since.Format(time.StampMilli), err)
				return
			}
		}
	}
}
