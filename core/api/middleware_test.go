package api

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// TestStrangersAreRefusedByTheirHeaders: a request's body is not read, let alone decoded,
// before it is known whom it is from.
func TestStrangersAreRefusedByTheirHeaders(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	conn, err := tls.Dial("tcp", r.address, s.trust.Client(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/proto\r\nContent-Length: 10000000\r\n\r\n", wireconnect.JobServiceSubmitProcedure)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("it waits for the body: %v", err)
	}
	if answer.StatusCode != http.StatusForbidden {
		t.Errorf("the answer is %s", answer.Status)
	}
}

func TestHeadersAreBounded(t *testing.T) {
	r := alone(t, false)
	for size, want := range map[int]int{maxHeaderBytes / 2: http.StatusOK, 2 * maxHeaderBytes: http.StatusRequestHeaderFieldsTooLarge} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+r.address+wireconnect.ClusterServiceStatusProcedure, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("X-Flood", strings.Repeat("x", size))
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("%d bytes of headers: %s, want %d", size, answer.Status, want)
		}
	}
}

// TestIdleStrangersKeepNobodyOut: the oldest of them makes room, and who is known stays.
func TestIdleStrangersKeepNobodyOut(t *testing.T) {
	s := newSite(t)
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	credentials, err := pki.Open(s.issue(pki.Controller, "ctl-1", time.Now()), "prod", "ctl-1", pki.Controller)
	if err != nil {
		t.Fatal(err)
	}
	r.server.config.Credentials, r.server.descriptors.API = credentials, 8
	r.socket = t.TempDir() + "/s"
	r.serve()
	known := r.clientAs(s.as(pki.User, "ann", time.Now()))
	follow, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := known.Jobs(follow, apiclient.JobFilter{}); err != nil {
		t.Fatal(err)
	}
	var idle []net.Conn
	for range 100 {
		conn, err := net.Dial("tcp", r.address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	_ = idle[0].SetReadDeadline(time.Now().Add(30 * time.Second))
	if _, err := idle[0].Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("the first idle connection is still there: %v", err)
	}
	if _, err := known.Jobs(t.Context(), apiclient.JobFilter{}); err != nil {
		t.Errorf("somebody who is known: %v", err)
	}
	if _, err := r.clientAs(s.as(pki.User, "bob", time.Now())).Jobs(t.Context(), apiclient.JobFilter{}); err != nil {
		t.Errorf("somebody new: %v", err)
	}
}

func isTimeout(err error) bool {
	timeout, ok := err.(net.Error)
	return ok && timeout.Timeout()
}

func TestWhoAsksTooMuchIsToldSo(t *testing.T) {
	bob, ann := identity{User: "bob", Role: core.RoleUser}, identity{User: "ann", Role: core.RoleUser}
	for _, tc := range []struct {
		name   string
		ends   bool // the requests do, at once
		times  int
		pauses time.Duration
		want   string
	}{
		{"too often", true, 4000, 0, "rate limit exceeded for user bob (1000 requests/s)"},
		{"too many under way", false, 5000, time.Millisecond, "concurrent request limit exceeded for user bob (4096)"},
		{"in measure", true, 5000, time.Millisecond, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := NewServer(Config{})
			told := ""
			for range tc.times {
				visit, err := s.limit(bob, nil)
				if err != nil {
					told = err.Error()
				}
				if tc.ends {
					visit.End()
				}
				time.Sleep(tc.pauses)
			}
			if (told == "") != (tc.want == "") || !strings.Contains(told, tc.want) {
				t.Errorf("%s: told %q, want %q", tc.name, told, tc.want)
			}
			if _, err := s.limit(ann, nil); err != nil {
				t.Errorf("%s: somebody else is told %v", tc.name, err)
			}
			if _, err := s.limit(identity{User: "bob", Role: core.RoleAdmin}, nil); err != nil {
				t.Errorf("%s: an admin is told %v", tc.name, err)
			}
		})
	}
}

// TestUserCannotTakeEveryConnection: each costs the controller a file descriptor.
func TestUserCannotTakeEveryConnection(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	bob := s.as(pki.User, "bob", time.Now())
	r.server.userLimits.Connections = 2
	ask := func(c *apiclient.Client) error {
		_, err := c.Jobs(t.Context(), apiclient.JobFilter{})
		return err
	}
	first, second, third := r.clientAs(bob), r.clientAs(bob), r.clientAs(bob)
	if err := errors.Join(ask(first), ask(second), ask(first)); err != nil {
		t.Fatal(err)
	}
	if err := ask(third); core.KindOf(err) != core.Exhausted || !strings.Contains(err.Error(), "connection limit exceeded for user bob (2)") {
		t.Errorf("the third connection: %v", err)
	}
	if err := ask(r.clientAs(s.as(pki.User, "ann", time.Now()))); err != nil {
		t.Errorf("somebody else: %v", err)
	}
	for ask(third) != nil {
		first.Close() // has no effect until the transport has cleaned up after the last call
		time.Sleep(time.Millisecond)
	}
}

