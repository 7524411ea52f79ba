package api

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/pki"
)

// noID is the UID or GID of a user without an account on this machine. No process can run with it.
const noID = math.MaxUint32

// identity is the authenticated caller of a request. A follower forwards its JSON fields to the leader.
type identity struct {
	User             string    `json:"user"` // "unknown" if the caller is not authenticated
	UID              uint32    `json:"uid"`  // noID: not known here, like the group
	GID              uint32    `json:"gid"`
	Role             core.Role `json:"role"`
	From             string    `json:"from"`    // address of the machine, "socket", or "node NAME"
	SubmitsForAnyone bool      `json:"anybody"` // may submit jobs as any user
	ByToken          bool      `json:"by_token"`

	// OwnsController is set for a controller, and for root and the controller's user on its socket, who can edit its files anyway.
	OwnsController bool `json:"owns_controller,omitempty"`

	Node      string            `json:"node,omitempty"`      // whose agent authenticated the user; empty: none did
	NodeRoot  bool              `json:"node_root,omitempty"` // root on that node, unless it is an admin node
	NodeTrust cluster.NodeTrust `json:"node_trust,omitempty"`

	// Credentials that the state can revoke. The leader checks them again.
	TokenID      string           `json:"token_id,omitempty"`
	Certificate  core.Certificate `json:"certificate,omitzero"`     // of the user, or of the node's agent
	RoleFromSpec bool             `json:"role_from_spec,omitempty"` // the specification gave the role, or a higher one

	agent      string // the node's name if the caller is an agent
	controller bool   // the caller is a controller, and forwards for no user
	local      bool   // authenticated by the peer credentials of the Unix socket
	unverified bool   // see account
	request    *requestState
}

var anonymous = identity{User: "unknown", UID: noID, GID: noID}

// webOrigin precedes identity.From if "rowel web" passed the request on.
const webOrigin = "web via "

type callerKey struct{}

// callerOf returns the caller of a handler's context.
func callerOf(ctx context.Context) identity {
	if id, ok := ctx.Value(callerKey{}).(identity); ok {
		return id
	}
	return anonymous
}

// identify authenticates a request, or returns why its credentials are invalid.
func (s *Server) identify(ctx context.Context, header http.Header) (identity, error) {
	id, err := s.connectionIdentity(ctx, header)
	if header.Get(rpc.DelegatedHeader) != "" && err == nil {
		return s.delegated(ctx, header, id.From)
	}
	if claim := header.Get(rpc.NodeCallerHeader); claim != "" && err == nil {
		if id, err = s.nodeUser(id, claim); err == nil && id.ByToken {
			id.From += clientAddress(header)
		}
	}
	return id, err
}

// connectionIdentity is identify without regard to the user for whom an agent forwards the request.
func (s *Server) connectionIdentity(ctx context.Context, header http.Header) (identity, error) {
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	switch {
	case conn != nil && conn.credentials != nil:
		return s.localIdentity(conn), nil
	case conn != nil && conn.secure != nil:
		return s.remoteIdentity(ctx, conn, header)
	case s.config.Insecure:
		id := claimedIdentity(header)
		if conn != nil && id.From == "" {
			id.From = conn.from()
		}
		return s.recheckForwarded(id)
	}
	// Without TLS a controller listens only on loopback, whose users may read.
	id := anonymous
	id.Role = core.RoleViewer
	if conn != nil {
		id.From = conn.from()
	}
	return id, nil
}

// remoteIdentity authenticates a request on a TLS connection.
func (s *Server) remoteIdentity(ctx context.Context, conn *connection, header http.Header) (identity, error) {
	holder, err := s.certificateHolder(conn)
	if err != nil {
		id := anonymous
		id.From = conn.from()
		return id, err
	}
	if holder.Role == pki.Controller && header.Get(rpc.ForwardedHeader) != "" {
		return s.recheckForwarded(forwardedIdentity(header))
	}
	id, err := s.credentialIdentity(ctx, holder, header)
	id.From = conn.from()
	if holder.Role != "" {
		id.Certificate = conn.checked.Load().cert
	}
	return id, err
}

