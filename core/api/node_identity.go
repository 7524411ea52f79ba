package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// nodeUser returns the local user for whom an agent forwards a request. The sender is the agent's own identity. The
// node may be compromised, so its claim counts only as far as the specification and the node's jobs support it.
func (s *Server) nodeUser(sender identity, header string) (identity, error) {
	var claim rpc.NodeCaller
	if err := json.Unmarshal([]byte(header), &claim); err != nil {
		return sender, core.Refuse(core.Invalid, "header_invalid", rpc.NodeCallerHeader, err.Error())
	}
	switch {
	case sender.agent != "":
		claim.Node = sender.agent
	case !sender.controller && (!sender.local || sender.Role < core.RoleAdmin):
		return sender, core.Refuse(core.Denied, "forwarder_not_agent")
	}
	if err := core.ValidateNodeName(claim.Node); err != nil {
		return sender, err
	}
	trust := s.config.View().Rules().TrustOf(claim.Node)
	id, err := s.claimedUser(claim, trust)
	if err != nil {
		id = identity{User: fmt.Sprintf("%.80s", claim.User), UID: noID, GID: noID}
		if claim.User == "" {
			id.User = fmt.Sprintf("uid %d", claim.UID)
		}
	}
	if trust != cluster.AdminNode {
		id.Role = min(id.Role, core.RoleUser)
	}
	id.Node, id.From, id.NodeTrust = claim.Node, "node "+claim.Node, trust
	id.Certificate = sender.Certificate
	if claim.Web {
		id.From, id.ByToken = webOrigin+id.From, true
	}
	return id, err
}

func (s *Server) claimedUser(claim rpc.NodeCaller, trust cluster.NodeTrust) (identity, error) {
	if claim.UID == noID { // "rowel web" has only the name
		id := s.userIdentity(claim.User)
		if id.UID == noID {
			return anonymous, s.noAccount(id)
		}
		claim.UID = id.UID
	}
	privileged := s.privileged(claim.UID)
	switch {
	case privileged && trust == cluster.AdminNode:
		found := s.accountOf(claim.UID)
		return identity{
			User: found.name, UID: claim.UID, GID: found.gid, Role: core.RoleAdmin, SubmitsForAnyone: claim.UID == 0,
			unverified: found.unverified,
		}, nil
	case privileged: // with neither root's name nor its UID, it owns none of root's jobs and tokens
		name := s.accountOf(claim.UID).name + "@" + claim.Node
		return identity{User: name, UID: noID, GID: noID, Role: core.RoleViewer, NodeRoot: true}, nil
	case trust == cluster.ComputeNode:
		return s.jobOwner(claim)
	case claim.User == "":
		return s.unverifiedUser(claim)
	}
	id := s.userIdentity(claim.User)
	switch {
	case id.UID == noID:
		return s.unverifiedUser(claim)
	case id.UID != claim.UID:
		return anonymous, core.Refuse(core.Denied, "uid_mismatch", claim.User, claim.UID, claim.Node, id.UID, s.config.Name)
	}
	return id, nil
}

// unverifiedUser returns a user of a login node whom that node or this controller cannot look up. The claimed name
// gives no rights, because it may be a local account of the node.
func (s *Server) unverifiedUser(claim rpc.NodeCaller) (identity, error) {
	name := s.accountOf(claim.UID).name
	if claim.User != "" && !s.isSpellingOf(claim.User, name) && name != decimal(claim.UID) { // the UID is another user's
		return anonymous, core.Refuse(core.Denied, "user_unknown_on_controller", claim.User, s.config.Name)
	}
	return identity{User: name, UID: claim.UID, GID: noID, Role: s.config.View().Rules().RoleOf(name), RoleFromSpec: true, unverified: true}, nil
}

