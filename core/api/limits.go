package api

import (
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
)

// Unauthenticated clients share their rate limits per machine. Package lobby limits their connections.
var (
	anonymousLimits     = ratelimit.Limits{Rate: 100, Requests: 64, Bytes: 1 << 20}
	authenticatedLimits = ratelimit.Limits{Rate: 1000, Requests: 4096, Connections: 2048, Bytes: 256 << 20}
)

// limit counts a request against its caller's limits, and returns an Exhausted error if it exceeds one.
// Operators, admins and controllers have no limits. The request must be ended even after an error.
func (s *Server) limit(id identity, conn *connection) (*ratelimit.Request, error) {
	if id.Role >= core.RoleOperator || conn.ofController() {
		conn.markAuthenticated(nil)
	}
	if id.Node != "" && conn != nil && !conn.authenticated.Load() { // the connection is the agent's, and all its users share it
		opening, err := s.limiter.Begin("the agent of node "+id.Node, s.userLimits, conn.markAuthenticated)
		opening.End()
		if err != nil {
			return nil, err
		}
	}
	name, limits := "user "+id.User, s.userLimits
	switch {
	case id.Role >= core.RoleOperator:
		return nil, nil
	case id.agent != "":
		name = "the agent of node " + id.agent
	case id.Node != "" && id.Role == core.RoleNone: // a rejected claim must not use up the named user's limits
		name, limits = "an unauthenticated user on node "+id.Node, anonymousLimits
	case id.User == anonymous.User:
		name, limits = "an unauthenticated client at "+id.From, anonymousLimits
	}
	if conn == nil || conn.authenticated.Load() || id.Node != "" {
		return s.limiter.Begin(name, limits, nil)
	}
	return s.limiter.Begin(name, limits, conn.markAuthenticated)
}

// Limits of each user on what takes resources of the nodes. They apply to all roles.
const (
	maxOutputReaders = 1024 // on one node
	maxStepQueries   = 512
)

// limitReader counts a reader of a job's output until release is called. A user's first reader of a running job is
// not counted, so that srun is never refused.
func (s *Server) limitReader(id identity, job *core.Job) (release func(), err error) {
	if !job.State.Terminal() {
		release = s.quota.Take(fmt.Sprintf("job %d %s", job.ID, id.User), 1)
	}
	node := job.Placements[0].Node
	if release == nil {
		release = s.quota.Take(fmt.Sprintf("node %s %s", node, id.User), maxOutputReaders)
	}
	if release == nil {
		return nil, core.Refuse(core.Exhausted, "output_readers_too_many", id.User, node, maxOutputReaders)
	}
	return release, nil
}

// limitStepQuery counts a request that asks agents about running steps until release is called.
func (s *Server) limitStepQuery(id identity) (release func(), err error) {
	if release = s.quota.Take("steps "+id.User, maxStepQueries); release == nil {
		return nil, core.Refuse(core.Exhausted, "step_queries_too_many", id.User, maxStepQueries)
	}
	return release, nil
}

// forwardWindow limits the unread data of one forwarded response. All users share the connection to the leader, whose
// window of 1 GiB must outlast maxStreams stalled responses.
const forwardWindow = 128 << 10
