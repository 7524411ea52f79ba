package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// defaultHeartbeat is used when the leader names no interval.
const defaultHeartbeat = 5 * time.Second

// session is the agent's end of one stream, from its hello until it is lost.
//
// The goroutine of runSession is the only one that calls Send. The receive goroutine handles the leader's messages, and
// passes it the welcome. Output readers and step queries run on further goroutines, and hand their messages to the
// sender through chunks, answers and outcomes. close waits for no query, which may hang. Jobs' goroutines outlive the session: they
// put their reports in the agent's outbox, which each new session sends again.
type session struct {
	agent    *Agent
	stream   Stream
	end      context.CancelCauseFunc // ends the stream's context
	chunks   chan *wire.OutputChunk
	answers  chan *wire.StepAnswer
	outcomes chan *wire.CommandOutcome
	readers  *readers
	recall   chan struct{}      // the leader has asked for the kept results
	welcome  chan time.Duration // the heartbeat interval, once
}

// runSession dials a controller and serves the stream until it is lost. It returns whether the controller accepted the
// registration, and why the stream ended.
func (a *Agent) runSession(parent context.Context, address string, connected *atomic.Bool) (welcomed bool, err error) {
	ctx, end := context.WithCancelCause(parent)
	defer end(nil)
	late := time.AfterFunc(a.timing.welcome, func() {
		end(fmt.Errorf("timed out: controller %s did not acknowledge the registration within %v", address, a.timing.welcome))
	})
	defer late.Stop()

	stream, err := a.dial(ctx, address)
	if err != nil {
		return false, fmt.Errorf("dial controller %s: %w", address, err)
	}
	c := &session{
		agent: a, stream: stream, end: end,
		chunks:   make(chan *wire.OutputChunk, 4),
		answers:  make(chan *wire.StepAnswer),
		outcomes: make(chan *wire.CommandOutcome),
		recall:   make(chan struct{}, 1),
		welcome:  make(chan time.Duration, 1),
	}
	c.readers = newReaders(a, c.chunks)

	received := make(chan error, 1)
	go func() { received <- c.receive(ctx) }()
	err = c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: a.hello()}})
	var interval time.Duration
	for err == nil && interval == 0 && ctx.Err() == nil {
		select {
		case interval = <-c.welcome:
			welcomed = late.Stop()
		case <-c.recall:
			late.Reset(recallTimeouts * a.timing.welcome)
			err = c.send(a.recalled())
		case <-ctx.Done():
		}
	}
	if welcomed {
		a.logger.Info("node registered", "addr", address, "node", a.cfg.NodeName)
		connected.Store(true)
		err = c.sendLoop(ctx, interval)
		connected.Store(false)
	}
	return welcomed, c.close(ctx, err, received)
}

// close ends the stream, waits for its goroutines and returns why it was lost. The
// peer's own reason, which Receive gives, says more than a failed Send (io.EOF).
func (c *session) close(ctx context.Context, sent error, received <-chan error) error {
	var why error
	if errors.Is(sent, io.EOF) {
		select {
		case why = <-received:
			sent = nil
		case <-time.After(c.agent.timing.send): // Receive may be waiting for an election
		}
	}
	cause := context.Cause(ctx)
	c.end(nil)
	_ = c.stream.CloseRequest() // the stream is lost: no more can be learned
	_ = c.stream.CloseResponse()
	if why == nil {
		<-received
		why = cause
	}
	c.readers.running.Wait()
	if sent != nil && cause == nil { // otherwise Send failed because the session had ended
		return sent
	}
	return why
}

func (a *Agent) hello() *wire.AgentHello {
	// Live jobs first: one that ends meanwhile is then in the outbox, never in neither.
	listed := map[spool.Attempt]bool{}
	for _, j := range a.registry.jobs() {
		listed[j.attempt] = true
	}
	for _, key := range a.outbox.keys() {
		listed[key] = true
	}
	running := make([]*wire.RunningJob, 0, len(listed))
	for key := range listed {
		running = append(running, key.Message())
	}
	address, _, _ := net.SplitHostPort(a.cfg.DirectLinks.Advertise) // without one, the leader takes the connection's
	return &wire.AgentHello{
		Node: wire.FromRegisterNode(core.RegisterNode{
			Name:     a.cfg.NodeName,
			Address:  address,
			Labels:   a.cfg.Labels,
			Capacity: a.capacity,
			Agent:    a.incarnation,
			BootID:   a.boot + "/" + a.spoolID, // a new spool loses the jobs as a reboot does
			Version:  a.cfg.Version,
			OS:       osName(),

			IMEXChannels: a.mounts.GetImexChannels(),
		}),
		Running: running,
		Recalls: true,
		Cluster: a.cluster.Load(),
		Steps:   a.relay.support(),

		AnswersTrials: true,
		LooksUpUsers:  true,
		Obstacles:     a.obstacles.message(),

		SharedSettings: a.settingsReport(),

		TimeLimits: a.timeLimitSupport(),
		Settings: &wire.AgentSettings{
			KillWaitSeconds: uint32(a.killWait.Seconds()), Uid: uint32(os.Geteuid()), Cgroups: a.groups,
		},

		StepQueries: true, ReadsForOthers: true, UnequalShares: true, Epilog: a.cfg.Hooks.Epilog != "", Commands: a.commandNames(),
		HooksAtAllocation: a.cfg.Hooks.atAllocation(), SlurmSettings: true, ConfirmsEnds: true, Discovers: a.cfg.Discovery != nil,
	}
}

