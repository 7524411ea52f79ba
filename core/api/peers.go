package api

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/pki"
)

// peerClients keeps one connection to each other controller. Probes and forwarded requests share it, so a probe
// measures whether forwarding works.
type peerClients struct {
	timeout time.Duration // see Config.PeerTimeout

	mu    sync.Mutex
	conns map[string]rpc.Link // guarded by mu; by address
	own   *x509.Certificate   // guarded by mu; the one that conns present
}

func (p *peerClients) conn(address string, credentials *pki.Credentials) (rpc.Link, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if credentials != nil && credentials.Leaf() != p.own {
		p.closeIdle()
		p.own = credentials.Leaf()
	}
	if conn := p.conns[address]; conn != nil {
		return conn, nil
	}
	options := rpc.Options{ReceiveWindow: forwardWindow, LeastTimeout: p.timeout}
	if credentials != nil {
		options.TLS = credentials.Client()
	}
	conn, err := rpc.NewLink(address, options)
	if err != nil {
		return nil, err
	}
	lazymap.Set(&p.conns, address, conn)
	return conn, nil
}

func (p *peerClients) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeIdle()
}

// closeIdle requires mu. A busy connection closes by its idle timeout.
func (p *peerClients) closeIdle() {
	for _, conn := range p.conns {
		conn.Close()
	}
	p.conns = nil
}

// A controller answers a POST to echoPath with the same body, and its name in echoHeader.
const (
	echoPath     = "/echo"
	echoHeader   = "Rowel-Controller"
	maxEchoBytes = 16 << 10
)

// ProbePeer checks that the named controller's API accepts new connections, and that a number of bytes passes in both
// directions on the connection that forwards requests to it.
func (s *Server) ProbePeer(ctx context.Context, name, address string, bytes int) error {
	conn, err := s.peers.conn(address, s.config.Credentials)
	if err != nil {
		return err
	}
	response, err := conn.Post(ctx, echoPath, http.Header{}, make([]byte, bytes))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxEchoBytes))
	switch answered := response.Header.Get(echoHeader); {
	case err != nil:
		return err
	case response.StatusCode == http.StatusNotFound: // an older version
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %.200s", response.Status, strings.TrimSpace(string(body)))
	case answered != name:
		return fmt.Errorf("the controller at this address is %.80q", answered)
	}
	// A firewall may refuse new connections and keep established ones. A TLS handshake would also fail under overload.
	fresh, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return fresh.Close()
}

// serveEcho answers ProbePeer.
func (s *Server) serveEcho(w http.ResponseWriter, r *http.Request) {
	conn, _ := r.Context().Value(connectionKey{}).(*connection)
	id, err := s.identify(r.Context(), r.Header)
	request, exceeded := s.limitCall(echoPath, id, conn)
	defer request.End()
	if err == nil && id.Role < core.RoleViewer {
		err = core.Refuse(core.Denied, "not_authenticated")
	}
	if err = cmp.Or(s.config.Refuse(echoPath), exceeded, err); err != nil {
		if conn.expired() || conn.wasRefused() {
			w.Header().Set("Connection", "close")
		}
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	request.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(io.LimitReader(r.Body, maxEchoBytes))
		if err != nil {
			return
		}
		w.Header().Set(echoHeader, s.config.Name)
		w.Header().Set("Content-Type", "application/octet-stream")
		_, _ = w.Write(body) // the caller notices
	}), w, r)
}
