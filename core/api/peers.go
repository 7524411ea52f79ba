package api

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// A controller answers a POST to echoPath with the same body, and its name in echoHeader.
const (
	echoPath     = "/echo"
	echoHeader   = "Rowel-Controller"
	maxEchoBytes = 16 << 10
)

// ProbePeer checks that the named controller's API accepts new connections, and that a number of bytes passes in both
// directions on the connection that forwards requests to it.
func (s *Server) ProbePeer(ctx context.Context, name, address string, bytes int) error {
	peer := rpc.Peer{Name: name, Address: address}
	conn, err := s.peers.To(peer, s.config.Credentials)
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
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %.200s", response.Status, strings.TrimSpace(string(body)))
	case answered != name:
		s.peers.Forget(peer) // without TLS, only this shows that the address has moved
		return rpc.WrongController(answered)
	}
	// A firewall may refuse new connections and keep established ones. A TLS handshake would also fail under overload.
	fresh, err := nameservice.Dial(ctx, address)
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