// jobOwner returns the claimed user if they have a job on the node. A job counts from before its prolog until the node
// has reported its end.
func (s *Server) jobOwner(claim rpc.NodeCaller) (identity, error) {
	view := s.config.View()
	aliases := view.Rules().Spec().UserAliases
	renamed := false
	for job := range view.JobsOn(claim.Node) {
		spec := job.Spec
		if spec.UID != claim.UID {
			continue
		}
		// A job is named after its UID if that has no account on the controller.
		isUnnamed := claim.User == "" || spec.User == decimal(spec.UID)
		if isUnnamed || spec.IsUser(claim.User, aliases) || s.isSpellingOf(claim.User, spec.User) {
			return identity{User: spec.User, UID: spec.UID, GID: spec.GID, Role: view.Rules().RoleOf(spec.User), RoleFromSpec: true}, nil
		}
		renamed = true
	}
	if renamed {
		return anonymous, core.Refuse(core.Denied, "user_name_mismatch", claim.UID, claim.User, claim.Node)
	}
	return anonymous, core.Refuse(core.Denied, "node_not_for_login", cmp.Or(claim.User, decimal(claim.UID)), claim.Node)
}

// isSpellingOf reports whether a node's name for a UID fits the cluster's name for the same UID, also during an outage.
func (s *Server) isSpellingOf(claimed, user string) bool {
	return core.UserNameStem(claimed) == core.UserNameStem(user) || s.userNames().OfCaller(claimed) == user
}

// onOwnNode reports whether the caller is root on one of a job's nodes, and so can read the job there anyway.
func (id identity) onOwnNode(job *core.Job) bool {
	return id.NodeRoot && slices.ContainsFunc(job.Placements, func(p core.Placement) bool { return p.Node == id.Node })
}

// limitedByNode reports whether the request came through a node that confers at most the user role.
func (id identity) limitedByNode() bool { return id.Node != "" && id.NodeTrust != cluster.AdminNode }

// authorizeOnNode amends the decision for a caller's role with the rules for login and compute nodes.
func (s *Server) authorizeOnNode(call string, id identity, decision error) error {
	drainsOrResumes := call == wireconnect.NodeServiceDrainProcedure || call == wireconnect.NodeServiceResumeProcedure
	updates := call == wireconnect.NodeDetailServiceUpdateProcedure || call == wireconnect.AutomationServicePowerProcedure
	switch {
	case !id.limitedByNode():
		return decision
	case id.NodeRoot && drainsOrResumes: // setDrain checks the node's name
		return nil
	case id.NodeRoot && updates: // the handlers call checkOwnNode
		return nil
	case call == wireconnect.AccessServiceCreateTokenProcedure && // a token would outlast the trust in the node
		(s.config.LoginTokenLife == 0 || id.NodeTrust != cluster.LoginNode || id.NodeRoot):
		return core.Refuse(core.Denied, "token_through_node", id.Node)
	case core.KindOf(decision) == core.Denied:
		return core.Refuse(core.Denied, "node_not_for_admins", decision, id.Node)
	}
	return decision
}

// requireLeader returns an error if this replica should leave a node's request to the leader, and otherwise the result
// of authentication. A follower's view may lack a job that has just started, or still have one that has ended.
func (s *Server) requireLeader(call string, id identity, header http.Header, authenticated error) error {
	if id.Node == "" || header.Get(rpc.NodeCallerHeader) == "" || s.config.Leader().Self {
		return authenticated
	}
	if header.Get(rpc.AnyReplicaHeader) == "" {
		return core.Refuse(core.NotLeader, "not_leader", s.config.Name)
	}
	if id.NodeTrust == cluster.ComputeNode && (authenticated != nil || callRules[call].role > core.RoleViewer) {
		return core.Refuse(core.Unavailable, "no_leader_for_node", id.Node)
	}
	return authenticated
}

// redirectNode tells an agent to try another controller if that can help, and reports whether it did.
func (s *Server) redirectNode(w http.ResponseWriter, request http.Header, refusal error) bool {
	kind := core.KindOf(refusal)
	if request.Get(rpc.NodeCallerHeader) == "" || request.Get(rpc.AnyReplicaHeader) != "" ||
		kind != core.NotLeader && kind != core.Unavailable {
		return false
	}
	if kind == core.NotLeader {
		w.Header().Set(rpc.LeaderHeader, s.config.Leader().APIAddress)
	}
	w.WriteHeader(http.StatusMisdirectedRequest)
	return true
}
