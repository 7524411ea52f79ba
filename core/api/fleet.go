package api

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

// FleetConfig holds the settings for agent certificates. The zero value is usable.
type FleetConfig struct {
	Lifetime      time.Duration // of certificates signed here; 0: a year, or on renewal the present lifetime
	ManualRenewal bool          // never renew certificates, even with the CA key
	Streams       AgentStreams  // nil: no agent is ever connected

	JoinDir   string // has the settings of joining machines; empty: they get none, and controllers no CA key
	CAKeyFile string
}

// AgentStreams tells which agents are connected to this controller while it leads.
type AgentStreams interface {
	Connected(*core.Node) bool
	// LeadingSince returns when this controller began to accept agents, or zero if it does not.
	LeadingSince() time.Time
}

// How long after its last sign of life an agent without a stream may still be running.
const (
	reconnectWindow = 15 * time.Second
	checkInWindow   = 3 * streamlessCheckInInterval
)

func (s *Server) connected(node *core.Node) bool {
	return node != nil && s.config.Fleet.Streams != nil && s.config.Fleet.Streams.Connected(node)
}

// agentAlive reports whether a name may belong to a running agent. A new leader assumes so until the agent has had
// time to find it, unless it has just rebuilt the cluster: then the machine may be lost too.
func (s *Server) agentAlive(name string) bool {
	var leading time.Time
	if s.config.Fleet.Streams != nil {
		if leading = s.config.Fleet.Streams.LeadingSince(); leading.IsZero() {
			leading = time.Now()
		}
	}
	if rebuilt := s.rebuiltAt.Load(); rebuilt != nil && rebuilt.After(leading) {
		leading = time.Time{}
	}
	view := s.config.View()
	node := view.Node(name)
	if node == nil {
		cert := view.AgentCertificate(name)
		return cert != nil && !cert.Retired && view.CheckCertificate(cert.Certificate) == nil &&
			min(time.Since(leading), time.Since(s.checkIns.last(name))) < checkInWindow
	}
	heard, _, _ := s.config.Heard(name)
	switch {
	case s.connected(node):
		return true
	case node.Down, view.Rebuild().Unheard(node):
		return false
	case node.RegisteredAt.Before(leading):
		return time.Since(leading) < reconnectWindow
	}
	// An agent that is restarting would lose its jobs.
	return node.Jobs > 0 && min(time.Since(heard), time.Since(node.RegisteredAt)) < reconnectWindow
}

// checkIns holds when each agent last enrolled or called Renew.
type checkIns struct {
	times sync.Map // time.Time by name
}

func (c *checkIns) note(name string, at time.Time) { c.times.Store(name, at) }

func (c *checkIns) last(name string) time.Time {
	stored, _ := c.times.Load(name)
	at, _ := stored.(time.Time)
	return at
}