// credentialIdentity returns the caller that a certificate or a token names.
func (s *Server) credentialIdentity(ctx context.Context, holder pki.Holder, header http.Header) (identity, error) {
	id := anonymous
	switch holder.Role {
	case pki.Controller:
		id.User, id.Role, id.controller = string(pki.Controller)+" "+holder.Name, core.RoleAdmin, true
		id.OwnsController = true
	case pki.Agent:
		id.agent = holder.Name
	case pki.User:
		id = s.userIdentity(holder.Name)
	default:
		if token, ok := strings.CutPrefix(header.Get(rpc.TokenHeader), rpc.TokenScheme); ok {
			return s.tokenIdentity(ctx, token)
		}
	}
	return id, nil
}

// tokenIdentity returns the user of an API token or an ID token.
func (s *Server) tokenIdentity(ctx context.Context, token string) (identity, error) {
	if s.config.IDToken != nil && !strings.HasPrefix(token, rpc.TokenPrefix+"_") {
		return s.idTokenIdentity(ctx, token)
	}
	return s.apiTokenIdentity(token)
}

// userIdentity returns the identity of a user name, with the IDs of its account on this machine, if it has one.
func (s *Server) userIdentity(name string) identity {
	name = s.userNames().OfCaller(name)
	found, role := s.accountNamed(name), s.config.View().Rules().RoleOf(name)
	return identity{User: name, UID: found.uid, GID: found.gid, Role: role, RoleFromSpec: true, unverified: found.unverified}
}

// requireAccountOrRole refuses a name from a provider or a portal that neither this machine nor the specification knows.
func (s *Server) requireAccountOrRole(id identity) error {
	if id.UID != noID || id.Role != core.RoleUser || s.config.View().Rules().Coordinator(id.User) {
		return nil
	}
	return s.noAccount(id)
}

// noAccount returns the refusal of a person whose UID is noID.
func (s *Server) noAccount(id identity) error {
	if id.unverified {
		return s.accountUnavailable(id.User)
	}
	return core.Refuse(core.Denied, "user_unknown_on_controller", id.User, s.config.Name)
}

// localIdentity authenticates the peer of a Unix socket.
func (s *Server) localIdentity(conn *connection) identity {
	found := s.accountOf(conn.credentials.Uid)
	id := identity{User: found.name, UID: found.uid, GID: conn.credentials.Gid, From: "socket", local: true, unverified: found.unverified}
	id.Role, id.RoleFromSpec = s.config.View().Rules().RoleOf(id.User), true
	if s.privileged(id.UID) {
		id.Role, id.RoleFromSpec, id.OwnsController = core.RoleAdmin, false, true
	}
	id.SubmitsForAnyone = id.UID == 0
	return id
}

// apiTokenIdentity verifies an API token and returns its user.
func (s *Server) apiTokenIdentity(text string) (identity, error) {
	token, shown, err := s.tokenOf(text)
	if err != nil {
		return anonymous, err
	}
	if token.Role != core.TokenUser {
		return anonymous, core.Refuse(core.Denied, "join_token_for_api", token.Role, token.Name)
	}
	id := s.storedTokenIdentity(token, shown.Pin == rpc.NoPin)
	if uid, hasUID := shown.UID(); hasUID && id.UID != noID && id.UID != uid {
		return anonymous, core.Refuse(core.Denied, "token_of_former_account", token.Name, uid, id.UID)
	}
	return id, nil
}

// storedTokenIdentity returns the user of a verified API token. One without a pin was issued by a controller without
// TLS.
func (s *Server) storedTokenIdentity(token *core.Token, withoutPin bool) identity {
	id := s.userIdentity(token.Name)
	id.ByToken, id.TokenID = true, token.ID
	if withoutPin && s.privileged(id.UID) { // as on the socket, so that "rowel dev" needs no rights
		id.Role, id.RoleFromSpec = core.RoleAdmin, false
	}
	if most, err := core.ParseRole(token.Most); err == nil {
		id.Role = min(id.Role, most)
	}
	if token.ActsFor == core.ActsForUsers { // its own user is privileged, so it needs another's name to do more than read
		id.UID, id.GID, id.Role = noID, noID, core.RoleViewer
	}
	return id
}

