package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestNextAttemptCanBeChangedBeforeTheLastHasExited(t *testing.T) {
	jobs := core.JobSelection{Refs: []core.JobRef{{ID: 1}}}
	requeue, release := core.RequeueJobs{JobSelection: jobs, By: "root"}, core.ReleaseJobs{JobSelection: jobs, By: "root"}
	requeueHeld := core.RequeueJobs{JobSelection: jobs, By: "root", Hold: core.HeldByOperator}
	hold := core.HoldJobs{JobSelection: jobs, By: "root", Hold: core.HeldByOperator}
	update := func(c core.JobChanges) core.Command {
		return core.UpdateJobs{JobSelection: jobs, By: "root", Changes: c}
	}
	grow, rename := update(core.JobChanges{Size: core.SizeChanges{MemoryMiB: new(uint64(200))}}), update(core.JobChanges{Name: new("again")})
	wait := update(core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{{Kind: core.AfterOK, On: whole(2)}}}})
	for name, test := range map[string]struct {
		commands []core.Command
		reason   core.Reason
		memory   uint64
	}{
		"retry with more memory": {[]core.Command{requeueHeld, grow, rename, release}, core.ReasonNone, 200},
		"update and stay held":   {[]core.Command{requeueHeld, grow}, core.ReasonJobHeldAdmin, 200},
		"requeue, then hold":     {[]core.Command{requeue, hold}, core.ReasonJobHeldAdmin, 100},
		"hold, then requeue":     {[]core.Command{hold, requeue}, core.ReasonJobHeldAdmin, 100},
		"hold and release":       {[]core.Command{hold, release, requeue}, core.ReasonNone, 100},
		"new dependency":         {[]core.Command{requeue, wait}, core.ReasonDependency, 100},
		"hold across a suspension": {
			[]core.Command{hold, core.SuspendJobs{JobSelection: jobs, By: "root"}, core.ResumeJobs{JobSelection: jobs, By: "root"}, requeue},
			core.ReasonJobHeldAdmin, 100,
		},
	} {
		r := newReplica(t)
		r.addNode("n1", 4, 1000)
		id := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.MemoryMiB = 100 }), job())[0], "n1")
		for _, command := range test.commands {
			if err := r.apply(command)[0].(core.Controlled).Errors[0]; err != nil {
				t.Fatalf("%s: %T: %v", name, command, err)
			}
		}
		want(t, name+": memory of the running attempt", r.View().Job(id).Spec.MemoryMiB, 100)
		r.report(id, core.JobFailed)
		wantState(r, id, core.JobPending)
		want(t, name+": reason", r.View().Job(id).Reason, test.reason)
		want(t, name+": memory", r.View().Job(id).Spec.MemoryMiB, test.memory)
	}
}
