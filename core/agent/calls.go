package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/wire"
)

// outcomeLife is how long the outcome of a command waits for a leader that repeats its call.
const outcomeLife = 10 * time.Minute

// commandRuns are the commands that a leader has asked for. They outlive its connection, so a failover neither
// interrupts nor repeats one.
type commandRuns struct {
	mu   sync.Mutex
	byID map[string]*commandRun // guarded by mu
}

type commandRun struct {
	done    chan struct{}
	outcome core.CommandOutcome // set before done is closed
}

func (a *Agent) commandNames() (names []string) {
	for _, c := range a.cfg.Commands {
		names = append(names, c.Name)
	}
	return append(names, core.CheckCommand)
}

// start returns the run of a call, and starts it if it is new.
func (r *commandRuns) start(ctx context.Context, command program.Command, call *core.CommandCall) *commandRun {
	r.mu.Lock()
	defer r.mu.Unlock()
	if run := r.byID[call.ID]; run != nil {
		return run
	}
	if r.byID == nil {
		r.byID = map[string]*commandRun{}
	}
	run := &commandRun{done: make(chan struct{})}
	r.byID[call.ID] = run
	go func() { // bounded by the command's time-out
		run.outcome, _ = command.RunCall(context.WithoutCancel(ctx), call) // a hang on a node is a finding about that node
		if call.Retry && run.outcome.Error != "" {
			r.forget(call.ID)
		} else {
			time.AfterFunc(outcomeLife, func() { r.forget(call.ID) })
		}
		close(run.done)
	}()
	return run
}

func (r *commandRuns) forget(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byID, id)
}

// answerCall runs the health checks or a command of the agent's configuration, and sends its outcome.
func (c *session) answerCall(ctx context.Context, call core.CommandCall) {
	a := c.agent
	outcome := core.CommandOutcome{ID: call.ID, ExitCode: -1, Error: "undefined command"}
	if call.Command == core.CheckCommand {
		a.forgetFacts()
		outcome = core.CommandOutcome{ID: call.ID, Faults: &core.NodeFaults{List: a.vitals.checkup.RunNow(ctx)}}
	} else if at := slices.IndexFunc(a.cfg.Commands, func(c checkup.Command) bool { return c.Name == call.Command }); at >= 0 {
		a.logger.Info("running a command for the leader", "command", call.Command, "plugin", call.Slot)
		call.OnNode, call.Nodes = true, a.cfg.NodeName
		run := a.commands.start(ctx, program.Command(a.cfg.Commands[at]), &call)
		if !chans.Await(ctx, run.done) {
			return
		}
		outcome = run.outcome
	}
	chans.Send(ctx, c.outcomes, wire.FromCommandOutcome(&outcome))
}
