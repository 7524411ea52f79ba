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