// sendLoop sends reports, heartbeats and output until the stream is lost. Output goes only
// when nothing else is due, one chunk at a time, so it never holds the others up.
func (c *session) sendLoop(ctx context.Context, interval time.Duration) error {
	outbox := c.agent.outbox
	outbox.resend(time.Now()) // all that earlier streams may have lost
	c.agent.records.resend(time.Now())
	c.agent.epilogs.resend()
	c.agent.failing.resend()
	raise(outbox.wake)
	heartbeat := time.NewTicker(interval)
	defer heartbeat.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-outbox.wake:
			err = c.sendReports()
		case <-heartbeat.C:
			err = c.sendHeartbeat()
		case <-c.agent.vitals.checkup.News():
			err = c.sendHeartbeat()
		default:
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-outbox.wake:
				err = c.sendReports()
			case <-heartbeat.C:
				err = c.sendHeartbeat()
			case <-c.agent.vitals.checkup.News():
				err = c.sendHeartbeat()
			case <-c.agent.obstacles.answered:
				err = c.sendHeartbeat()
			case <-c.agent.relay.up.Ready():
				err = c.sendSteps()
			case <-c.agent.records.wake:
				err = c.sendEnds(c.agent.records.takeDue(), nil)
			case answer := <-c.answers:
				err = c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_StepAnswer{StepAnswer: answer}})
			case outcome := <-c.outcomes:
				err = c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Outcome{Outcome: outcome}})
			case chunk := <-c.chunks:
				err = c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Output{Output: chunk}})
			}
		}
		if err != nil {
			return err
		}
	}
}

// sendSteps sends one batch of the step messages that no direct link can carry.
func (c *session) sendSteps() error {
	for _, p := range c.agent.relay.up.Take() {
		m, err := p.Decode()
		if err != nil {
			continue // a process sent an invalid body
		}
		transit := &wire.StepTransit{Message: m, Uid: p.UID}
		if err := c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Step{Step: transit}}); err != nil {
			return err
		}
	}
	return nil
}

func (c *session) sendReports() error {
	if err := c.sendFailing(); err != nil {
		return err
	}
	news := c.agent.epilogs.take() // first, so that it follows the reports that were due before it
	due := c.agent.outbox.take(time.Now())
	steps, more := c.agent.records.takeFinal(due)
	for ; more; steps, more = c.agent.records.takeFinal(due) {
		if err := c.sendEnds(steps, nil); err != nil {
			return err
		}
	}
	if err := c.sendEnds(steps, due); err != nil || news == nil {
		return err
	}
	return c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: news}})
}

// sendEnds reports finished steps and jobs, if there are any.
func (c *session) sendEnds(steps []*wire.StepReport, jobs []core.JobReport) error {
	if len(steps)+len(jobs) == 0 {
		return nil
	}
	message := &wire.JobReports{Steps: steps, Reports: make([]*wire.JobReport, len(jobs))}
	for i, report := range jobs {
		message.Reports[i] = wire.FromReport(report)
	}
	return c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: message}})
}

// sendHeartbeat also schedules the reports again that have long been unacknowledged.
func (c *session) sendHeartbeat() error {
	now := time.Now()
	c.agent.outbox.resend(now.Add(-c.agent.timing.resend))
	c.agent.records.resend(now.Add(-c.agent.timing.resend))
	if err := c.sendFailing(); err != nil {
		return err
	}
	return c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Heartbeat{Heartbeat: c.agent.heartbeat(now)}})
}

// send ends the session if the stream blocks for too long.
func (c *session) send(message *wire.AgentMessage) error {
	stuck := time.AfterFunc(c.agent.timing.send, func() {
		c.end(fmt.Errorf("timed out: the controller read no message for %v", c.agent.timing.send))
	})
	defer stuck.Stop()
	message.SentAt = wire.FromTime(time.Now())
	if err := c.stream.Send(message); err != nil {
		return fmt.Errorf("send to controller: %w", err)
	}
	return nil
}

