package api

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// startSocket serves the socket for the jobs of a node, in a spool whose path is too long for a socket address.
func startSocket(
	t *testing.T, node string, credentials *pki.Credentials, controllers ...string,
) (spool string, c *apiclient.Client) {
	t.Helper()
	spool = filepath.Join(t.TempDir(), strings.Repeat("s", 110))
	must(t, os.Mkdir(spool, 0o755))
	stop, err := AgentSocket{
		Node: node, Controllers: controllers, Credentials: credentials, Spool: spool, JobsOnly: true,
		Logger: hclog.NewNullLogger(),
	}.Start()
	must(t, err)
	t.Cleanup(stop)
	c, err = apiclient.New([]string{"unix:" + localsock.InSpool(spool)}, apiclient.WithRetryTimeout(time.Minute))
	must(t, err)
	t.Cleanup(c.Close)
	return spool, c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *site) agentCredentials(node string) *pki.Credentials {
	s.t.Helper()
	credentials, err := pki.Open(s.issue(pki.Agent, node, time.Now()), "prod", node, pki.Agent)
	if err != nil {
		s.t.Fatal(err)
	}
	return credentials
}

// The user who runs these tests is the controller's own, and so an admin on an admin node and a viewer elsewhere.

func TestAgentSocketFollowsTheLeader(t *testing.T) {
	s, store, apply := newSite(t), state.New(), &sync.Mutex{}
	first, second := s.secured("ctl-1", store, apply), s.secured("ctl-2", store, apply)
	first.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{AdminNodes: "mgmt"}}})
	first.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 1, MemoryMiB: 1}, Agent: "a"})
	second.follows("ctl-1", first.address)
	_, c := startSocket(t, "mgmt", s.agentCredentials("mgmt"), second.address)
	wantAnswerBy := func(name string) {
		t.Helper()
		status, err := c.Status(t.Context())
		if err != nil || status.GetName() != name || status.GetUserRole() != "admin" {
			t.Errorf("got %v, %v; want an answer to an admin from %s", status, err, name)
		}
	}
	wantAnswerBy("ctl-1")

	must(t, c.Drain(t.Context(), []string{"n1"}, "test"))
	events, err := c.Audit(t.Context(), apiclient.AuditFilter{})
	if err != nil || len(events) != 1 || events[0].From != "node mgmt" ||
		events[0].User != rpc.UserName(uint32(os.Getuid())) {
		t.Errorf("audit log: %+v, %v", events, err)
	}

	first.stop()
	second.leader.Store(nil)
	wantAnswerBy("ctl-2") // during the election
	second.leads.Store(true)
	must(t, c.Drain(t.Context(), []string{"n1"}, "again"))
}

// socketClient returns a plain HTTP/1.1 client for the socket in a spool.
func socketClient(t *testing.T, spool string) *http.Client {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return rpc.DialUnix(ctx, localsock.InSpool(spool))
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// An agent on a controller's socket, or in an insecure cluster, is an admin there. Its users must not become one.
func TestAgentSocketIgnoresIdentityHeaders(t *testing.T) {
	r := alone(t, true)
	for _, address := range []string{r.address, "unix:" + r.socket} {
		spool, _ := startSocket(t, "n1", nil, address)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
			"http://agent"+wireconnect.ClusterServiceStatusProcedure, strings.NewReader("{}"))
		must(t, err)
		request.Header = http.Header{
			"Content-Type": {"application/json"}, "Connection": {rpc.NodeCallerHeader},
			rpc.NodeCallerHeader: {`{"node":"mgmt"}`}, rpc.CallerHeader: {`{"user":"eve","role":"admin"}`},
			rpc.ForwardedHeader: {"ctl-2"}, rpc.UserHeader: {"eve"},
		}
		response, err := socketClient(t, spool).Do(request)
		must(t, err)
		body, err := io.ReadAll(response.Body)
		must(t, errors.Join(err, response.Body.Close()))
		if !strings.Contains(string(body), `@n1"`) || !strings.Contains(string(body), `"viewer"`) {
			t.Errorf("through %s: %s", address, body)
		}
	}
}

// fakeController runs a handler in HTTP/2 without TLS.
func fakeController(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	server := httptest.NewUnstartedServer(handler)
	server.Config.Protocols = &http.Protocols{}
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server
}

func TestAgentSocketDoesNotUseAnOldController(t *testing.T) {
	old := fakeController(t, func(w http.ResponseWriter, r *http.Request) {
		if _, known := callRules[r.URL.Path]; known {
			t.Errorf("an old controller would run %s with the agent's permissions", r.URL.Path)
		}
		http.NotFound(w, r)
	})
	_, c := startSocket(t, "n1", nil, old.Listener.Addr().String())
	if _, err := c.Status(t.Context()); core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "too old") {
		t.Errorf("got %v", err)
	}
}

