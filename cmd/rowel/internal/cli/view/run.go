package view

import "github.com/rowelhq/rowel/core"

// RunStates returns the states of an automation's runs, in the order in which a run passes them.
func RunStates() []core.RunState {
	return []core.RunState{core.RunWaiting, core.RunRunning, core.RunRetrying, core.RunFailed, core.RunSkipped}
}

// RunAccepts reports whether core.SkipRuns or core.ReplayRuns applies to a run. A power command cannot be replayed,
// but one that is named by its ID is sent anyway, so that the user gets the reason.
func RunAccepts(run core.Run, verb string, named bool) bool {
	if verb == core.SkipRuns {
		return run.Ended == ""
	}
	return run.State != core.RunWaiting && run.State != core.RunRunning && (run.Power == "" || named)
}
