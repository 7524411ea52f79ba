package automation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	maxLocalRuns = 4    // of one command on the leader, at a time
	maxNodeRuns  = 1024 // of one command on all nodes
	maxRetry     = time.Minute

	// reconnectWait is how long a call waits for the agent of a node that is not down, as after a failover.
	reconnectWait = 2 * time.Minute
)

// Executor runs the commands that the state lists, and records their outcomes. Set the exported fields before use.
type Executor struct {
	Commands []program.Command // of this controller's configuration
	// RunOnNode is dispatch.Dispatch.RunOnNode.
	RunOnNode func(context.Context, *core.CommandCall) (core.CommandOutcome, error)
	Mail      func(ctx context.Context, job *core.Job, message string) error
	View      func() *state.View
	Proposer  Proposer
	Logger    hclog.Logger

	mu      sync.Mutex
	failing map[string]string // guarded by mu; the last error of each command whose last run failed
}

// run is a call that this leader has started.
type run struct {
	queue   string // calls of one queue share a limit
	cancel  context.CancelFunc
	outcome chan core.CommandOutcome // holds it until it is committed
}

// Run executes calls until ctx is done, and then returns nil. It is a task of the leader.
func (x *Executor) Run(ctx context.Context) error {
	var group sync.WaitGroup
	defer group.Wait()
	runs, finished := map[string]*run{}, make(chan struct{}, 1)
	for {
		view, busy := x.View(), map[string]int{}
		x.settle(ctx, view, runs)
		for _, r := range runs {
			if len(r.outcome) == 0 {
				busy[r.queue]++
			}
		}
		for call := range x.View().CommandCalls() {
			queue, limit := fmt.Sprint(call.Command, call.OnNode), maxLocalRuns
			if call.OnNode {
				limit = maxNodeRuns
			}
			if runs[call.ID] != nil || busy[queue] >= limit {
				continue
			}
			ctx, cancel := context.WithCancel(ctx)
			r := &run{queue, cancel, make(chan core.CommandOutcome, 1)}
			runs[call.ID], busy[queue] = r, busy[queue]+1
			group.Go(func() {
				if outcome := x.execute(ctx, call); ctx.Err() == nil {
					r.outcome <- outcome
				}
				select {
				case finished <- struct{}{}:
				default:
				}
			})
		}
		if !x.wait(ctx, view, finished, len(runs) > 0) {
			return nil
		}
	}
}

// wait returns when there may be work, or false once ctx is done.
func (x *Executor) wait(ctx context.Context, view *state.View, finished <-chan struct{}, running bool) bool {
	var again <-chan time.Time // an outcome may have failed to commit
	if running {
		again = time.After(time.Second)
	} else if !retry.Sleep(ctx, pace/2) {
		return false
	}
	select {
	case <-view.Changed():
	case <-finished:
	case <-again:
	case <-ctx.Done():
	}
	return retry.Sleep(ctx, pace/10)
}