// idTokenIdentity returns the user that the site's OpenID provider has authenticated. It refuses root and the
// controller's user.
func (s *Server) idTokenIdentity(ctx context.Context, token string) (identity, error) {
	name, err := s.config.IDToken(ctx, token)
	if err != nil {
		return anonymous, err
	}
	holder := pki.Holder{Cluster: s.config.Credentials.Holder().Cluster, Role: pki.User, Name: name}
	if err := holder.Validate(); err != nil {
		return anonymous, core.Refuse(core.Denied, "id_token_name_invalid", err)
	}
	id := s.userIdentity(name)
	if s.privileged(id.UID) || name == "root" {
		return anonymous, core.Refuse(core.Denied, "id_token_root", name)
	}
	if err := s.requireAccountOrRole(id); err != nil {
		return anonymous, err
	}
	id.ByToken = true
	return id, nil
}

// forwardedIdentity returns the caller that another controller has put in a request's header.
func forwardedIdentity(header http.Header) identity {
	id := identity{}
	if json.Unmarshal([]byte(header.Get(rpc.CallerHeader)), &id) != nil {
		return anonymous
	}
	return id
}

// claimedIdentity returns the identity that a client claims, for Config.Insecure.
func claimedIdentity(header http.Header) identity {
	if header.Get(rpc.CallerHeader) != "" {
		return forwardedIdentity(header)
	}
	id := anonymous
	if name := header.Get(rpc.UserHeader); name != "" {
		id.User = name
	}
	id.UID = toID(header.Get(rpc.UIDHeader))
	id.Role = core.RoleAdmin
	id.SubmitsForAnyone = true
	id.controller, id.OwnsController = true, true
	return id
}

// forwardIdentity puts the caller in the header of a forwarded request. The leader then writes the request's audit
// event.
func (s *Server) forwardIdentity(id identity, header http.Header) {
	if id.request != nil {
		id.request.audited.Store(true)
	}
	text, err := json.Marshal(id)
	if err != nil {
		panic(fmt.Sprintf("cannot encode an identity: %v", err))
	}
	header.Set(rpc.ForwardedHeader, s.config.Name)
	header.Set(rpc.CallerHeader, string(text))
}

func toID(text string) uint32 {
	if id, err := strconv.ParseUint(text, 10, 32); err == nil {
		return uint32(id)
	}
	return noID
}

// setJobOwner sets a job's user to the authenticated caller, whatever the request says. Agents run a job as its owner,
// so this is the security boundary.
func (s *Server) setJobOwner(id identity, job *core.JobSpec) error {
	inCluster := id.local || id.Node != "" // the job's IDs are from a machine with the cluster's accounts
	switch {
	case job.UID == core.DelegatedUID:
		return s.setDelegatedOwner(id, job)
	case id.SubmitsForAnyone && !(inCluster && job.UID == id.UID):
		if own := s.userNames().OfCaller(job.User); own != job.User && s.accountNamed(own).uid == job.UID {
			job.User = own
		}
		return nil
	case id.UID == noID:
		return core.Refuse(core.Denied, "user_unknown", id.User, s.config.Name)
	case inCluster && job.UID != id.UID:
		return core.Refuse(core.Denied, "submit_uid_denied", id.User, job.UID)
	}
	job.User, job.UID = id.User, id.UID // limits are counted by the name
	if job.GID == id.GID || id.SubmitsForAnyone {
		return nil
	}
	if member, err := s.inOwnGroup(job); member || err != nil {
		return err
	}
	if inCluster {
		return core.Refuse(core.Denied, "submit_group_denied", id.User, job.GID)
	}
	job.GID = id.GID // it named a group of the client's machine
	return nil
}

// setDelegatedOwner sets a job's IDs to those of the user that it names, for an admin such as the Kubernetes operator.
func (s *Server) setDelegatedOwner(id identity, job *core.JobSpec) error {
	if id.Role < core.RoleAdmin {
		return core.Refuse(core.Denied, "submit_for_other_needs_admin", id.User, job.User)
	}
	job.User = s.userNames().OfCaller(job.User)
	found := s.accountNamed(job.User)
	job.UID, job.GID = found.uid, found.gid
	switch {
	case found.unverified:
		return s.accountUnavailable(job.User)
	case job.UID == 0 || job.User == "root":
		return core.Refuse(core.Denied, "submit_for_superuser", job.User)
	case job.UID == noID:
		job.UID, job.GID = nobodyID, nobodyID
	}
	return nil
}