func TestAgentSocketPassesStreamsOnUntilTheyBreak(t *testing.T) {
	controller := fakeController(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(rpc.NodeSupportHeader, "true")
		w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
		_, _ = w.Write(make([]byte, 5)) // an empty message
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	spool, _ := startSocket(t, "n1", nil, controller.Listener.Addr().String())
	conn, err := rpc.NewConn("unix:"+localsock.InSpool(spool), rpc.Options{})
	must(t, err)
	defer conn.Close()
	stream, err := conn.JobService().FollowSteps(t.Context(), connect.NewRequest(&wire.FollowStepsRequest{}))
	must(t, err)
	defer stream.Close()
	if !stream.Receive() {
		t.Fatalf("no message: %v", stream.Err())
	}
	controller.CloseClientConnections()
	if stream.Receive() || core.KindOf(rpc.FromStatus(stream.Err())) != core.Unknown {
		t.Errorf("got %v, want a lost connection, after which clients retry", stream.Err())
	}
}

func TestAgentSocketPresentsARenewedCertificate(t *testing.T) {
	s := newSite(t)
	serials := make(chan string, 2)
	controller := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		serials <- r.TLS.PeerCertificates[0].SerialNumber.String()
		w.Header().Set(rpc.NodeSupportHeader, "true")
		w.Header().Set("Content-Type", "application/proto")
	}))
	controller.Listener = tls.NewListener(controller.Listener, s.credentials("ctl-1").Server("h2"))
	controller.Start()
	defer controller.Close()
	credentials := s.agentCredentials("n1")
	_, c := startSocket(t, "n1", credentials, controller.Listener.Addr().String())
	_, err := c.Status(t.Context())
	must(t, err)
	renewed := s.issue(pki.Agent, "n1", time.Now())
	must(t, os.Chtimes(renewed.Cert, time.Time{}, time.Now().Add(time.Minute)))
	_, err = credentials.Reload()
	must(t, err)
	_, err = c.Status(t.Context())
	must(t, err)
	if before, after := <-serials, <-serials; before == after {
		t.Errorf("the certificate is still %s", before)
	}
}

func TestAgentSocketReplacesOnlyADeadSocket(t *testing.T) {
	socket := AgentSocket{
		Node: "login1", Controllers: []string{"unix:" + filepath.Join(t.TempDir(), "none")},
		Path: filepath.Join(t.TempDir(), "run", "s"), Supervised: true, Logger: hclog.NewNullLogger(),
	}
	stop, err := socket.Start()
	must(t, err)
	if _, err := socket.Start(); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Errorf("a second agent: %v", err)
	}
	stop()
	if info, err := os.Stat(socket.Path); err != nil || info.Mode().Perm() != 0o666 {
		t.Errorf("between two runs the socket is %v, %v", info, err)
	}
	socket.Supervised = false
	stop, err = socket.Start()
	must(t, err)
	stop()
	must(t, os.WriteFile(socket.Path, nil, 0o600)) // fails if the socket is still there
	if _, err := socket.Start(); err == nil || !strings.Contains(err.Error(), "not a socket") {
		t.Errorf("over a file: %v", err)
	}
}

func TestClientWithoutCredential(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	spool, _ := startSocket(t, "n1", s.agentCredentials("n1"), r.address)
	status := func(addresses ...string) (string, error) {
		c, err := apiclient.New(addresses, apiclient.WithRetryTimeout(time.Hour), apiclient.WithAgentFallback()) // a retry would time the test out
		must(t, err)
		defer c.Close()
		status, err := c.Status(t.Context())
		return status.GetUserRole(), err
	}
	t.Setenv(localsock.RecordVariable, "")
	_, err := status(r.address)
	if core.KindOf(err) != core.Denied || !strings.HasPrefix(err.Error(), "not authenticated") {
		t.Errorf("outside a job: %v", err)
	}
	t.Setenv(localsock.RecordVariable, filepath.Join(spool, "jobs", "1.1"))
	for want, lists := range map[string][][]string{
		"viewer": {{r.address}, {"unix:" + filepath.Join(spool, "of-another-machine")}},
		"admin":  {{"unix:" + r.socket}, {r.address, "unix:" + r.socket}},
	} {
		for _, addresses := range lists {
			if role, err := status(addresses...); role != want {
				t.Errorf("in a job that inherited %v: got %q, %v; want %s", addresses, role, err, want)
			}
		}
	}
}

func TestAgentSocketNeedsTheSocketsThatItWasAskedFor(t *testing.T) {
	dir := t.TempDir()
	file, public := filepath.Join(dir, "file"), filepath.Join(dir, "public")
	must(t, os.WriteFile(file, nil, 0o600))
	for name, c := range map[string]struct {
		socket          AgentSocket
		starts, listens bool
	}{
		"both sockets":              {AgentSocket{Spool: t.TempDir(), Path: public}, true, true},
		"only that for jobs":        {AgentSocket{Spool: t.TempDir(), Path: public, JobsOnly: true}, true, false},
		"a spool that is missing":   {AgentSocket{Spool: filepath.Join(dir, "none"), Path: public}, false, false},
		"a path that is a file":     {AgentSocket{Spool: t.TempDir(), Path: file}, false, false},
		"a path in a missing place": {AgentSocket{Path: filepath.Join(dir, "a", "b", "s")}, false, false},
	} {
		c.socket.Node, c.socket.Controllers, c.socket.Logger = "n1", []string{deadAddress(t)}, hclog.NewNullLogger()
		stop, err := c.socket.Start()
		same(t, name+" starts", err == nil, c.starts)
		same(t, name+" listens", errOf(os.Stat(public)) == nil, c.listens)
		if err == nil {
			stop()
		}
	}
}

func TestSocketOfAnotherKindIsNotReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	other := valueOf(net.ListenPacket("unixgram", path))
	defer other.Close()
	if listener, err := listenUnlessTaken(path); err == nil {
		listener.Close()
		t.Error("a datagram socket that is in use was replaced")
	}
}
