package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
)

// delegated returns the caller whose token a server, such as "rowel web", passes on from the address from.
func (s *Server) delegated(ctx context.Context, header http.Header, from string) (identity, error) {
	token, user := rpc.ParseDelegated(header.Get(rpc.DelegatedHeader))
	id, err := s.tokenIdentity(ctx, token)
	id.From = webOrigin + from
	if err != nil { // the rate limit of an unauthenticated client goes by From
		return id, err
	}
	id.From += clientAddress(header)
	if user == "" || user == id.User || s.userNames().OfCaller(user) == id.User {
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
// user may, and only if they have that right or predate it. The user has their own role, as far as the token allows.
func (s *Server) impersonate(service identity, name string) (identity, error) {
	token := s.config.View().Token(service.TokenID)
	owner := s.accountNamed(service.User).uid
	if token == nil || token.ActsFor == core.ActsForSelf || !s.privileged(owner) || token.Most == core.RoleViewer.String() {
		return service, core.Refuse(core.Denied, "impersonation_denied", service.User, name)
	}
	if (pki.Holder{Cluster: "any", Role: pki.User, Name: name}).Validate() != nil {
		return service, core.Refuse(core.Denied, "user_unknown_on_controller", name, s.config.Name)
	}
	id := s.userIdentity(name)
	if id.UID == 0 && owner != 0 || token.ActsFor == core.ActsForUsers && s.privileged(id.UID) {
		return service, core.Refuse(core.Denied, "impersonation_denied", service.User, name)
	}
	if err := s.requireAccountOrRole(id); err != nil {
		return service, err
	}
	if most, err := core.ParseRole(token.Most); err == nil {
		id.Role = min(id.Role, most)
	}
	id.ByToken, id.TokenID = true, token.ID
	id.From = fmt.Sprintf("%s, token %s of %s", service.From, token.ID, service.User)
	return id, nil
}

// grantActsFor gives a new token the right that its creator asks for, if the token's user can have it.
func (s *Server) grantActsFor(creator identity, token *core.Token, asked string) error {
	implied := asked == "" && creator.Role >= core.RoleAdmin && s.config.View().SlurmSettings().ImpliesActsFor()
	if implied && s.formerRight(token) != core.ActsForSelf {
		return nil // it is stored without a right, and so has the former one
	}
	switch asked = cmp.Or(asked, core.ActsForSelf); {
	case asked == core.ActsForSelf:
	case asked != core.ActsForUsers && asked != core.ActsForRoot:
		return core.Refuse(core.Invalid, "acts_for_invalid", asked)
	case creator.Role < core.RoleAdmin:
		return core.Refuse(core.Denied, "acts_for_needs_admin", creator.User, creator.Role)
	case s.formerRight(token) != asked && s.formerRight(token) != core.ActsForRoot:
		return core.Refuse(core.Invalid, "acts_for_denied", token.Name, asked)
	case asked == core.ActsForUsers:
		token.Most = cmp.Or(token.Most, core.RoleUser.String()) // an admin can become root
	}
	if token.Role == core.TokenUser {
		token.ActsFor = asked
	}
	return nil
}

// formerRight returns for whom a token acts if it was stored without that right. No token of its user can have more.
func (s *Server) formerRight(token *core.Token) string {
	switch {
	case token.Role != core.TokenUser:
		return ""
	case token.Most != core.RoleViewer.String() && token.Name == s.accountOf(0).name:
		return core.ActsForRoot
	case token.Most != core.RoleViewer.String() && token.Name == s.accountOf(s.self).name:
		return core.ActsForUsers
	}
	return core.ActsForSelf
}

// rootTokenWarnings tells an admin of the tokens that act as root without having asked for it.
func (s *Server) rootTokenWarnings(id identity) (warnings []string) {
	if id.Role >= core.RoleAdmin && s.config.View().Rules().Spec().Slurm.ImpliesActsFor() {
		return []string{`new tokens of root can act as root and for any user: let portals ask for "actsfor=users", ` +
			`then set slurm.root_tokens_act_for_others = false`}
	}
	for _, token := range s.config.View().Tokens(s.accountOf(0).name) {
		if id.Role >= core.RoleAdmin && token.ActsFor == "" && s.formerRight(token) == core.ActsForRoot && token.ExpiresAt.After(time.Now()) {
			warnings = append(warnings, fmt.Sprintf(`token %s can act as root and for any user: at feature level 7, replace it `+
				`(for a portal, with "rowel token create root --acts-for users") and revoke it`, token.ID))
		}
	}
	return warnings
}
