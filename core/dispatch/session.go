package dispatch

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// session is the leader's end of one agent's stream. It has three goroutines, and none of them waits for another
// session.
//
// The receive goroutine passes each message to the goroutine of serve over an unbuffered channel, and does not use it
// afterwards. That goroutine registers the agent and handles its messages. It sets the session's plain fields before
// joinRouter; from then on the router owns checks and slurm, and the others are constant or marked with their owner.
// Any goroutine may push a message to the outbox, which never blocks. The send goroutine takes the messages from there,
// and is the only one that calls Send. end stops all three, and serve waits for the sender.
type session struct {
	term    *leaderTerm
	stream  Stream
	began   time.Time
	node    string // node, agent and address are set before addSession
	agent   string
	address string

	clock    nodeClock // only serve's goroutine
	attempts attemptTracker
	spool    spoolListing
	outbox   *outbox
	outputs  *outputs
	queries  stepQueries
	calls    commandCalls
	checks   *wire.Checks // last sent to the agent; only the router after joinRouter

	welcomed     atomic.Bool  // the outbox begins with Welcome
	joined       atomic.Bool  // the jobs that its hello lists for direct links are reconciled
	lastReceived atomic.Int64 // when the last message arrived, as a time.Duration since began
	sendingSince atomic.Int64 // when the Send in progress began, likewise; 0: there is none

	reconciled chan struct{} // closed once the router has compared the hello with the state

	ending sync.Once
	done   chan struct{} // closed by end
	cause  error         // why, set before done closes

	removed      bool   // the node was missing at the last tick; only serve's goroutine
	sentSettings string // the ID of the shared settings that the agent has, or was sent; only serve's goroutine

	hasEpilog, confirmsEnds, hooksAtAllocation, takesSlurmSettings, discovers, readsForOthers, looksUpUsers bool // set before addSession

	slurm *wire.SlurmSettings // last sent to the agent; only the router

	settings       *wire.AgentSettings // from the hello; nil: an older agent
	setsTimeLimits bool                // the agent obeys SetTimeLimit; set before the router gets the session
}

func newSession(t *leaderTerm, address string, stream Stream) *session {
	return &session{
		term:     t,
		stream:   stream,
		began:    time.Now(),
		address:  address,
		attempts: attemptTracker{jobs: make(map[core.JobID]trackedAttempt)},
		outbox:   newOutbox(),
		outputs:  &outputs{},
		done:     make(chan struct{}),

		reconciled: make(chan struct{}),
	}
}

// end ends the session; the first cause counts. It may be called from any goroutine and
// does not block.
func (s *session) end(cause error) {
	s.ending.Do(func() {
		s.cause = cause
		close(s.done)
	})
}

func (s *session) isClosed() bool {
	return chans.Closed(s.done)
}

// idleTime returns the time since the agent's last message.
func (s *session) idleTime() time.Duration {
	return time.Since(s.began) - time.Duration(s.lastReceived.Load())
}

// push queues a message, or ends the session if its agent does not keep up. The agent then reconnects, and gets what
// the state still requires.
func (s *session) push(message *wire.ControllerMessage) {
	if !s.isClosed() && !s.outbox.push(message) {
		s.end(core.Errorf(core.Exhausted, "the agent of node %s reads too slowly: %d messages are queued", s.node, maxOutbox))
	}
}

// pushIfRoom queues a message that its sender repeats, and drops it if the outbox is nearly full.
func (s *session) pushIfRoom(message *wire.ControllerMessage) {
	if s.outbox.reserve(proto.Size(message)) {
		s.push(message)
	}
}

// received is the result of one Receive.
type received struct {
	message *wire.AgentMessage
	err     error
}

// serve runs the session until it ends.
func (s *session) serve(ctx context.Context) error {
	incoming := make(chan received)
	go s.receive(incoming)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		s.send()
	}()
	s.end(s.run(ctx, incoming))
	s.outputs.end(core.Errorf(core.Unavailable, "the connection to node %s was lost", s.node))
	// Before the welcome no Send is in progress, and an abort would keep the refusal from the agent.
	if aborter, ok := s.stream.(Aborter); ok && s.welcomed.Load() {
		aborter.Abort()
	}
	<-sent // a Send must not outlive the handler that owns the stream
	return s.cause
}

