package api

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestSignalsAreSentToWhatRuns(t *testing.T) {
	r := alone(t, true)
	runs := r.must(core.SubmitJobs{RequestKey: "first", Jobs: []core.Submission{sleepJob(ownerUID)}}).(core.Submitted).Jobs[0]
	r.must(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 1}})
	waits := r.must(core.SubmitJobs{RequestKey: "next", Jobs: []core.Submission{sleepJob(ownerUID)}}).(core.Submitted).Jobs[0]
	r.must(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: runs, Nodes: []string{"n1"}}}}})
	client := r.local()
	jobs := core.JobSelection{Refs: []core.JobRef{{ID: runs}, {ID: waits}}}
	done, err := client.Signal(t.Context(), jobs, int32(unix.SIGUSR1), wire.SignalScope_SIGNAL_SCOPE_ALL)
	if err != nil || done.Changed != 1 || done.Errors[0] != nil || done.Errors[1] == nil {
		t.Errorf("got %+v and %v, want the job that runs told and the other refused", done, err)
	}
	all := core.JobSelection{Filter: core.JobFilter{Users: []string{"alice"}}}
	if done, err := client.Signal(t.Context(), all, 9, 0); err != nil || done.Changed != 1 {
		t.Errorf("got %+v and %v for a filter", done, err)
	}
	if diff := cmp.Diff([]string{"10 to job 1", "9 to job 1"}, r.agents.signals); diff != "" {
		t.Error(diff)
	}
}

// deafAgents cannot deliver signals.
type deafAgents struct{ Agents }

func (deafAgents) Signal(*core.Job, int32, wire.SignalScope) error { return errInjected }

func (deafAgents) PostStep(context.Context, *wire.StepMessage, uint32) error { return errInjected }

func TestSignalMustExistAndCountsOnlyIfDelivered(t *testing.T) {
	f := newFixture(t)
	jobs := refsTo(f.running())
	send := func(signal int32) *wire.ControlResponse {
		return valueOf(ask(asAlice, jobService{f.server}.Signal, &wire.SignalJobsRequest{Jobs: jobs, Signal: signal}))
	}
	for signal, want := range map[int32]core.Code{0: "signal_invalid", 1: "", maxSignal: "", maxSignal + 1: "signal_invalid"} {
		sameList(t, fmt.Sprint(signal), outcomeCodes(send(signal)), want)
	}
	f.config.Agents = deafAgents{}
	same(t, "signalled without an agent", send(1).Changed, 0)
}
