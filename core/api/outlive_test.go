package api

import (
	"bytes"
	"context"
	"encoding/binary"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// followEvents follows events on a connection until the controller ends that, and returns its last word.
func (r *replica) followEvents(ctx context.Context, conn *connection, token string) string {
	body, err := proto.Marshal(&wire.EventsRequest{Follow: true})
	if err != nil {
		r.t.Fatal(err)
	}
	body = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
	ctx = context.WithValue(ctx, connectionKey{}, conn)
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, wireconnect.ClusterServiceEventsProcedure, bytes.NewReader(body))
	request.ProtoMajor, request.ProtoMinor = 2, 0
	request.Header.Set("Content-Type", "application/connect+proto")
	request.Header.Set(rpc.TokenHeader, rpc.TokenScheme+token)
	answer := httptest.NewRecorder()
	r.server.Handler().ServeHTTP(answer, request)
	return answer.Body.String()
}

// TestStreamsEndWithWhatTheyWereGivenFor: they may last for months.
func TestStreamsEndWithWhatTheyWereGivenFor(t *testing.T) {
	credentials := newSite(t).credentials("ctl-1")
	secret := rpc.NewToken(strings.Repeat("ab", 32))
	for name, tc := range map[string]struct {
		holder pki.Holder // none: a token is shown
		ends   func(r *replica, conn *connection)
		want   string
	}{
		"a token that is revoked": {
			ends: func(r *replica, _ *connection) { r.must(core.RevokeToken{ID: secret.ID, By: "root"}) },
			want: "was revoked",
		},
		"a token that expires": {
			ends: func(*replica, *connection) { time.Sleep(2 * time.Hour) },
			want: "expired",
		},
		"a certificate that expires": {
			holder: pki.Holder{Cluster: "prod", Role: pki.User, Name: "ann"},
			ends:   func(*replica, *connection) { time.Sleep(2 * time.Hour) },
			want:   "reconnect",
		},
		"a role that is taken back": {
			holder: pki.Holder{Cluster: "prod", Role: pki.User, Name: "ann"},
			ends: func(r *replica, _ *connection) {
				_, seen := r.store.View().Spec()
				r.must(core.ReplaceSpec{By: "root", Seen: seen})
			},
			want: "changed to user",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
				r.server.config.Credentials = credentials
				r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann"}}}})
				r.must(core.CreateToken{Token: core.Token{ID: secret.ID, Hash: secret.Hash(), Role: core.TokenUser, Name: "ann", ExpiresAt: time.Now().Add(time.Hour)}})
				conn, said := r.shows(tc.holder), make(chan string, 1)
				go func() { said <- r.followEvents(t.Context(), conn, secret.String()) }()
				time.Sleep(30 * time.Minute)
				synctest.Wait()
				select {
				case early := <-said:
					t.Fatalf("the stream ended early: %q", early)
				default:
				}
				tc.ends(r, conn)
				ended := time.Now()
				if last := <-said; !strings.Contains(last, tc.want) || time.Since(ended) > reauthorizeEvery {
					t.Errorf("the stream ended %v later with %q, want %q", time.Since(ended), last, tc.want)
				}
			})
		})
	}
}

// TestAgentIsHeardUntilItsAuthorityIsGone: a node's jobs end with its agent's stream, and the certificates of
// all nodes may expire at once.
func TestAgentIsHeardUntilItsAuthorityIsGone(t *testing.T) {
	credentials := newSite(t).credentials("ctl-1")
	synctest.Test(t, func(t *testing.T) {
		r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
		r.server.config.Credentials = credentials
		conn := r.shows(pki.Holder{Cluster: "prod", Role: pki.Agent, Name: "n1"})
		ctx := context.WithValue(context.WithValue(t.Context(), connectionKey{}, conn), callerKey{}, identity{agent: "n1"})
		ctx, release := r.server.whileAuthorized(ctx, wireconnect.AgentServiceConnectProcedure, http.Header{})
		defer release()
		time.Sleep(2 * time.Hour)
		synctest.Wait() // a check of the stream is due at the same instant
		if ctx.Err() != nil {
			t.Errorf("it ends with its certificate: %v", context.Cause(ctx))
		}
		gone := *conn.checked.Load()
		gone.err = core.Errorf(core.Denied, "signed by nobody")
		conn.checked.Store(&gone)
		time.Sleep(reauthorizeEvery + time.Second)
		if core.KindOf(context.Cause(ctx)) != core.Denied {
			t.Errorf("it goes on without an authority: %v", context.Cause(ctx))
		}
	})
}

// TestConnectionWithAnOldCertificateIsGivenUp: its holder may have the next one, and a kept connection
// would never show it.
func TestConnectionWithAnOldCertificateIsGivenUp(t *testing.T) {
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	r.server.config.Credentials = newSite(t).credentials("ctl-1")
	conn := r.shows(pki.Holder{Cluster: "prod", Role: pki.Controller, Name: "ctl-2"})
	old := *conn.checked.Load()
	old.until = time.Now().Add(-time.Second)
	conn.checked.Store(&old)
	request := httptest.NewRequestWithContext(context.WithValue(t.Context(), connectionKey{}, conn), http.MethodPost, wireconnect.JobServiceListProcedure, nil)
	request.Header.Set("Content-Type", "application/proto")
	answer := httptest.NewRecorder()
	r.server.Handler().ServeHTTP(answer, request)
	if answer.Code != http.StatusServiceUnavailable || answer.Header().Get("Connection") != "close" {
		t.Errorf("it is answered %d and goes on: %s", answer.Code, answer.Body)
	}
	if told := r.server.auditQueue.take(); len(told) != 0 {
		t.Errorf("the trail has it as a denial: %+v", told)
	}
}

// TestAuthorityThatDoesNotCountAnyMoreLetsNobodyIn who has connected before.
func TestAuthorityThatDoesNotCountAnyMoreLetsNobodyIn(t *testing.T) {
	s, other := newSite(t), newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	ann := r.clientAs(s.as(pki.User, "ann", time.Now()))
	if _, err := ann.Jobs(t.Context(), apiclient.JobFilter{}); err != nil {
		t.Fatal(err)
	}
	next := other.issue(pki.Controller, "ctl-1", time.Now())
	for file, from := range map[string]string{"ca.pem": next.CA, "ctl-1.pem": next.Cert, "ctl-1.key": next.Key} {
		text, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		s.write(file, text)
	}
	if changed, err := r.server.config.Credentials.Reload(); !changed || err != nil {
		t.Fatal(changed, err)
	}
	if _, err := ann.Jobs(t.Context(), apiclient.JobFilter{}); core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "not signed by a trusted CA") {
		t.Errorf("on the connection from before: %v", err)
	}
}
