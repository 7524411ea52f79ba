package automation

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// reconnectWait is how long a call waits for the agent of a node that is not down, as after a failover.
const reconnectWait = 2 * time.Minute

// execute runs a call once. delayed means that an outage has kept it from starting, so that it must be tried again.
func (x *Executor) execute(ctx context.Context, call *core.CommandCall) (_ core.CommandOutcome, delayed bool) {
	outcome, err := core.CommandOutcome{ID: call.ID}, error(nil)
	if call.Power != "" {
		call = x.beginStep(ctx, call)
	}
	switch {
	case call == nil:
	case call.Command == core.MailCommand:
		if job := x.View().Job(call.Job); job != nil {
			err = x.Mail(ctx, job, call.Stdin)
			delayed = core.KindOf(err) == core.Unavailable
		}
	case call.Command == core.SignalCommand:
		err = x.signal(ctx, call)
	case call.OnNode:
		outcome, err = x.onNode(ctx, call)
	default:
		outcome, delayed, err = x.locally(ctx, call)
	}
	if err != nil {
		return core.CommandOutcome{ID: call.ID, ExitCode: -1, Error: wire.ValidText(err.Error())}, delayed
	}
	return outcome, delayed
}

// beginStep returns the command of a power step or a reboot for those nodes that are still in that step, or nil if
// none is. A controller that was stalled must not act on its old view: the nodes may run jobs again.
func (x *Executor) beginStep(ctx context.Context, call *core.CommandCall) *core.CommandCall {
	for x.Barrier(ctx) != nil {
		if !retry.Sleep(ctx, pace) {
			return nil
		}
	}
	view := x.View()
	names, _ := core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	names = slices.DeleteFunc(names, func(name string) bool { return view.Node(name) == nil || view.Node(name).Power.Call != call.ID })
	if len(names) == 0 || view.CommandCall(call.ID) == nil {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, name := range names {
		x.began[name] = start{call.ID, x.Clock()}
	}
	current := *call
	current.Nodes = core.FoldHosts(names)
	return &current
}

// signal sends a signal once the job's agent is connected, unless the attempt has ended by then.
func (x *Executor) signal(ctx context.Context, call *core.CommandCall) error {
	scopes := map[string]wire.SignalScope{abi.ScopeScript: wire.SignalScope_SIGNAL_SCOPE_SCRIPT, abi.ScopeAll: wire.SignalScope_SIGNAL_SCOPE_ALL}
	for late := time.Now().Add(reconnectWait); ; {
		job := x.View().Job(call.Job)
		if job == nil || job.Attempt != call.Attempt || job.State != core.JobRunning && job.State != core.JobSuspended {
			return core.Refuse(core.Conflict, "job_not_running", call.Job)
		}
		err := x.Signal(job, call.Signal, scopes[call.Stdin])
		kind := core.KindOf(err)
		isTemporary := kind == core.Unavailable || kind == core.NotLeader // a new leader's dispatch may not have started yet
		if !isTemporary || time.Now().After(late) || !retry.Sleep(ctx, pace) {
			return err
		}
	}
}

func (x *Executor) locally(ctx context.Context, call *core.CommandCall) (outcome core.CommandOutcome, delayed bool, _ error) {
	at := slices.IndexFunc(x.Commands, func(c program.Command) bool { return c.Name == call.Command })
	if at < 0 {
		return outcome, x.MayGetCommand != nil && x.MayGetCommand(call), core.Errorf(core.NotFound,
			"undefined command %s: add a command block to the configuration of every controller", call.Command)
	}
	if call.Power == core.PoweringUp {
		outcome, delayed = x.Commands[at].RunCallWithFile(ctx, call, "SLURM_RESUME_FILE", resumeFile(x.View(), call.Nodes))
	} else {
		outcome, delayed = x.Commands[at].RunCall(ctx, call)
	}
	return outcome, delayed, nil
}

// onNode runs a call on its node. A reboot that the agent cannot do falls back to the controller's command.
func (x *Executor) onNode(ctx context.Context, call *core.CommandCall) (core.CommandOutcome, error) {
	reboot := call.Slot == ""
	for late := time.Now().Add(reconnectWait); ; {
		node := x.View().Node(call.Nodes)
		if reboot && (node == nil || node.Power.State != core.Rebooting || node.Agent != call.Agent) {
			return core.CommandOutcome{ID: call.ID}, nil
		}
		began := time.Now()
		outcome, err := x.RunOnNode(ctx, call)
		late = late.Add(time.Since(began)) // the time in which the command ran is no wait for its agent
		switch kind := core.KindOf(err); {
		case err == nil && reboot && strings.HasPrefix(outcome.Error, "killed by"), kind == core.Unknown && reboot:
			return core.CommandOutcome{ID: call.ID}, nil // by the shutdown
		case err == nil:
			return outcome, nil
		case kind != core.NotFound && node != nil && !node.Down && time.Now().Before(late) && retry.Sleep(ctx, pace):
			continue
		case !reboot:
			return outcome, err
		}
		remote := *call
		remote.OnNode = false
		if outcome, _, missing := x.locally(ctx, &remote); missing == nil {
			return outcome, nil
		}
		if core.KindOf(err) == core.Unavailable && !node.Down { // an earlier leader may have rebooted it
			return core.CommandOutcome{ID: call.ID}, nil
		}
		return outcome, err
	}
}
