package step

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// View says what Attach does with a running step.
type View struct {
	Step uint32

	// The only task whose input, output or error is connected; nil: all.
	InputRank, OutputRank, ErrorRank *uint32

	// Attached gets the step's layout. If it returns false, Attach returns at once.
	Attached func([]*wire.StepNode) bool
}

// Attach connects the call's standard streams to a step that another process runs, as sattach does, and returns the
// step's exit code. The step goes on if ctx is done first. Of Options, only the ways to the manager are used.
func (c *Call) Attach(ctx context.Context, view View) (exitCode int, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if !c.Options.Managed {
		return core.ExitFailure, core.Errorf(core.Conflict, "job %d has no step manager: it runs in pods or on older agents", c.Job)
	}
	// The link outlives an interrupt, to tell the manager that the viewer has left.
	linked, unlink := context.WithCancel(context.WithoutCancel(ctx))
	defer unlink()
	messages := make(chan *wire.StepMessage, 4*steplink.Window)
	manager, err := c.openManager(linked, messages)
	if err != nil {
		return core.ExitFailure, err
	}
	go c.tend(linked)
	manager.link.Send(&wire.StepBody{Kind: &wire.StepBody_Attach{Attach: &wire.StepAttach{Step: view.Step}}})
	v := viewing{call: c, View: view, link: manager.link, taken: make(chan struct{}, 1)}
	defer v.close()
	for m := range chans.Values(ctx, messages) {
		if why := m.GetUndelivered(); why != "" {
			manager.link.Close()
			return core.ExitFailure, core.Errorf(core.Conflict, "%s", why)
		}
		if exitCode, over, err := v.take(ctx, manager.link.Take(m)); over || err != nil {
			return exitCode, err
		}
	}
	return core.ExitFailure, context.Cause(ctx)
}

// viewing is the state of Attach.
type viewing struct {
	View
	call    *Call
	link    *steplink.Link
	output  *output       // nil until the manager has answered
	taken   chan struct{} // a token when the tasks have the last piece of input
	skipped bool          // output was dropped on its way here
}

func (v *viewing) take(ctx context.Context, body *wire.StepBody) (exitCode int, over bool, err error) {
	switch kind := body.GetKind().(type) {
	case *wire.StepBody_Grant:
		var tasks uint32
		for _, node := range kind.Grant.GetNodes() {
			tasks += uint32(len(node.GetRanks()))
		}
		for _, rank := range []*uint32{v.InputRank, v.OutputRank, v.ErrorRank} {
			if rank != nil && *rank >= tasks {
				return core.ExitFailure, true, core.Errorf(core.Invalid, "the step has no task %d: they are numbered from 0 to %d", *rank, tasks-1)
			}
		}
		if !v.Attached(kind.Grant.GetNodes()) {
			return core.ExitOK, true, nil
		}
		v.output = newOutput(v.call, tasks)
		v.output.streams[0].only, v.output.streams[1].only = v.OutputRank, v.ErrorRank
		go v.passInput(ctx)
	case *wire.StepBody_Output:
		if kind.Output.GetGap() {
			v.skipped = true
			v.output.print("sattach: warning: output was skipped, because it came faster than it was read")
		}
		if err := v.output.write(kind.Output); err != nil {
			return core.ExitFailure, true, fmt.Errorf("write the step's output: %w", err)
		}
	case *wire.StepBody_Taken:
		chans.Notify(v.taken)
	case *wire.StepBody_Result:
		if signal := kind.Result.GetSignal(); signal != 0 {
			return 128 + int(signal), true, nil
		}
		if kind.Result.GetExitCode() == core.ExitOK && v.output != nil && (!v.output.close() || v.skipped) {
			return core.ExitFailure, true, core.Errorf(core.Conflict, "the output shown is incomplete; srun has received all of it")
		}
		return int(kind.Result.GetExitCode()), true, nil
	}
	return 0, false, nil
}

// passInput sends standard input piece by piece. Its end is not passed on: that belongs to srun.
func (v *viewing) passInput(ctx context.Context) {
	for buffer := make([]byte, 32<<10); v.call.Stdin != nil; {
		n, err := v.call.Stdin.Read(buffer)
		if n > 0 {
			v.link.Send(&wire.StepBody{Kind: &wire.StepBody_Input{Input: &wire.TaskInput{
				Data: bytes.Clone(buffer[:n]), OnlyRank: v.InputRank,
			}}})
			if !chans.Await(ctx, v.taken) {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// close tells the manager that the viewer leaves. If that is lost, the manager notices its silence.
func (v *viewing) close() {
	if v.output != nil {
		v.output.close()
	}
	v.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{}}})
	time.Sleep(steplink.Beat / 2) // the way sends in the background
}
