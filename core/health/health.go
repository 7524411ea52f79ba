package health

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// Proposer is the door into the replicated state.
type Proposer interface {
	Propose(ctx context.Context, command core.Command) (core.Result, error)
}

// Config is when a node counts as gone and as back. The zero value of a field stands
// for its default.
type Config struct {
	// DownAfter is the silence after which a node is down and its jobs end as
	// NODE_FAIL. Default 60 s.
	DownAfter time.Duration

	// Reconnect is what a new leader adds to that before it has heard a node: the agents
	// have to find it first. Default half of DownAfter.
	Reconnect time.Duration

	// HeartbeatEvery is how often agents send heartbeats, and how often they are
	// looked at. Default 5 s.
	HeartbeatEvery time.Duration

	// RecoverAfter is how many heartbeats in a row bring a node back. Default 2.
	RecoverAfter int

	// Examine asks a check that is active on the leader about the facts that a node's agent
	// sent; false: it cannot be asked now. Nil: there are none.
	Examine func(ctx context.Context, active *core.Activation, node string, facts []byte) (core.CheckReport, bool)

	// NoteShadow records what the shadow check would have done. Nil: it is ignored.
	NoteShadow func(kind core.PluginKind, a *core.Activation, finding core.ShadowFinding)

	// PreviousTermEnd returns when the previous leader was last at work, or zero. The jobs of a node that this
	// leader never hears end as of then. Nil: when the node is marked down.
	PreviousTermEnd func() time.Time

	// HandingOver reports whether the leader has evidence that it cannot be reached, and may transfer leadership.
	// Nil: never.
	HandingOver func() bool

	// RebootTimeout is how long a rebooting node may be silent before it is down. Default 10 minutes.
	RebootTimeout time.Duration

	// ProposeTimeout bounds the wait for one command. Default 10 s.
	ProposeTimeout time.Duration
}

func (c Config) withDefaults() Config {
	if c.DownAfter <= 0 {
		c.DownAfter = time.Minute
	}
	if c.Reconnect <= 0 {
		c.Reconnect = c.DownAfter / 2
	}
	if c.HeartbeatEvery <= 0 {
		c.HeartbeatEvery = 5 * time.Second
	}
	if c.RecoverAfter <= 0 {
		c.RecoverAfter = 2
	}
	if c.RebootTimeout <= 0 {
		c.RebootTimeout = 10 * time.Minute
	}
	if c.ProposeTimeout <= 0 {
		c.ProposeTimeout = 10 * time.Second
	}
	return c
}

// missedBeats is how many heartbeats may be late or lost before those that follow do
// not count as in a row with those before.
const missedBeats = 3

// Monitor listens for heartbeats. Its methods may be called from any goroutine.
type Monitor struct {
	config   Config
	view     func() *state.View
	proposer Proposer
	clock    func() time.Time
	log      hclog.Logger

	news chan struct{} // holds a token while a check's word may change a node

	outage    time.Time // see Config.PreviousTermEnd; only Run
	waiting   bool      // nodes have been given more time; only Run
	suspected time.Time // when the fault last seemed to be the leader's own; only Run

	shadow   shadowCheck  // only Run
	limited  bool         // the drain limit was reached at the last look; only Run
	withheld atomic.Int64 // see Withheld

	mu    sync.Mutex
	beats map[string]*beat // by node; guarded by mu, the beats too

	failing map[string]bool // the nodes whose beat has a failed run; guarded by mu

	listening listening // guarded by mu; only Run changes it
}

// beat is what is known of one registration of a node.
type beat struct {
	agent  string
	since  time.Time // silence counts from here: the last heartbeat, or when a grace began
	heard  time.Time // the last heartbeat; zero: none yet
	vitals core.Vitals
	streak int

	registered time.Time // the node's RegisteredAt when it was last looked at
	power      powerStep

	claimed  map[string]wish    // for whom the node was last wanted, by check; nil: for none
	facts    []byte             // the last that came
	examined []core.CheckReport // last words of checks on the leader
}

// powerStep is a node's power state as this leader has observed it. Its date cannot be compared with the leader's
// clock, which may have been stepped since.
type powerStep struct {
	state core.PowerState
	date  time.Time
	seen  time.Time // first
	heard bool      // a heartbeat has arrived during it
}

// wish is that one activation of a check has a node to itself.
type wish struct {
	index uint64 // of the activation
	at    time.Time
}

// New returns a monitor that has heard nobody yet. view gives the newest state.
func New(config Config, view func() *state.View, proposer Proposer, clock func() time.Time, log hclog.Logger) *Monitor {
	return &Monitor{
		config:   config.withDefaults(),
		view:     view,
		proposer: proposer,
		clock:    clock,
		log:      log,
		news:     make(chan struct{}, 1),
		beats:    map[string]*beat{},
	}
}

// Heard notes a heartbeat of a node's agent, with what that says of its machine. One of a
// registration that does not speak for the node, such as an agent that another has
// replaced, is ignored. It takes about a microsecond and never blocks for long.
func (m *Monitor) Heard(node, agent string, vitals core.Vitals) {
	view := m.view()
	known := view.Node(node)
	if known == nil || known.Agent != agent {
		return
	}
	m.notice(view, known, vitals.Checks)
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.beatOf(known, now)
	if now.Sub(b.heard) > missedBeats*m.config.HeartbeatEvery {
		b.streak = 0
	}
	b.since, b.heard, b.vitals = now, now, vitals
	b.power.heard = true
	if vitals.Facts != nil {
		b.facts = vitals.Facts
	}
	b.streak++
	m.noteFailing(node, b)
}

// LastHeard returns when a node's agent was last heard by this controller, and what it said; false if it has not been heard since it registered or since this controller
// became the leader.
func (m *Monitor) LastHeard(node string) (at time.Time, vitals core.Vitals, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.beats[node]
	if b == nil || b.heard.IsZero() {
		return time.Time{}, core.Vitals{}, false
	}
	vitals = b.vitals
	vitals.Checks = m.words(m.view(), node)
	return b.heard, vitals, true
}

// Load returns the load average in a node's last heartbeat.
func (m *Monitor) Load(node string) (average float64, measured bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b := m.beats[node]; b != nil && !b.heard.IsZero() {
		return b.vitals.Load, true
	}
	return 0, false
}

// beatOf returns what is known of the registration that speaks for a node. A new one
// starts with a whole grace period. The caller holds mu.
func (m *Monitor) beatOf(node *core.Node, now time.Time) *beat {
	b := m.beats[node.Name]
	if b == nil || b.agent != node.Agent {
		b = &beat{agent: node.Agent, since: now}
		m.beats[node.Name] = b
	}
	if b.power.state != node.Power.State || !b.power.date.Equal(node.Power.Since) {
		b.power = powerStep{state: node.Power.State, date: node.Power.Since, seen: now}
	}
	if !b.registered.Equal(node.RegisteredAt) { // the agent reconnected, and its first heartbeat is not due yet
		b.registered = node.RegisteredAt
		if now.After(b.since) {
			b.since = now
		}
	}
	return b
}
