package api

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// scope is Call.Scope of core/wire/call.proto.
type scope uint8

const (
	whole scope = iota
	owned
	shown
)

// callRule is the authorization rule of one call. It is generated from the call's option: see core/wire/call.proto.
type callRule struct {
	action string
	role   core.Role // the lowest that is allowed; unset with public or controllers
	scope  scope

	public         bool // needs no authentication
	controllers    bool // only for controllers
	controllerRoot bool // only for admins that own a controller
	agents         bool // also for agents
	feedWriters    bool // also for the users that the specification lets write feeds
	recovery       bool // served before the controller has caught up

	alwaysAudited bool // Audit.ALWAYS
	ownEvent      bool // Audit.OWN_EVENT
}

// authorize is checkRole with the permissions that the specification gives to single users.
func (s *Server) authorize(call string, id identity) error {
	err := checkRole(call, id)
	switch {
	case id.unverified && (writes[call] == submission || call == wireconnect.AccessServiceCreateTokenProcedure):
		return cmp.Or(err, s.accountUnavailable(id.User)) // the account may have been deleted
	case id.unverified && id.User == decimal(id.UID) && err != nil:
		return s.accountUnavailable(id.User) // its name may have a role
	case err == nil || !callRules[call].feedWriters || id.User == anonymous.User:
		return err
	case len(s.feedPatterns(id)) > 0:
		return nil
	}
	return core.Refuse(core.Denied, "feed_writer_needed", err)
}

// checkRole applies a call's rule. It returns nil, or a Denied error that names the missing role.
func checkRole(call string, id identity) error {
	r, known := callRules[call]
	hasRole := id.Role >= r.role && (id.OwnsController || !r.controllerRoot)
	if r.controllers {
		hasRole = id.controller
	}
	switch {
	case !known:
		return core.Refuse(core.Denied, "call_has_no_rule", call)
	case r.public, hasRole, r.agents && id.agent != "":
		return nil
	case r.controllers:
		return core.Refuse(core.Denied, "call_for_controllers", id.User, r.action)
	case id.agent != "":
		return core.Refuse(core.Denied, "call_not_for_agents", id.agent, r.action)
	case id.User == anonymous.User:
		return core.Refuse(core.Denied, "authentication_required", r.action, r.role)
	case r.controllerRoot:
		return core.Refuse(core.Denied, "call_for_controller_root", id.User, r.action)
	}
	return core.Refuse(core.Denied, "role_required", id.User, r.action, r.role, id.Role)
}
