// Package proxy serves the API on an agent's Unix sockets. It identifies each caller by peer credentials and forwards
// the request to the leader over the agent's own connection. It decodes no message and makes no authorization
// decision: the controller decides which of the agent's claims to accept.
package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Config describes the agent.
type Config struct {
	Node        string
	Controllers []string         // at least one
	Discovered  func() []string  // replaces Controllers, if not nil
	Credentials *pki.Credentials // nil: plaintext
	Logger      hclog.Logger
}

// Proxy forwards the requests of local users.
type Proxy struct {
	config      Config
	upstream    *upstream
	limits      ratelimit.Limits // of each user except root
	limiter     ratelimit.Limiter
	connections ratelimit.Quota
}

// New returns a proxy that connects on first use.
func New(config Config) *Proxy {
	return &Proxy{
		config:   config,
		upstream: &upstream{config: config, links: rpc.Links{Options: rpc.Options{ReceiveWindow: receiveWindow}}, current: config.Controllers[0]},
		limits:   ratelimit.Limits{Rate: 1000, Requests: 4096, Connections: 2048, Bytes: 64 << 20},
	}
}

// Start serves the listeners until stop is called, which closes them and ends all requests.
func (p *Proxy) Start(listeners ...*net.UnixListener) (stop func()) {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	log := p.config.Logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})
	forward := &httputil.ReverseProxy{
		Rewrite:       func(*httputil.ProxyRequest) {}, // RoundTrip builds a new request
		Transport:     p,
		FlushInterval: -1,
		ErrorHandler:  refuse,
		ErrorLog:      log,
	}
	server := &http.Server{
		Handler:           p.limited(forward),
		Protocols:         &protocols,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       5 * time.Minute,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          log,
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, conn)
		},
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams:          p.limits.Requests,
			MaxReadFrameSize:              16 << 10,
			MaxReceiveBufferPerConnection: receiveWindow,
			WriteByteTimeout:              ratelimit.IOTimeout,
		},
	}
	var serving sync.WaitGroup
	for _, listener := range listeners {
		serving.Go(func() {
			err := server.Serve(peerListener{listener, &p.connections, p.limits.Connections})
			if !errors.Is(err, http.ErrServerClosed) {
				p.config.Logger.Error("socket for local users failed", "error", err)
			}
		})
	}
	return func() {
		_ = server.Close() // its error is from closing a listener
		serving.Wait()
		p.upstream.links.Close()
	}
}

type peerKey struct{}

func peerOf(r *http.Request) *peer { return r.Context().Value(peerKey{}).(*peer) }

// limited enforces the limits of the calling user.
func (p *Proxy) limited(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 1 { // the previous response on the connection may have left a deadline
			_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
		}
		request, err := p.admit(r)
		defer request.End()
		if err != nil {
			if peerOf(r).excess {
				w.Header().Set("Connection", "close")
			}
			refuse(w, r, rpc.Unread(err))
			return
		}
		request.Serve(next, w, r)
	})
}

// admit counts a request, which must be ended even after an error.
func (p *Proxy) admit(r *http.Request) (*ratelimit.Request, error) {
	caller := peerOf(r)
	name := fmt.Sprintf("uid %d on node %s", caller.uid, p.config.Node)
	switch {
	case r.Method != http.MethodPost:
		return nil, core.Errorf(core.Invalid, "invalid method %.20q: use POST", r.Method)
	case r.URL.Path == wireconnect.AgentServiceConnectProcedure:
		return nil, core.Errorf(core.Denied,
			"permission denied: this is the socket of the agent of node %s; an agent must connect to a controller",
			p.config.Node)
	case caller.excess:
		return nil, core.Errorf(core.Exhausted,
			"connection limit exceeded for %s (%d): close some connections", name, p.limits.Connections)
	case caller.uid == 0:
		return nil, nil
	}
	return p.limiter.Begin(name, p.limits, nil)
}

func refuse(w http.ResponseWriter, r *http.Request, err error) {
	_ = connect.NewErrorWriter().Write(w, r, rpc.ToStatus(err)) // fails only if the caller is gone
}

// RoundTrip forwards a caller's request. It reads the whole body first, so that it can try several controllers.
func (p *Proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	caller := peerOf(r)
	claim, err := json.Marshal(rpc.NodeCaller{Node: p.config.Node, UID: caller.uid, User: caller.name()})
	if err != nil {
		return nil, err
	}
	header := protocolHeaders(r.Header)
	header.Set(rpc.NodeCallerHeader, string(claim))
	var body []byte
	if r.Body != nil {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	response, err := p.upstream.send(r.Context(), rpc.NodePrefix+r.URL.Path, header, body)
	if err != nil {
		return nil, err
	}
	response.Body = &fragileBody{response.Body, r}
	return response, nil
}

// protocolHeaders returns only the headers of Connect and gRPC, so that a caller cannot claim an identity.
func protocolHeaders(from http.Header) http.Header {
	header := http.Header{}
	for name, values := range from {
		switch {
		case name == "Content-Type", name == "Content-Encoding", name == "Accept-Encoding", name == "Te", name == rpc.IdempotencyHeader,
			name == rpc.DelegatedHeader, // a credential, which the controller verifies
			name == rpc.ClientAddressHeader,
			strings.HasPrefix(name, "Connect-"), strings.HasPrefix(name, "Grpc-"):
			header[name] = values
		}
	}
	return header
}

// fragileBody closes the caller's connection when the controller's breaks during a response. Clients retry after a lost
// connection, but treat a reset stream as an internal error.
type fragileBody struct {
	io.ReadCloser
	request *http.Request
}

// Read implements io.Reader.
func (b *fragileBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF && b.request.Context().Err() == nil {
		_ = peerOf(b.request).Close()
	}
	return n, err
}
