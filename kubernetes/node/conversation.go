package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	welcomePatience = 10 * time.Second // from dialling to the leader's first word
	resendAfter     = 15 * time.Second // a report without an answer is told again
	capacityEvery   = time.Minute      // between looks at what others have of the node
)

// conversation is one stream to the leader, from hello to its loss. One goroutine sends and
// one receives.
type conversation struct {
	node     *node
	stream   agent.Stream
	capacity core.Resources // as it was registered
	chunks   chan *wire.OutputChunk
	tasks    sync.WaitGroup

	mu      sync.Mutex // guards readers
	readers map[uint64]context.CancelFunc
}

// converse speaks for the node to the controller at an address: see agent.Link.
func (n *node) converse(parent context.Context, address string) (welcomed bool, err error) {
	ctx, end := context.WithCancelCause(parent)
	defer end(nil)
	late := time.AfterFunc(welcomePatience, func() {
		end(fmt.Errorf("controller %s did not welcome the node within %v", address, welcomePatience))
	})
	defer late.Stop()
	hello, capacity, err := n.hello(ctx)
	if err != nil {
		return false, err
	}
	stream, err := n.Dial(ctx, address)
	if err != nil {
		return false, fmt.Errorf("dial controller %s: %w", address, err)
	}
	c := &conversation{node: n, stream: stream, capacity: capacity, chunks: make(chan *wire.OutputChunk), readers: map[uint64]context.CancelFunc{}}
	// A refusal is what Receive says, whatever became of the hello.
	_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}, SentAt: timestamppb.Now()})
	first, err := stream.Receive()
	if err != nil {
		return false, err
	}
	if first.GetWelcome() == nil || !late.Stop() {
		return false, fmt.Errorf("controller %s did not begin with a welcome", address)
	}
	if err := n.bind(first.GetWelcome()); err != nil {
		return false, err
	}
	n.logger.Info("node registered", "addr", address)
	c.tasks.Go(func() { end(c.receive(ctx)) })
	err = c.talk(ctx, time.Duration(max(1, first.GetWelcome().GetHeartbeatSeconds()))*time.Second)
	end(err)
	_ = stream.CloseRequest() // the stream is lost: no more can be learned
	_ = stream.CloseResponse()
	c.tasks.Wait()
	return true, context.Cause(ctx)
}

func (n *node) hello(ctx context.Context) (*wire.AgentHello, core.Resources, error) {
	registration, err := n.registration(ctx, n.name)
	if err != nil {
		return nil, core.Resources{}, err
	}
	registration.Agent = n.incarnation
	attempts, err := n.attempts(ctx)
	if err != nil {
		return nil, core.Resources{}, err
	}
	hello := &wire.AgentHello{Node: wire.FromRegisterNode(registration), Cluster: n.binding(attempts)}
	for this := range attempts {
		hello.Running = append(hello.Running, &wire.RunningJob{Job: uint64(this.job), Attempt: this.number})
	}
	return hello, registration.Capacity, nil
}

// talk sends heartbeats, output and the ends of jobs until the stream is lost, or until
// others have taken so much of the node that it has to be registered anew.
func (c *conversation) talk(ctx context.Context, interval time.Duration) error {
	heartbeat, look, weigh := time.NewTicker(interval), time.NewTicker(c.node.pace()), time.NewTicker(capacityEvery)
	defer heartbeat.Stop()
	defer look.Stop()
	defer weigh.Stop()
	told := map[attempt]time.Time{}
	for {
		var err error
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-heartbeat.C:
			err = c.stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Heartbeat{Heartbeat: &wire.Heartbeat{SentAt: timestamppb.Now()}}})
		case chunk := <-c.chunks:
			err = c.stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Output{Output: chunk}})
		case <-look.C:
			err = c.report(ctx, told)
		case <-weigh.C:
			var now core.RegisterNode
			if now, err = c.node.registration(ctx, c.node.name); err == nil && now.Capacity != c.capacity {
				return fmt.Errorf("the node can give %v now, and could %v", now.Capacity, c.capacity)
			}
		}
		if err != nil {
			return err
		}
	}
}

// report tells the ends that have not been told, or not been acknowledged for long.
func (c *conversation) report(ctx context.Context, told map[attempt]time.Time) error {
	now := time.Now()
	ends, err := c.node.ends(ctx, now)
	if err != nil {
		return err
	}
	reports := &wire.JobReports{}
	for _, report := range ends {
		this := attempt{report.Job, report.Attempt}
		if now.Sub(told[this]) > resendAfter {
			told[this] = now
			reports.Reports = append(reports.Reports, wire.FromReport(report))
		}
	}
	if len(reports.Reports) == 0 {
		return nil
	}
	return c.stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: reports}, SentAt: timestamppb.Now()})
}

// receive has done what the leader says, and returns why it says no more. What takes long
// is done beside it.
func (c *conversation) receive(ctx context.Context) error {
	for {
		message, err := c.stream.Receive()
		if err != nil {
			return fmt.Errorf("receive from controller: %w", err)
		}
		switch kind := message.GetKind().(type) {
		case *wire.ControllerMessage_Launch:
			c.tasks.Go(func() { c.node.launch(ctx, kind.Launch) })
		case *wire.ControllerMessage_Terminate:
			err = c.node.terminate(ctx, kind.Terminate)
		case *wire.ControllerMessage_Ack:
			for _, key := range kind.Ack.GetJobs() {
				if err == nil {
					err = c.node.acknowledge(ctx, attempt{core.JobID(key.GetJob()), key.GetAttempt()})
				}
			}
		case *wire.ControllerMessage_ReadOutput:
			c.read(ctx, kind.ReadOutput)
		case *wire.ControllerMessage_StopOutput:
			c.stop(kind.StopOutput.GetRequest())
		case *wire.ControllerMessage_Suspend, *wire.ControllerMessage_Signal:
			c.node.logger.Warn("Kubernetes cannot suspend pods or send them signals: the job runs on as it was")
		}
		if err != nil {
			return err
		}
	}
}