// receive handles the leader's messages. It never waits for a job or a file.
func (c *session) receive(ctx context.Context) (err error) {
	defer func() { c.end(err) }()
	welcomed := false
	for {
		message, err := c.stream.Receive()
		if err != nil {
			return fmt.Errorf("receive from controller: %w", err)
		}
		if welcome := message.GetWelcome(); welcome != nil && !welcomed {
			if err := c.agent.bind(welcome); err != nil {
				return err
			}
			if unseen := welcome.GetSharedSettings(); unseen != nil && c.agent.cfg.SharedSettings != nil {
				c.agent.cfg.SharedSettings.Offer(unseen)
				return fmt.Errorf("version %d of the shared settings comes before any work", unseen.GetVersion())
			}
			welcomed = true
			if !welcome.GetStepJobs() {
				c.agent.relay.forgetJobs()
			}
			interval := time.Duration(welcome.GetHeartbeatSeconds()) * time.Second
			if interval <= 0 {
				interval = defaultHeartbeat
			}
			c.agent.useChecks(welcome.GetChecks())
			c.welcome <- interval
			continue
		}
		if message.GetRecall() != nil && !welcomed {
			raise(c.recall)
			continue
		}
		if !welcomed {
			return fmt.Errorf("the controller's first message is %T, not a welcome", message.GetKind())
		}
		c.handleMessage(ctx, message)
	}
}

func (c *session) handleMessage(ctx context.Context, message *wire.ControllerMessage) {
	a := c.agent
	switch kind := message.GetKind().(type) {
	case *wire.ControllerMessage_Launch:
		a.launch(kind.Launch)
	case *wire.ControllerMessage_StartHost:
		a.startHostAtAllocation(kind.StartHost)
	case *wire.ControllerMessage_Slurm:
		a.slurm.Store(kind.Slurm)
	case *wire.ControllerMessage_Terminate:
		a.terminate(kind.Terminate)
	case *wire.ControllerMessage_Suspend:
		if j := a.running(kind.Suspend.GetJob(), kind.Suspend.GetAttempt()); j != nil {
			j.suspend(kind.Suspend)
		}
	case *wire.ControllerMessage_TimeLimit:
		if j := a.running(kind.TimeLimit.GetJob(), kind.TimeLimit.GetAttempt()); j != nil {
			j.setTimeLimit(kind.TimeLimit)
		}
	case *wire.ControllerMessage_Signal:
		if j := a.running(kind.Signal.GetJob(), kind.Signal.GetAttempt()); j != nil {
			j.signal(kind.Signal)
		}
	case *wire.ControllerMessage_StepQuery:
		go c.answer(ctx, kind.StepQuery)
	case *wire.ControllerMessage_Call:
		go c.answerCall(ctx, wire.ToCommandCall(kind.Call))
	case *wire.ControllerMessage_Trial:
		go c.answerTrial(ctx, kind.Trial)
	case *wire.ControllerMessage_LookUp:
		go a.obstacles.answer(kind.LookUp)
	case *wire.ControllerMessage_Ack:
		a.records.acknowledge(kind.Ack.GetSteps())
		if len(kind.Ack.GetJobs()) > 0 && !a.obstacles.spoolIsLate() { // otherwise the reports are sent again
			a.obstacles.awaitSpool(func() {
				for _, key := range kind.Ack.GetJobs() {
					a.acknowledge(spool.ToAttempt(key))
				}
			})
		}
	case *wire.ControllerMessage_ReadOutput:
		c.readers.start(ctx, kind.ReadOutput)
	case *wire.ControllerMessage_Step:
		a.relay.take(kind.Step)
	case *wire.ControllerMessage_StepJob:
		if j := a.running(kind.StepJob.GetJob(), kind.StepJob.GetAttempt()); j != nil {
			j.setLostNodes(kind.StepJob.GetLost())
		}
		a.relay.updateJob(kind.StepJob)
	case *wire.ControllerMessage_Checks:
		a.useChecks(kind.Checks)
	case *wire.ControllerMessage_Controllers:
		if a.cfg.Discovery != nil {
			a.obstacles.awaitSpool(func() { a.cfg.Discovery.Learn(kind.Controllers.GetAddresses()) })
		}
	case *wire.ControllerMessage_SharedSettings:
		if a.cfg.SharedSettings != nil {
			a.cfg.SharedSettings.Offer(kind.SharedSettings)
		}
	case *wire.ControllerMessage_LeaderTime:
		a.readClock(kind.LeaderTime, time.Now())
	case *wire.ControllerMessage_StopOutput:
		c.readers.stop(kind.StopOutput.GetRequest())
	default: // a newer controller's; what an agent must understand comes with a new Welcome
		a.logger.Warn("message of unknown kind ignored", "kind", fmt.Sprintf("%T", kind))
	}
}

// terminate ends a job at the leader's request. It ignores one that does not run here.
func (a *Agent) terminate(order *wire.Terminate) {
	j := a.running(order.GetJob(), order.GetAttempt())
	if j != nil {
		j.stopFor(core.JobReport{State: core.JobCancelled, Message: order.GetWhy()}, order.GetCause(), order.GetExit())
	}
	if order.GetConfirm() {
		go a.confirmEnd(j, &wire.RunningJob{Job: order.GetJob(), Attempt: order.GetAttempt()})
	}
}

// running returns the attempt if it runs here, else nil.
func (a *Agent) running(id uint64, attempt uint32) *job {
	return a.registry.find(spool.Attempt{Job: core.JobID(id), Number: attempt})
}
