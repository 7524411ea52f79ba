// Package dispatch connects the replicated state to the agents' streams, on the leader only. It sends each
// connected agent the launches and terminations that the state calls for, and turns agents' reports into
// batched ReportJobs commands. It also relays job output from agents to readers.
//
// It is level-triggered: on every connection it derives the agent's work from the newest view and the jobs
// that the agent reports. Nothing is queued for a disconnected agent, and a broken stream loses nothing.
//
// core/controller calls Run while this controller is the leader. core/api passes each agent's stream to
// Serve, and reads output with ReadOutput. Placement belongs to core/scheduler, and node failure detection to
// core/health.
package dispatch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// DefaultHeartbeat is the interval between an agent's heartbeats.
const DefaultHeartbeat = 5 * time.Second

// Stream is the controller's end of one agent's stream. One goroutine sends and another receives; *connect.BidiStream
// is one. If Send can block on a peer that does not read, the stream should also be an Aborter, because Serve waits for
// a Send in progress.
type Stream interface {
	// Receive returns the next message, io.EOF after the last.
	Receive() (*wire.AgentMessage, error)
	Send(*wire.ControllerMessage) error
}

// Aborter is a Stream that another goroutine can abort.
type Aborter interface {
	// Abort makes every Send and Receive fail soon, also those in progress.
	Abort()
}

// Proposer is the write path to the replicated state.
type Proposer interface {
	// Propose replicates a command and returns the result of applying it. By then the view has every earlier entry too.
	// A command that the state refuses is an error.
	Propose(ctx context.Context, command core.Command) (core.Result, error)
}

// Heart receives the agents' heartbeats. It must not block.
type Heart interface {
	Heard(node, agent string, vitals core.Vitals)
}

// Config configures a Dispatch.
type Config struct {
	Leader    string        // the name of this controller, told to agents
	Heartbeat time.Duration // whole seconds; 0: DefaultHeartbeat
	DownAfter time.Duration // the silence after which a node is marked down; 0: a minute
	Cluster   Cluster       // nil: agents of any cluster are accepted
	Terms     Terms         // nil: the jobs of a rebooted node end when it registers
	History   History       // nil: the state cannot drop steps to make room for newer ones
	Members   Members       // nil: agents discover no controllers
	Records   Records       // nil: after a rebuild, the nodes are not asked for the results that they have kept

	Names   *nameservice.Resolver // nil: it has a resolver of its own
	Rollout *rollout.Table        // gets the agents' reports on the shared settings; it may be nil
}

// Records knows which results the job history has.
type Records interface {
	// Unrecorded returns those of some ended attempts that the history lacks, once it is complete up to a log index.
	Unrecorded(ctx context.Context, index uint64, jobs []*core.Job) ([]*core.Job, error)
}

// Terms knows the history of leadership.
type Terms interface {
	// PreviousTermEnd returns when the previous leader was last active; zero if that is unknown.
	PreviousTermEnd() time.Time
}

// Dispatch serves agents. Its methods may be called from any goroutine.
type Dispatch struct {
	config     Config
	view       func() *state.View
	proposer   Proposer
	heartbeats Heart
	logger     hclog.Logger

	relayed struct{ messages, bytes atomic.Uint64 } // of steps

	term atomic.Pointer[leaderTerm] // nil unless Run is running
}

// New returns a Dispatch that refuses agents until Run is called. view returns the newest state and must not block.
func New(config Config, view func() *state.View, proposer Proposer, heart Heart, logger hclog.Logger) *Dispatch {
	if config.Heartbeat == 0 {
		config.Heartbeat = DefaultHeartbeat
	}
	if config.DownAfter == 0 {
		config.DownAfter = time.Minute
	}
	if config.Names == nil {
		config.Names = nameservice.New(nameservice.Wait)
	}
	return &Dispatch{config: config, view: view, proposer: proposer, heartbeats: heart, logger: logger}
}

// Run serves agents until ctx is done, which must be when this controller no longer
// leads: all sessions then end at once, so that agents look for the new leader. It
// returns nil when ctx is done, and a Conflict error if another Run is active.
func (d *Dispatch) Run(ctx context.Context) error {
	t := newLeaderTerm(d, ctx.Done())
	if !d.term.CompareAndSwap(nil, t) {
		return core.Errorf(core.Conflict, "dispatch is already running")
	}
	defer d.term.Store(nil)
	var others sync.WaitGroup
	others.Go(func() { watchdog.Beside(ctx, "job reports", t.reports.run) })
	others.Go(func() { watchdog.Beside(ctx, "attached clients", t.clients.run) })
	newRouter(t).run(ctx)
	others.Wait()
	return nil
}

// Serve runs one agent's session, and returns why it ended: nil if the agent closed the stream, a NotLeader error if
// this controller does not lead, or else an error for the agent's log. One of its goroutines uses the stream until
// Receive returns, so the caller must close or abort the stream after Serve.
func (d *Dispatch) Serve(ctx context.Context, remoteAddr string, stream Stream) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	return newSession(t, remoteAddr, stream).serve(ctx)
}

// Sessions returns the number of agents that are connected.
func (d *Dispatch) Sessions() int {
	t := d.current()
	if t == nil {
		return 0
	}
	return t.count()
}

// Connected reports whether the agent that registered the node has a session, and has reported the results of
// requeued jobs that it may have. It does not block.
func (d *Dispatch) Connected(node *core.Node) bool {
	t := d.current()
	if t == nil {
		return false
	}
	s := t.session(node.Name)
	return s != nil && s.agent == node.Agent && !s.isClosed() && !s.spool.mayEndPendingJob(d.view)
}

// LeadingSince returns when Run began, or the zero time if it is not running.
func (d *Dispatch) LeadingSince() time.Time {
	if t := d.current(); t != nil {
		return t.began
	}
	return time.Time{}
}

func (d *Dispatch) current() *leaderTerm { return d.term.Load() }

func errNotLeading() error {
	return core.Errorf(core.NotLeader, "this controller is not the leader: agents must connect to the leader")
}
