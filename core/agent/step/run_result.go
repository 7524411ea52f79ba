package step

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// usageOf returns the sum of some nodes; the caller holds the run's mu.
func usageOf(members []*member) *wire.StepUsage {
	var sum core.StepUsage
	for _, m := range members {
		sum = sum.Plus(wire.ToStepUsage(m.usage))
	}
	return wire.FromStepUsage(sum)
}

// resultOf returns how the tasks on some nodes ended, and their highest exit code; the caller holds mu.
func (r *run) resultOf(members []*member, err error) (result *wire.StepResult, exitCode int) {
	var worst *wire.TaskEnd
	for _, m := range members {
		worst = worse(worst, m.worst)
	}
	result = &wire.StepResult{State: r.state, Usage: usageOf(members), Message: r.message, Signal: worst.GetSignal()}
	exitCode = int(worst.GetExitCode())
	switch {
	case err != nil && err != errReported:
		result.ExitCode, result.Signal, result.Message = core.ExitFailure, 0, wire.ValidText(err.Error())
	case r.exitCode != nil:
		exitCode = *r.exitCode
		result.ExitCode, result.Signal = int32(exitCode), 0
	case result.Signal == 0:
		result.ExitCode = int32(exitCode)
	}
	if exitCode == core.ExitOK && len(members) < len(r.members) { // another component has run out of memory
		result.State = wire.JobState_JOB_STATE_UNSPECIFIED
	}
	return result, exitCode
}

// finish closes the step's output, and returns how it ended. With an error, it first ends the tasks that are left.
func (r *run) finish(ctx context.Context, err error) (result *wire.StepResult, exitCode int, _ error) {
	if err != nil {
		r.mu.Lock()
		r.cancelled = true // srun reports the error itself
		r.mu.Unlock()
		r.cancel(0, "")
		r.part(ctx)
	}
	r.launching.Wait()
	r.mu.Lock()
	for _, timer := range []*time.Timer{r.firstExit, r.afterTerm} {
		if timer != nil {
			timer.Stop()
		}
	}
	if err == nil {
		r.reportFailures()
	}
	result, exitCode = r.resultOf(r.members, err)
	if r.wasTerminated {
		exitCode = max(exitCode, core.ExitFailure)
	}
	result.InterruptedNode = r.interruptedNode
	for _, members := range r.components() {
		component, _ := r.resultOf(members, err)
		component.Job = members[0].job
		result.Components = append(result.Components, component)
	}
	if err == errReported {
		err = nil
	}
	r.mu.Unlock()
	r.inbox.wait()
	for _, m := range r.members {
		m.display.Close()
	}
	complete := true
	for _, o := range slices.Backward(r.outputs) {
		complete = o.close() && complete
	}
	lostOutput := !complete && exitCode == core.ExitOK && err == nil
	if lostOutput {
		exitCode = core.ExitFailure
	}
	for _, each := range append([]*wire.StepResult{result}, result.GetComponents()...) {
		if lostOutput {
			each.ExitCode, each.Message = core.ExitFailure, "its output could not be written"
		}
		each.State = cmp.Or(each.State, stateOf(each))
	}
	return result, exitCode, err
}

// stateOf follows Slurm, where a step that a signal has ended is cancelled.
func stateOf(result *wire.StepResult) wire.JobState {
	switch {
	case result.GetSignal() != 0:
		return wire.JobState_JOB_STATE_CANCELLED
	case result.GetExitCode() != 0:
		return wire.JobState_JOB_STATE_FAILED
	}
	return wire.JobState_JOB_STATE_COMPLETED
}