// settle commits the outcomes, and stops the runs of calls that are no longer listed.
func (x *Executor) settle(ctx context.Context, view *state.View, runs map[string]*run) {
	if len(runs) == 0 {
		return
	}
	listed := map[string]bool{}
	var command core.FinishCalls
	for call := range view.CommandCalls() {
		if listed[call.ID] = true; runs[call.ID] != nil && len(runs[call.ID].outcome) > 0 && len(command.Outcomes) < maxQueued {
			outcome := <-runs[call.ID].outcome
			runs[call.ID].outcome <- outcome
			command.Outcomes = append(command.Outcomes, outcome)
		}
	}
	for id, r := range runs {
		if !listed[id] {
			r.cancel()
			delete(runs, id)
		}
	}
	if len(command.Outcomes) == 0 {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if _, err := x.Proposer.Propose(bounded, command); err != nil && ctx.Err() == nil {
		x.Logger.Warn("outcomes of commands not committed, retrying", "error", err)
	}
}

// execute runs a call, and repeats it if it asks for that.
func (x *Executor) execute(ctx context.Context, call *core.CommandCall) core.CommandOutcome {
	backoff := retry.New(time.Second, maxRetry, retry.QuarterJitter)
	for {
		outcome := x.once(ctx, call)
		if ctx.Err() != nil {
			return outcome
		}
		x.note(call, outcome.Error)
		if outcome.Error == "" || !call.Retry || !retry.Sleep(ctx, backoff.Next()) {
			return outcome
		}
	}
}

func (x *Executor) once(ctx context.Context, call *core.CommandCall) core.CommandOutcome {
	outcome, err := core.CommandOutcome{ID: call.ID}, error(nil)
	switch {
	case call.Command == core.MailCommand:
		if job := x.View().Job(call.Job); job != nil {
			err = x.Mail(ctx, job, call.Stdin)
		}
	case call.OnNode:
		outcome, err = x.onNode(ctx, call)
	default:
		outcome, err = x.locally(ctx, call)
	}
	if err != nil {
		return core.CommandOutcome{ID: call.ID, ExitCode: -1, Error: wire.ValidText(err.Error())}
	}
	return outcome
}

func (x *Executor) locally(ctx context.Context, call *core.CommandCall) (core.CommandOutcome, error) {
	at := slices.IndexFunc(x.Commands, func(c program.Command) bool { return c.Name == call.Command })
	if at < 0 {
		return core.CommandOutcome{}, core.Errorf(core.NotFound,
			"undefined command %s: add a command block to the configuration of every controller", call.Command)
	}
	return x.Commands[at].RunCall(ctx, call), nil
}

// onNode runs a call on its node. A reboot that the agent cannot do falls back to the controller's command.
func (x *Executor) onNode(ctx context.Context, call *core.CommandCall) (core.CommandOutcome, error) {
	reboot := call.Slot == ""
	for late := time.Now().Add(reconnectWait); ; {
		node := x.View().Node(call.Nodes)
		if reboot && (node == nil || node.Power.State != core.Rebooting || node.Agent != call.Agent) {
			return core.CommandOutcome{ID: call.ID}, nil
		}
		outcome, err := x.RunOnNode(ctx, call)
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
		if outcome, missing := x.locally(ctx, &remote); missing == nil {
			return outcome, nil
		}
		if core.KindOf(err) == core.Unavailable && !node.Down { // an earlier leader may have rebooted it
			return core.CommandOutcome{ID: call.ID}, nil
		}
		return outcome, err
	}
}

// note logs a failure, and keeps it for Warnings if the command runs on the leader.
func (x *Executor) note(call *core.CommandCall, failure string) {
	if failure != "" {
		x.Logger.Warn("command failed", "command", call.Command, "plugin", call.Slot, "nodes", call.Nodes, "error", failure)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if delete(x.failing, call.Command); failure == "" || call.OnNode || call.Command == core.MailCommand {
		return
	}
	if x.failing == nil {
		x.failing = map[string]string{}
	}
	x.failing[call.Command] = failure
}

// Warnings names the granted commands that this controller lacks, and those whose last run failed.
func (x *Executor) Warnings() (warnings []string) {
	x.mu.Lock()
	failing := maps.Clone(x.failing)
	x.mu.Unlock()
	for _, slot := range x.View().PluginSlots(core.PluginAutomation) {
		if slot.Active == nil || slot.Name == core.ShadowSlot {
			continue
		}
		for _, grant := range slot.Active.Grants {
			switch name, isCommand := strings.CutPrefix(grant, abi.GrantCommandPrefix); {
			case !isCommand:
			case !slices.ContainsFunc(x.Commands, func(c program.Command) bool { return c.Name == name }):
				warnings = append(warnings, fmt.Sprintf(
					"automation %s needs the command %s: add a command block to this controller's configuration", slot.Name, name))
			case failing[name] != "":
				warnings = append(warnings, fmt.Sprintf("command %s of automation %s failed: %s", name, slot.Name, failing[name]))
			}
		}
	}
	return warnings
}