// run registers the agent and handles its messages until the session ends.
func (s *session) run(ctx context.Context, incoming <-chan received) error {
	tick := time.NewTicker(s.term.config.Heartbeat)
	defer tick.Stop()
	hello, err := s.awaitHello(ctx, incoming, tick.C)
	if err != nil {
		return err
	}
	if err := s.register(ctx, hello, func() (*wire.AgentMessage, error) { return s.next(ctx, incoming, tick.C) }); err != nil {
		s.term.logRefusal(s, err)
		return err
	}
	defer s.term.removeSession(s)
	log := s.term.logger.With("node", s.node, "addr", s.address)
	log.Info("agent connected")
	for err == nil {
		var message *wire.AgentMessage
		if message, err = s.next(ctx, incoming, tick.C); err == nil {
			err = s.handle(message)
		}
	}
	log.Info("agent disconnected", "reason", disconnectReason(err))
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// disconnectReason describes the end of a session for the log.
func disconnectReason(err error) string {
	if errors.Is(err, io.EOF) {
		return "closed by the agent"
	}
	return err.Error()
}

// next returns the agent's next message, or why there will be none.
func (s *session) next(ctx context.Context, incoming <-chan received, tick <-chan time.Time) (*wire.AgentMessage, error) {
	for {
		select {
		case <-s.term.done:
			return nil, errNotLeading()
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-s.done:
			return nil, s.cause
		case <-tick:
			if err := cmp.Or(s.checkTimeouts(), s.checkRemoved()); err != nil {
				return nil, err
			}
		case r := <-incoming:
			s.lastReceived.Store(int64(time.Since(s.began)))
			if r.err != nil && !errors.Is(r.err, io.EOF) {
				return nil, core.Errorf(core.Unavailable, "receive from node %q: %w", s.node, r.err)
			}
			s.clock.observe(r.message.GetSentAt(), time.Now())
			return r.message, r.err
		}
	}
}

// checkTimeouts returns an error if the agent has stopped sending or reading.
func (s *session) checkTimeouts() error {
	limit := silentHeartbeats * s.term.config.Heartbeat
	if silence := s.idleTime(); silence >= limit {
		return core.Errorf(core.Unavailable, "timed out: node %q at %s sent nothing for %v", s.node, s.address, silence.Round(time.Millisecond))
	}
	since := time.Duration(s.sendingSince.Load())
	if since != 0 && time.Since(s.began)-since >= limit {
		return core.Errorf(core.Unavailable, "timed out: node %q at %s read nothing for %v", s.node, s.address, limit)
	}
	return nil
}

// checkRemoved returns an error at the second tick after the node's removal. By then the agent has been told to end
// its jobs.
func (s *session) checkRemoved() error {
	before := s.removed
	s.removed = s.welcomed.Load() && s.term.view().Node(s.node) == nil
	if before && s.removed {
		return core.Errorf(core.Unavailable, "node %s was removed from the cluster", s.node)
	}
	return nil
}

// handle does what one message asks. It blocks only for a user lookup, briefly.
func (s *session) handle(message *wire.AgentMessage) error {
	switch kind := message.GetKind().(type) {
	case *wire.AgentMessage_Heartbeat:
		s.term.heartbeats.Heard(s.node, s.agent, vitals(kind.Heartbeat))
		s.takeObstacles(kind.Heartbeat.GetObstacles())
		if kind.Heartbeat.GetObstacles().GetShutsDown() {
			s.stopJobsForShutdown()
		}
		if unseen := s.takeSettingsReport(kind.Heartbeat.GetSharedSettings()); unseen != nil {
			s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_SharedSettings{SharedSettings: unseen}})
		}
		if kind.Heartbeat.GetNoSurvivors() {
			s.endSurvivorsDrain()
		}
		if kind.Heartbeat.GetAskTime() {
			s.push(leaderTime(kind.Heartbeat))
		}
		return nil
	case *wire.AgentMessage_Outcome:
		s.calls.finish(wire.ToCommandOutcome(kind.Outcome))
		return nil
	case *wire.AgentMessage_StepAnswer:
		s.takeStepAnswer(kind.StepAnswer)
		return nil
	case *wire.AgentMessage_Reports:
		s.takeSteps(kind.Reports.GetSteps())
		s.takeFailing(kind.Reports.GetFailing())
		s.takeExits(kind.Reports.GetExits(), kind.Reports.GetStatuses())
		s.takeCleared(kind.Reports.GetCleared())
		return s.takeReports(kind.Reports.GetReports())
	case *wire.AgentMessage_Output:
		if s.outputs.deliver(kind.Output) {
			s.push(stopOutput(kind.Output.GetRequest()))
		}
		return nil
	case *wire.AgentMessage_Step:
		s.term.steps.pass(kind.Step.GetMessage(), kind.Step.GetUid(), s.node)
		return nil
	case *wire.AgentMessage_Hello:
		return core.Errorf(core.Invalid, "node %s sent a second hello", s.node)
	}
	return core.Errorf(core.Invalid, "node %s sent a message of an unknown kind", s.node)
}

func vitals(beat *wire.Heartbeat) core.Vitals {
	v := core.Vitals{
		Load: beat.GetLoadAverage(), Lacks: beat.GetLacks(), Checks: wire.ToCheckReports(beat.GetChecks(), time.Now()), Facts: beat.GetFacts(),
		FreeMemoryMiB: beat.GetFreeMemoryMib(), Measured: wire.ToMeasurements(beat.GetMeasured(), time.Now()),
	}
	if sent := beat.GetSentAt(); sent != nil {
		v.ClockSkew = time.Until(sent.AsTime())
	}
	return v
}

func leaderTime(beat *wire.Heartbeat) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_LeaderTime{LeaderTime: &wire.LeaderTime{
		AskedAt: beat.GetSentAt(), Time: timestamppb.Now(),
	}}}
}

// receive passes messages to incoming until the stream or the session ends.
func (s *session) receive(incoming chan<- received) {
	for {
		message, err := s.stream.Receive()
		select {
		case incoming <- received{message, err}:
		case <-s.done:
			return
		}
		if err != nil {
			return
		}
	}
}

// send sends what is queued, until the session ends.
func (s *session) send() {
	for {
		select {
		case <-s.done:
			return
		case <-s.outbox.ready:
		}
		for _, message := range s.outbox.take() {
			if s.isClosed() {
				return
			}
			s.sendingSince.Store(max(1, int64(time.Since(s.began))))
			err := s.stream.Send(message)
			s.sendingSince.Store(0)
			if err != nil {
				s.end(core.Errorf(core.Unavailable, "send to node %s: %w", s.node, err))
				return
			}
		}
	}
}
