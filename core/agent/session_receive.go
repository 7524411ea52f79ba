package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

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
		a.startHostAtAllocation(kind.StartHost, message.GetHostAccount())
	case *wire.ControllerMessage_Slurm:
		a.slurm.Store(kind.Slurm)
	case *wire.ControllerMessage_Terminate:
		a.terminate(kind.Terminate)
	case *wire.ControllerMessage_Suspend:
		if j := a.running(kind.Suspend.GetJob(), kind.Suspend.GetAttempt()); j != nil {
			j.suspend(kind.Suspend)
			go a.keepChanges(j)
		}
	case *wire.ControllerMessage_TimeLimit:
		if j := a.running(kind.TimeLimit.GetJob(), kind.TimeLimit.GetAttempt()); j != nil {
			if j.setTimeLimit(kind.TimeLimit) {
				go a.keepChanges(j)
			}
		}
	case *wire.ControllerMessage_Signal:
		if j := a.running(kind.Signal.GetJob(), kind.Signal.GetAttempt()); j != nil {
			j.signal(kind.Signal)
			if kind.Signal.GetBeginsGrace() {
				go a.keepGrace(j)
			}
		}
	case *wire.ControllerMessage_StepQuery:
		go c.answer(ctx, kind.StepQuery)
	case *wire.ControllerMessage_Call:
		go c.answerCall(ctx, wire.ToCommandCall(kind.Call))
	case *wire.ControllerMessage_Trial:
		go c.answerTrial(ctx, kind.Trial)
	case *wire.ControllerMessage_ComponentEnd:
		go a.keepComponentEnd(kind.ComponentEnd)
	case *wire.ControllerMessage_Launched:
		go a.keepLaunchElsewhere(kind.Launched)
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
	cause := order.GetCause()
	mayRunAgain := order.GetFailure() != nil || cause == wire.KillCause_KILL_CAUSE_PREEMPTION || cause == wire.KillCause_KILL_CAUSE_REQUEUE
	// A cancellation also decides the result of a script that has just exited, or that runs elsewhere.
	isCancellation := order.GetCancelledBy() != "" || order.GetScriptCancelledBy() != ""
	if (j != nil && mayRunAgain) || isCancellation {
		go a.keepCancellation(order)
	}
	if order.GetConfirm() {
		go a.confirmEnd(j, &wire.RunningJob{Job: order.GetJob(), Attempt: order.GetAttempt()})
	}
}

// running returns the attempt if it runs here, else nil.
func (a *Agent) running(id uint64, attempt uint32) *job {
	return a.registry.find(spool.Attempt{Job: core.JobID(id), Number: attempt})
}
