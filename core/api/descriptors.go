package api

import (
	"net"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// limitUnauthenticated adds the limit on unauthenticated connections to a listener.
func (s *Server) limitUnauthenticated(listener net.Listener) net.Listener {
	limited := lobby.New(listener, s.descriptors.API)
	if s.descriptors.IsLow() {
		limited.Grace = time.Second
	}
	return limited
}

// limitCall is limit for a request that may be the first of its connection, which then needs one of the controller's
// file descriptors. This applies to all roles.
func (s *Server) limitCall(call string, id identity, conn *connection) (*ratelimit.Request, error) {
	if conn == nil || conn.preAuth == nil || conn.authenticated.Load() {
		return s.limit(id, conn)
	}
	conn.admitting.Lock()
	defer conn.admitting.Unlock()
	if conn.authenticated.Load() {
		return s.limit(id, conn)
	}
	release, err := s.takeDescriptor(call, id, conn)
	if err != nil && call == wireconnect.ClusterServiceStatusProcedure {
		return s.limit(id, nil) // its connection stays within the limit on unauthenticated ones
	} else if err != nil {
		return nil, err
	}
	conn.release = release
	request, err := s.limit(id, conn)
	if !conn.authenticated.Load() {
		release()
	}
	return request, err
}

// takeDescriptor counts a connection until release is called, or returns an Exhausted error.
func (s *Server) takeDescriptor(call string, id identity, conn *connection) (release func(), err error) {
	agent := id.agent != "" || id.Node != "" ||
		call == wireconnect.AgentServiceConnectProcedure && id.Role >= core.RoleAdmin // without TLS
	switch {
	case conn.ofController(), call == echoPath && id.controller: // a few, which have reserved descriptors
		return func() {}, nil
	case !agent && id.User == anonymous.User && id.Role < core.RoleOperator: // it stays an unauthenticated connection
		return func() {}, nil
	}
	limit, releaseClient := s.descriptors.Connections, func() {}
	if !agent {
		limit = s.descriptors.Clients(s.config.View().NodeCount())
		releaseClient = s.quota.Take("client connections", limit)
	}
	if releaseClient != nil {
		if release := s.quota.Take("connections", s.descriptors.Connections); release != nil {
			return func() { release(); releaseClient() }, nil
		}
		releaseClient()
		limit = s.descriptors.Connections
	}
	return nil, core.Refuse(core.Exhausted, "descriptors_exhausted", s.config.Name, limit, s.descriptors.Limit)
}
