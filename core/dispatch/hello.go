package dispatch

import (
	"context"
	"net"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// registerTimeout bounds the wait for a registration to be replicated.
const registerTimeout = 10 * time.Second

// awaitHello returns the agent's first message, validated.
func (s *session) awaitHello(ctx context.Context, incoming <-chan received, tick <-chan time.Time) (*wire.AgentHello, error) {
	message, err := s.next(ctx, incoming, tick)
	if err != nil {
		return nil, err
	}
	hello := message.GetHello()
	if hello.GetNode() == nil {
		return nil, core.Errorf(core.Invalid, "an agent's first message must be a hello that names its node")
	}
	if err := core.ValidateNodeName(hello.GetNode().GetName()); err != nil {
		return nil, err
	}
	if hello.GetNode().GetAgent() == "" {
		return nil, core.Errorf(core.Invalid, "the agent of node %s sent no incarnation ID", hello.GetNode().GetName())
	}
	return hello, nil
}

// register adds the session, replicates the node's registration, queues Welcome and hands the session to the router.
// After an error the session is removed again.
func (s *session) register(ctx context.Context, hello *wire.AgentHello, next func() (*wire.AgentMessage, error)) (err error) {
	registration := wire.ToRegisterNode(hello.GetNode())
	if registration.Address == "" {
		registration.Address = host(s.address)
	}
	s.node, s.agent = registration.Name, registration.Agent
	s.readCapabilities(hello)
	if err := s.term.checkCluster(hello); err != nil {
		if s.term.isOfSuccessor(hello) {
			s.term.successorsNodes.note(s.node)
		} else {
			s.term.refusedNodes.note(s.node)
		}
		return err
	}
	if err := s.term.view().CheckEviction(registration); err != nil { // Apply would too, but agents keep retrying
		return err
	}
	if err := s.term.view().CheckDeclared(s.node); err != nil { // likewise
		return err
	}
	if err := s.term.checkTakeover(hello.GetNode()); err != nil {
		return err
	}
	for _, run := range hello.GetRunning() {
		s.spool.list(attempt{core.JobID(run.GetJob()), run.GetAttempt()})
	}
	registration.Spooled = s.noteReboot(hello)
	s.takeObstacles(hello.GetObstacles())
	if err := s.term.addSession(s); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			s.term.removeSession(s)
		}
	}()
	if err := s.recall(ctx, hello, next); err != nil {
		return core.Errorf(core.KindOf(err), "recover the results of node %s: %w", s.node, err)
	}
	register, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	if err := s.endJobsLostInOutage(register, registration); err != nil {
		return core.Errorf(core.KindOf(err), "end the lost jobs of node %s: %w", s.node, err)
	}
	isKubernetes := hello.GetSteps() == nil // its capacity follows its other pods
	if !isKubernetes && !hello.GetSharedSettings().GetResized() {
		if err := s.term.drainIfShrunk(register, registration); err != nil {
			return core.Errorf(core.KindOf(err), "drain node %s: %w", s.node, err)
		}
	}
	// Its success proves that this controller leads, and that the view has everything committed before. So a job whose
	// end another leader has acknowledged is finished in the view.
	if _, err := s.term.proposer.Propose(register, registration); err != nil {
		return core.Errorf(core.KindOf(err), "register node %s: %w", s.node, err)
	}
	s.term.refusedNodes.forget(s.node)
	s.term.successorsNodes.forget(s.node)
	s.term.steps.nodes.announce(registration, hello.GetSteps())
	s.setsTimeLimits = hello.GetTimeLimits() != nil
	s.term.timeLimits.Store(s.node, hello.GetTimeLimits())
	s.lastReceived.Store(int64(time.Since(s.began))) // no message was read during the registration
	s.spool.awaitReports()
	s.checks = checksFor(s.term.view(), s.node)
	first := welcome(s.term.config, s.term.binding(), s.checks)
	first.GetWelcome().SharedSettings = s.takeSettingsReport(hello.GetSharedSettings())
	s.outbox.begin(first, &s.welcomed)
	join := joinRequest{session: s, stepJobs: hello.GetSteps().GetJobs()}
	for _, run := range hello.GetRunning() {
		join.running = append(join.running, attempt{core.JobID(run.GetJob()), run.GetAttempt()})
	}
	return s.joinRouter(ctx, join)
}

// readCapabilities notes which messages the agent understands, and how it is configured.
func (s *session) readCapabilities(hello *wire.AgentHello) {
	s.calls.defined = hello.GetCommands()
	s.calls.answersTrials = hello.GetAnswersTrials()
	s.queries.supported = hello.GetStepQueries()
	s.readsForOthers = hello.GetReadsForOthers()
	s.looksUpUsers = hello.GetLooksUpUsers()
	s.discovers = hello.GetDiscovers()
	s.hooksAtAllocation = hello.GetHooksAtAllocation()
	s.takesSlurmSettings = hello.GetSlurmSettings()
	s.hasEpilog = hello.GetEpilog()
	s.confirmsEnds = hello.GetConfirmsEnds()
	s.settings = hello.GetSettings()
}

// joinRouter hands the session to the router, and returns once that has recorded the agent's running jobs. A report
// that was handled earlier would be forgotten, and the agent told to terminate a finished job.
func (s *session) joinRouter(ctx context.Context, join joinRequest) error {
	joins := s.term.joins
	for {
		select {
		case joins <- join:
			joins = nil
		case <-s.reconciled:
			return nil
		case <-s.term.done:
			return errNotLeading()
		case <-s.done:
			return s.cause
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func welcome(config Config, cluster *wire.ClusterBinding, checks *wire.Checks) *wire.ControllerMessage {
	seconds := max(1, (config.Heartbeat+time.Second-1)/time.Second)
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Welcome{Welcome: &wire.Welcome{
		Leader: config.Leader, HeartbeatSeconds: uint32(seconds), Cluster: cluster, Checks: checks, StepJobs: true,
	}}}
}

// host returns the host of a host:port, or all of anything else.
func host(address string) string {
	if name, _, err := net.SplitHostPort(address); err == nil {
		return name
	}
	return address
}
