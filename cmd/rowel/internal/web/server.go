// Package web is the process "rowel web": an HTTP server for the console and for Slurm's REST API. It is a client of the
// controllers, stores nothing, and has no permissions of its own.
package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmrest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/console"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/pki"
)

const (
	maxBodyBytes   = 8 << 20
	maxHeaderBytes = 64 << 10
	maxAnonymous   = 1024 // connections
	requestTimeout = 30 * time.Second
	securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
)

// Server serves one listener.
type Server struct {
	public      *url.URL     // empty: not configured
	certificate *certificate // nil: plain HTTP
	proxies     proxies
	routes      http.Handler
	logger      hclog.Logger
	accessLevel hclog.Level // of the access log
}

// New reads the files that the configuration names, and follows the certificates until ctx is done. The controllers are
// those of c.Web. Unless c names a CA, trust verifies them; nil means plaintext.
func New(ctx context.Context, c *config.Config, trust *pki.Trust, logger hclog.Logger) (s *Server, err error) {
	s = &Server{logger: logger, accessLevel: hclog.Info}
	if s.public, err = url.Parse(strings.TrimSuffix(c.Web.URL, "/")); err != nil {
		return nil, err
	}
	if s.proxies, err = c.Web.Proxies(); err != nil {
		return nil, err
	}
	if c.Web.Cert != "" {
		if s.certificate, err = openCertificate(ctx, c.Web.Cert, c.Web.Key, logger); err != nil {
			return nil, err
		}
	}
	users, err := newAuthenticator(ctx, c, trust, logger)
	if err != nil {
		return nil, err
	}
	provider, err := newProvider(c)
	if err != nil {
		return nil, err
	}
	routes := http.NewServeMux()
	routes.Handle("/", console.New(console.Config{
		Users: users, Provider: provider, URL: s.public.String(), Root: s.public.Path, Secure: s.secure(), Logger: logger,
	}))
	rest := slurmrest.Handler(users.Headers)
	for _, path := range []string{"/slurm/", "/slurmdb/", "/openapi", "/openapi/", "/openapi.json"} {
		routes.Handle(path, rest)
	}
	protection := http.NewCrossOriginProtection()
	s.routes = protection.Handler(routes)
	if s.public.Host != "" { // a proxy may replace the header Host
		err = protection.AddTrustedOrigin(s.public.Scheme + "://" + s.public.Host)
	}
	return s, err
}

func (s *Server) secure() bool { return s.certificate != nil || s.public.Scheme == "https" }

// Serve returns nil once ctx is done and the requests in progress have ended.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler: s, MaxHeaderBytes: maxHeaderBytes, ConnContext: withGuest,
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: requestTimeout, WriteTimeout: 4 * requestTimeout, IdleTimeout: time.Minute,
		ErrorLog: s.logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Warn}),
	}
	listener = lobby.New(listener, maxAnonymous)
	if s.certificate != nil {
		listener = tls.NewListener(listener, &tls.Config{
			NextProtos:     []string{"h2", "http/1.1"},
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.certificate.Load(), nil },
		})
	}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	_ = server.Shutdown(grace) // streams of output outlast it
	_ = server.Close()
	<-failed
	return nil
}

// ServeHTTP applies the rules that hold for every request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", securityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	inner := s.withoutPrefix(r.URL)
	if inner.Path == "/livez" { // probes name a pod by its address
		_, _ = io.WriteString(w, "ok\n")
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	record, r := recordAccess(w, r, s.proxies)
	defer record.log(s.logger, s.accessLevel, r)
	if !s.answersTo(r.Host) {
		http.Error(record, "unknown host name: use a name in the server's certificate, or set web.url", http.StatusMisdirectedRequest)
		return
	}
	routed := *r
	routed.URL, routed.RemoteAddr = inner, cmp.Or(record.client, r.RemoteAddr)
	s.routes.ServeHTTP(record, &routed)
}

// withoutPrefix removes the path of web.url, unless the proxy has done so. With the prefix /slurm, /slurm/v0.0.42/jobs
// is a path of the REST API that has none.
func (s *Server) withoutPrefix(address *url.URL) *url.URL {
	rest, found := strings.CutPrefix(address.Path, s.public.Path)
	if s.public.Path == "" || !found || rest != "" && rest[0] != '/' || strings.HasPrefix(rest, "/v0.") {
		return address
	}
	inner := *address
	inner.Path, inner.RawPath = cmp.Or(rest, "/"), strings.TrimPrefix(address.RawPath, s.public.Path)
	return &inner
}

// answersTo prevents DNS rebinding. Any port is accepted, for tunnels.
func (s *Server) answersTo(hostAndPort string) bool {
	host := strings.ToLower((&url.URL{Host: hostAndPort}).Hostname())
	return host == "localhost" || net.ParseIP(host).IsLoopback() || host != "" && strings.EqualFold(host, s.public.Hostname()) ||
		s.certificate != nil && s.certificate.Load().Leaf.VerifyHostname(host) == nil
}

type guestKey struct{}

func withGuest(ctx context.Context, conn net.Conn) context.Context {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	return context.WithValue(ctx, guestKey{}, sync.OnceFunc(func() { conn.(*lobby.Guest).LetIn(nil) }))
}

// keepConnection exempts a request's connection from the limit on anonymous ones.
func keepConnection(ctx context.Context) { ctx.Value(guestKey{}).(func())() }
