package api

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

func TestStepSignalIsValidatedAndMustReachAComponent(t *testing.T) {
	f := newFixture(t)
	leader, waits, ended := f.runningComponents(), f.pending(), f.finished()
	send := func(id core.JobID, signal int32) (*wire.ControlResponse, error) {
		return ask(asAlice, stepService{f.server}.Signal, &wire.SignalStepRequest{Jobs: refsTo(id), Signal: signal})
	}
	for signal, want := range map[int32]core.Code{-1: "step_signal_invalid", maxSignal: "", maxSignal + 1: "step_signal_invalid"} {
		coded(t, fmt.Sprint(signal), errOf(send(leader, signal)), want)
	}
	absent := core.Refuse(core.Conflict, "not_pending", 1, 1)
	for name, c := range map[string]struct {
		job      core.JobID
		signal   int32
		failures map[core.JobID]error
		want     core.Code
	}{
		"cancelling in a finished job": {ended, 0, nil, ""},
		"a signal there":               {ended, 1, nil, "job_not_running"},
		"cancelling in a pending job":  {waits, 0, nil, "job_not_running"},
		"absent in one component":      {leader, 1, map[core.JobID]error{leader: absent}, ""},
		"absent in both":               {leader, 1, map[core.JobID]error{leader: absent, leader + 1: absent}, "not_pending"},
		"one is unreachable":           {leader, 1, map[core.JobID]error{leader: errInjected}, injected},
	} {
		f.config.Steps.Managers = stepManagers{signal: c.failures}
		sameList(t, name, outcomeCodes(valueOf(send(c.job, c.signal))), c.want)
	}
	f.useUpStepQueries(asAlice)
	coded(t, "one query too many", errOf(send(leader, 1)), "step_queries_too_many")
}

func TestPrivateStepHistoryIsCopiedOnlyByOperators(t *testing.T) {
	f := newFixture(t)
	f.showOthers(core.OthersRedacted)
	f.config.Steps.Ended = func(history.Mark, int) ([]core.StepBatch, history.Mark, error) { return nil, nil, errInjected }
	for caller, want := range map[identity]core.Code{asAlice: "step_history_private", asOperator: injected} {
		coded(t, caller.User, errOf(ask(caller, stepService{f.server}.Ended, &wire.EndedRequest{})), want)
	}
}
