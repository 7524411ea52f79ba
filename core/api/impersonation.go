package api

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
)

// delegated returns the caller whose token a server, such as "rowel web", passes on from the address from.
func (s *Server) delegated(ctx context.Context, header http.Header, from string) (identity, error) {
	token, user := rpc.ParseDelegated(header.Get(rpc.DelegatedHeader))
	id, err := s.tokenHolder(ctx, token)
	id.From = webOrigin + from
	if err != nil { // the rate limit of an unauthenticated client goes by From
		return id, err
	}
	id.From += clientAddress(header)
	if user == "" || user == id.User {
		return id, nil
	}
	return s.impersonate(id, user)
}

// clientAddress describes the address that a server claims for its client. Nothing is decided by it.
func clientAddress(header http.Header) string {
	address, err := netip.ParseAddr(header.Get(rpc.ClientAddressHeader))
	if err != nil {
		return ""
	}
	return ", client " + address.WithZone("").String()
}

// impersonate returns the user for whom a service acts. As in Slurm, only the API tokens of root and of the controller's
// user may. The user has their own role, as far as the token allows.
func (s *Server) impersonate(service identity, name string) (identity, error) {
	token := s.config.View().Token(service.TokenID)
	if token == nil || service.UID != 0 && service.UID != s.self || token.Most == core.RoleViewer.String() {
		return service, core.Refuse(core.Denied, "impersonation_denied", service.User, name)
	}
	if (pki.Holder{Cluster: "any", Role: pki.User, Name: name}).Validate() != nil {
		return service, core.Refuse(core.Denied, "user_unknown_on_controller", name, s.config.Name)
	}
	id := s.person(name)
	switch {
	case id.UID == 0 && service.UID != 0:
		return service, core.Refuse(core.Denied, "impersonation_denied", service.User, name)
	case id.UID == noID && id.Role <= core.RoleUser: // an operator needs no account
		return service, core.Refuse(core.Denied, "user_unknown_on_controller", name, s.config.Name)
	}
	if most, err := core.ParseRole(token.Most); err == nil {
		id.Role = min(id.Role, most)
	}
	id.ByToken, id.TokenID = true, token.ID
	id.From = fmt.Sprintf("%s, token %s of %s", service.From, token.ID, service.User)
	return id, nil
}