func TestStatusWarnsOfAnInsecureCluster(t *testing.T) {
	for _, insecure := range []bool{true, false} {
		status, err := alone(t, insecure).local().Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if warned := strings.Contains(strings.Join(status.GetWarnings(), "\n"), "insecure = true"); warned != insecure {
			t.Errorf("insecure = %v, and it warns of %q", insecure, status.GetWarnings())
		}
	}
}

// post sends a request through the gate, to a handler that reads it.
func (f *fixture) post(conn *connection, path string, header http.Header, body io.Reader) *httptest.ResponseRecorder {
	request, answer := httptest.NewRequestWithContext(anonymous.on(conn), http.MethodPost, path, body), httptest.NewRecorder()
	maps.Copy(request.Header, header)
	request.Header.Set("Content-Type", "application/proto")
	f.server.authMiddleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); err != nil {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	})).ServeHTTP(answer, request)
	return answer
}

func TestGateRefusesUnknownPathsBadKeysAndOversizedSubmissions(t *testing.T) {
	const submit, cancel = wireconnect.JobServiceSubmitProcedure, wireconnect.JobServiceCancelProcedure
	f := newFixture(t)
	f.config.InFlightBytes = func() int64 { return 1 << 10 }
	busy := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(make([]byte, 1<<20)))
	defer f.server.submissions.Charge(busy, 1<<30)()
	valueOf(io.ReadAll(busy.Body))
	for name, c := range map[string]struct {
		path   string
		header http.Header
		want   int
	}{
		"the echo":                    {echoPath, nil, http.StatusOK},
		"an unknown path":             {"/rowel.v1.None/Call", nil, http.StatusNotFound},
		"a short key":                 {cancel, http.Header{rpc.IdempotencyHeader: {"k"}}, http.StatusBadRequest},
		"a submission while too busy": {submit, nil, http.StatusRequestEntityTooLarge},
		"another call then":           {cancel, nil, http.StatusOK},
	} {
		same(t, name, f.post(onSocket(0).conn, c.path, c.header, bytes.NewReader(make([]byte, 1<<20))).Code, c.want)
	}
	f.config.Refuse = func(string) error { return errInjected }
	coded(t, "a controller that serves nothing", errOf(f.admitted(onSocket(0), cancel)), injected)
}

func TestConnectionIsClosedOnceItsCertificateIsRefusedOrExpired(t *testing.T) {
	f := newFixture(t)
	s := f.withCA()
	revoked, expired := f.presenting(s.leaf(pki.User, "bob", 0)), f.presenting(s.leaf(pki.User, "alice", 0))
	f.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: revoked.checked.Load().cert.Serial}}})
	expired.checked.Load().until = time.Now().Add(-time.Hour)
	for conn, want := range map[*connection]string{revoked: "close", expired: "close", f.shows(pki.Holder{}): ""} {
		for _, path := range []string{wireconnect.JobServiceListProcedure, echoPath} {
			same(t, path, f.post(conn, path, nil, nil).Header().Get("Connection"), want)
		}
	}
}

func TestNodeIsRedirectedOnlyWhereAnotherControllerCanHelp(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	conn, header := f.claim("n1", "root", 0)
	for kind, want := range map[core.Kind]bool{core.NotLeader: true, core.Unavailable: true, core.Denied: false} {
		f.config.Refuse = func(string) error { return core.Errorf(kind, "refused") }
		answer := f.post(conn, wireconnect.JobServiceListProcedure, header, nil)
		sameList(t, kind.String(), []bool{answer.Code == http.StatusMisdirectedRequest, answer.Body.Len() == 0}, want, want)
	}
}

func TestCallerWhoIsAcceptedOnASecondLookGetsTheirOwnLimits(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	token := rpc.NewToken(pki.Fingerprint(f.config.Credentials.Root()))
	f.server.userLimits.Requests = 0
	f.config.Leader = func() Leader {
		if f.view().Token(token.ID) == nil {
			f.storeToken("alice", token)
		}
		return Leader{Self: true, Name: "ctl-1"}
	}
	ofKind(t, "the call",
		errOf(f.admitted(credential{f.shows(pki.Holder{}), bearing(token.String())}, wireconnect.JobServiceListProcedure)), core.Exhausted)
}
