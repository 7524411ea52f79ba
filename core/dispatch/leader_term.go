package dispatch

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/internal/loglimit"
	"github.com/rowelhq/rowel/core/wire"
)

// A session ends after this many missed heartbeats, or after fewer if another agent registers its node.
const (
	silentHeartbeats       = 3
	replaceAfterHeartbeats = 2
)

// leaderTerm is the state of one Run, which lasts while this controller leads. A session belongs to one term, so
// nothing from an old term can affect the next.
type leaderTerm struct {
	*Dispatch
	done            <-chan struct{}  // closed when the term ends
	joins           chan joinRequest // to the router
	reports         *reportBatcher
	progress        *routerProgress
	steps           *steps
	clients         *clients
	users           users
	avoided         avoid.Table
	endings         endings
	launches        heldLaunches
	refusals        loglimit.Refusals
	refusedNodes    refusedNodes
	successorsNodes refusedNodes // likewise, but they belong to a cluster which has replaced this one
	returned        returnedNodes
	began           time.Time
	outage          time.Time // when the previous leader was last active; zero: unknown

	mu         sync.Mutex
	sessions   map[string]*session // guarded by mu; by node
	duplicates map[string]string   // guarded by mu; for each node admitted so far, the last agent refused as its duplicate

	timeLimits sync.Map // the *wire.TimeLimitSupport of each node's last hello, by name
}

// joinRequest hands a registered session to the router, with the jobs that its agent has listed.
type joinRequest struct {
	session  *session
	running  []attempt
	stepJobs []*wire.StepJob
}

// attempt names one start of a job.
type attempt struct {
	job    core.JobID
	number uint32
}

func newLeaderTerm(d *Dispatch, done <-chan struct{}) *leaderTerm {
	t := &leaderTerm{
		Dispatch:   d,
		done:       done,
		joins:      make(chan joinRequest),
		reports:    newReportBatcher(d.proposer, func() int { return int(d.view().Counts().Of(core.JobRunning)) }, d.logger),
		progress:   newRouterProgress(),
		sessions:   make(map[string]*session),
		users:      users{names: d.config.Names},
		avoided:    avoid.Table{Lease: obstacleHeartbeats * d.config.Heartbeat},
		began:      time.Now(),
		duplicates: make(map[string]string),
	}
	t.avoided.Ask = t.askAboutUser
	t.reports.job = func(id core.JobID) *core.Job { return d.view().Job(id) }
	t.reports.steps.history = d.config.History
	if d.config.Terms != nil {
		t.outage = d.config.Terms.PreviousTermEnd()
	}
	t.steps, t.clients = newSteps(t), newClients(t)
	return t
}

// addSession makes a session that of its node. A new stream of the same agent replaces the old one at once. Another
// agent with the same node name, as after a restart, replaces it once it has been silent. Until then the name is a
// duplicate, and the new agent is refused.
func (t *leaderTerm) addSession(s *session) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.sessions[s.node]
	if old != nil && old.agent != s.agent && !old.isClosed() && old.idleTime() <= replaceAfterHeartbeats*t.config.Heartbeat {
		t.duplicates[s.node] = s.agent
		return core.Errorf(core.Conflict,
			"duplicate node name: node %s already has an agent at %s, last seen %v ago: stop that one, or give this one another name",
			s.node, old.address, old.idleTime().Round(time.Millisecond))
	}
	t.sessions[s.node] = s
	if _, seen := t.duplicates[s.node]; !seen {
		t.duplicates[s.node] = ""
	}
	if old != nil {
		old.end(core.Errorf(core.Conflict, "a newer connection of node %s took over", s.node))
	}
	return nil
}

// removeSession removes a session, unless a newer one has replaced it.
func (t *leaderTerm) removeSession(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sessions[s.node] == s {
		delete(t.sessions, s.node)
	}
}

// session returns the session of a node, or nil.
func (t *leaderTerm) session(node string) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sessions[node]
}

func (t *leaderTerm) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.sessions)
}

// endAll ends every session.
func (t *leaderTerm) endAll(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.sessions {
		s.end(cause)
	}
}

// logRefusal logs why an agent was refused, once a minute for each node: agents keep retrying.
func (t *leaderTerm) logRefusal(s *session, err error) {
	if kind := core.KindOf(err); kind != core.Denied && kind != core.Conflict && kind != core.Invalid {
		return
	}
	if t.refusals.First(s.node) {
		t.logger.Warn("agent refused", "node", s.node, "addr", s.address, "error", err)
	}
}
