package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestScriptOfAFinishedJobIsKeptOnlyAsConfigured(t *testing.T) {
	f := newFixture(t)
	s := &historyService{f.server, new(importAudit)}
	job := jobWith()
	job.Payload = core.Payload{Script: []byte("#!/bin/sh\n"), Environment: []string{"A=1"}}
	waits, ended := f.queue(job), f.run(job)
	failed := f.run(job)
	f.must(core.ReportJobs{Reports: []core.JobReport{{Job: ended, Attempt: 1, State: core.JobCompleted}}})
	f.end(failed, 1)
	expect := func(what string, caller identity, q *wire.ScriptRequest, want ...bool) {
		t.Helper()
		answer := valueOf(ask(caller, s.Script, q))
		sameList(t, what, []bool{len(answer.Script) > 0, len(answer.Environment) > 0}, want...)
	}
	expect("a pending job, for its coordinator", asCarol, &wire.ScriptRequest{Ref: refTo(waits)}, true, true)
	expect("a finished job", asAlice, &wire.ScriptRequest{Ref: refTo(ended)}, false, false)
	expect("a failed job", asAlice, &wire.ScriptRequest{Ref: refTo(failed)}, true, false)
	f.respecify(func(s *core.ClusterSpec) { s.Jobs.StoreFailedScripts = new(false) })
	expect("a failed job where the site declines", asAlice, &wire.ScriptRequest{Ref: refTo(failed)}, false, false)
	f.respecify(func(s *core.ClusterSpec) { s.Jobs.StoreScripts, s.Jobs.StoreEnvironments = true, true })
	f.withHistoryFile()
	expect("where both are stored", asAlice, &wire.ScriptRequest{Ref: refTo(ended)}, true, true)
	f.past = []*core.Job{pastJob(waits), pastJob(50)}
	expect("a former job with the same ID", asAlice,
		&wire.ScriptRequest{Ref: refTo(waits), SubmittedAt: wire.FromTime(f.past[0].SubmittedAt)}, false, false)
	coded(t, "an unknown job", errOf(ask(asAlice, s.Script, &wire.ScriptRequest{Ref: refTo(99)})), "job_not_found")
	f.past[1].Spec.User = "carol"
	coded(t, "the owner's name with another UID", errOf(ask(asCarol, s.Script, &wire.ScriptRequest{Ref: refTo(50)})), "script_denied")
	must(t, f.config.Imports.History.Close())
	expect("a pending job needs no history", asAlice, &wire.ScriptRequest{Ref: refTo(waits)}, true, true)
	same(t, "a finished one fails with it", errOf(ask(asAlice, s.Script, &wire.ScriptRequest{Ref: refTo(ended)})) != nil, true)
}

func TestScriptOfAComponentIsThatOfItsOwnRecord(t *testing.T) {
	f := newFixture(t)
	s := &historyService{f.server, new(importAudit)}
	f.past = []*core.Job{pastJob(50)}
	same(t, "a forgotten job's script", len(valueOf(ask(asAlice, s.Script, &wire.ScriptRequest{Ref: refTo(50)})).Script), 0)
	leader := f.queue(twoComponents()...)
	q := &wire.ScriptRequest{Ref: &wire.JobRef{Id: uint64(leader), Offset: new(uint32(1))}}
	same(t, "the component", valueOf(s.jobOf(t.Context(), f.view(), q)).ID, leader+1)
}

func TestImportedCommandLinesAreAsPrivateAsScripts(t *testing.T) {
	f := newFixture(t)
	columns := core.Columns(core.AppendColumn(core.AppendColumn(nil, "SubmitLine", "srun --export=A=secret"), "AllocTRES", "cpu=1"))
	job := pastJob(50)
	job.Placed = &core.Placer{Imported: columns}
	f.past = []*core.Job{job}
	heir := with(asAlice, func(id *identity) { id.User = "heir" }) // of her UID
	for _, caller := range []identity{asAlice, asOperator, asBob, asCarol, heir} {
		want := columns
		if errOf(ask(caller, historyService{server: f.server}.Script, &wire.ScriptRequest{Ref: refTo(50)})) != nil {
			want = core.Columns(core.AppendColumn(core.AppendColumn(nil, "SubmitLine", ""), "AllocTRES", "cpu=1"))
		}
		same(t, caller.User+" reads it", want == columns, caller.User == asAlice.User || caller.User == asOperator.User)
		access := f.server.jobAccessOf(caller.context())
		steps := []core.Step{{StepKey: core.StepKey{Job: 50}, JobSubmittedAt: job.SubmittedAt, Imported: columns}}
		steps = valueOf(stepService{f.server}.visibleSteps(t.Context(), access, steps, false))
		sameList(t, caller.User, []core.Columns{core.Columns(access.fullRecord(job).GetImported()), steps[0].Imported}, want, want)
	}
}
