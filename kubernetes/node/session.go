package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	welcomeTimeout = 10 * time.Second // from dialling to the leader's first message
	resendAfter    = 15 * time.Second // for a report that is not acknowledged
)

var errChanged = errors.New("the node's labels, taints or capacity have changed")

// node is the agent of one Kubernetes node. It reports for the jobs whose rank 0 is there.
type node struct {
	*Fleet
	name    string
	logger  hclog.Logger
	tracker *tracker
	drainer *drainer
	launch  func(*core.Job) // does not block
	changed chan struct{}   // has a token after each check of Kubernetes

	cluster      atomic.Pointer[wire.ClusterBinding] // see binding
	registration atomic.Pointer[core.RegisterNode]

	presence // only the registrar
}

// session is one stream to the leader. One goroutine sends and one receives.
type session struct {
	node       *node
	stream     agent.Stream
	registered *core.RegisterNode
	chunks     chan *wire.OutputChunk
	tasks      sync.WaitGroup

	mu      sync.Mutex // guards readers
	readers map[uint64]context.CancelFunc
}

// runSession keeps the node registered with the controller at an address: see agent.Link.
func (n *node) runSession(ctx context.Context, address string) (welcomed bool, err error) {
	for {
		if welcomed, err = n.register(ctx, address); !errors.Is(err, errChanged) {
			return welcomed, err
		}
	}
}

// register opens a stream and serves it until it is lost or the registration is out of date.
func (n *node) register(parent context.Context, address string) (welcomed bool, err error) {
	ctx, end := context.WithCancelCause(parent)
	defer end(nil)
	late := time.AfterFunc(welcomeTimeout, func() {
		end(fmt.Errorf("registration timed out: no answer from controller %s within %v", address, welcomeTimeout))
	})
	defer late.Stop()
	stream, err := n.Dial(ctx, address)
	if err != nil {
		return false, fmt.Errorf("dial controller %s: %w", address, err)
	}
	c := &session{
		node: n, stream: stream, registered: n.registration.Load(),
		chunks: make(chan *wire.OutputChunk), readers: map[uint64]context.CancelFunc{},
	}
	// If the controller refuses the node, Receive returns the reason.
	_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: c.hello()}, SentAt: timestamppb.Now()})
	first, err := stream.Receive()
	if err != nil {
		return false, err
	}
	if first.GetWelcome() == nil || !late.Stop() {
		return false, fmt.Errorf("protocol error: the first message from controller %s is not a welcome", address)
	}
	if err := n.bind(first.GetWelcome()); err != nil {
		return false, err
	}
	n.logger.Info("node registered", "addr", address)
	notify(n.drainer.changed)
	c.tasks.Go(func() { end(c.receive(ctx)) })
	end(c.sendLoop(ctx, time.Duration(max(1, first.GetWelcome().GetHeartbeatSeconds()))*time.Second))
	_ = stream.CloseRequest() // the stream has ended, and ctx has the cause
	_ = stream.CloseResponse()
	c.tasks.Wait()
	return true, context.Cause(ctx)
}

func (c *session) hello() *wire.AgentHello {
	attempts := c.node.tracker.attempts(c.node.name)
	hello := &wire.AgentHello{
		Node: wire.FromRegisterNode(*c.registered), Cluster: c.node.binding(attempts), TimeLimits: &wire.TimeLimitSupport{},
		UnequalShares: true,
	}
	for this := range attempts {
		hello.Running = append(hello.Running, &wire.RunningJob{Job: uint64(this.job), Attempt: this.number})
	}
	return hello
}

// sendLoop sends heartbeats, output and reports.
func (c *session) sendLoop(ctx context.Context, interval time.Duration) (err error) {
	heartbeat := time.NewTicker(interval)
	defer heartbeat.Stop()
	var sent map[attempt]time.Time
	for err == nil {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-heartbeat.C:
			err = c.stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Heartbeat{Heartbeat: &wire.Heartbeat{SentAt: timestamppb.Now()}}})
		case chunk := <-c.chunks:
			err = c.stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Output{Output: chunk}})
		case <-c.node.changed:
			if sent, err = c.report(sent); err == nil && c.node.registration.Load() != c.registered {
				return errChanged
			}
		}
	}
	return err
}

// report sends the reports that are new or overdue, and returns when each pending one was last sent.
func (c *session) report(before map[attempt]time.Time) (sent map[attempt]time.Time, err error) {
	sent, reports := map[attempt]time.Time{}, &wire.JobReports{}
	for _, report := range c.node.tracker.reports(c.node.name) {
		this := attempt{report.Job, report.Attempt}
		if sent[this] = before[this]; time.Since(sent[this]) > resendAfter {
			sent[this] = time.Now()
			reports.Reports = append(reports.Reports, wire.FromReport(report))
		}
	}
	if len(reports.Reports) > 0 {
		err = c.stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: reports}, SentAt: timestamppb.Now()})
	}
	return sent, err
}

// receive handles the leader's messages until the stream ends. It never waits for Kubernetes.
func (c *session) receive(ctx context.Context) error {
	n := c.node
	for {
		message, err := c.stream.Receive()
		if err != nil {
			return fmt.Errorf("receive from controller: %w", err)
		}
		switch kind := message.GetKind().(type) {
		case *wire.ControllerMessage_Launch:
			if job, err := wire.ToJob(kind.Launch.GetJob()); err != nil {
				n.logger.Error("invalid launch message: upgrade the operator", "error", err)
			} else {
				n.launch(job)
			}
		case *wire.ControllerMessage_Terminate:
			n.tracker.terminate(attemptIn(kind.Terminate), n.name, kind.Terminate.GetWhy())
		case *wire.ControllerMessage_TimeLimit:
			seconds := kind.TimeLimit.GetSeconds()
			if seconds > 0 {
				seconds += kind.TimeLimit.GetOverSeconds()
			}
			n.tracker.setTimeLimit(attemptIn(kind.TimeLimit), time.Duration(seconds)*time.Second)
		case *wire.ControllerMessage_Ack:
			for _, job := range kind.Ack.GetJobs() {
				n.tracker.acknowledge(attemptIn(job), n.name)
			}
		case *wire.ControllerMessage_ReadOutput:
			c.read(ctx, kind.ReadOutput)
		case *wire.ControllerMessage_StopOutput:
			c.stop(kind.StopOutput.GetRequest())
		case *wire.ControllerMessage_Suspend, *wire.ControllerMessage_Signal:
			n.logger.Warn("pods cannot be suspended or signalled: the job keeps running")
		}
	}
}

// aboutAttempt is a message that names an attempt.
type aboutAttempt interface {
	GetJob() uint64
	GetAttempt() uint32
}

func attemptIn(message aboutAttempt) attempt {
	return attempt{core.JobID(message.GetJob()), message.GetAttempt()}
}
