package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/test/testenv"
)

// foreseen is a scheduler that has looked at these jobs.
type foreseen []*core.Job

func (f foreseen) Explain(job *core.Job) core.Explanation {
	why := core.NewMessage("limit_reached", 1, "job of user "+job.Spec.User)
	return core.Explanation{Job: job, Reason: core.ReasonPriority, Message: why.String(), Coded: why}
}

func (f foreseen) Foresee(job *core.Job) core.Explanation { return f.Explain(job) }

func (foreseen) Site() (none cluster.Site) { return none }

func (foreseen) UnknownOrder(...string) string { return "" }

func (f foreseen) Expected() (starts []core.ExpectedStart) {
	for _, job := range f {
		starts = append(starts, core.ExpectedStart{Job: job.ID, At: time.Unix(1, 0), Nodes: []string{"berth"}})
	}
	return starts
}

// TestNoCallTellsWhatTheSpecificationHides makes every call that users may make, as a user who is
// not the owner of the jobs that there are, and looks for the owner in the answers.
func TestNoCallTellsWhatTheSpecificationHides(t *testing.T) {
	testenv.Slow(t)
	const name, user, directory, comment = "zeppelin", "hugo", "/friedrichshafen", "hydrogen"
	most := uint32(10)
	for _, others := range []string{core.OthersRedacted, core.OthersHidden} {
		r, _ := populated(t, others)
		spec, seen := r.store.View().Spec()
		spec.QOS = []core.QOS{{Name: "normal", Limits: core.Limits{PerUser: core.Bounds{Jobs: &most, Submitted: &most}}}}
		spec.Accounts[0].DefaultQOS = "normal"
		r.must(core.ReplaceSpec{By: "root", Spec: spec, Seen: seen, Bills: true})
		var jobs foreseen
		for i := range 3 {
			submission := sleepJob(ownerUID)
			submission.Spec.Name, submission.Spec.User, submission.Spec.WorkDir = name, user, directory
			submission.Spec.Account, submission.Spec.QOS, submission.Spec.Comment = "physics", "normal", comment
			id := r.must(core.SubmitJobs{RequestKey: fmt.Sprint("h", i), Jobs: []core.Submission{submission}}).(core.Submitted).Jobs[0]
			switch i {
			case 0:
				r.must(core.HoldJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, Hold: core.HeldByUser, By: user})
			case 1:
				r.start(id)
			case 2:
				r.start(id)
				r.end(id, 1)
			}
			jobs = append(jobs, r.store.View().Job(id))
		}
		r.past, r.server.config.Forecast = jobs, jobs
		for _, method := range calls(t) {
			if right := callRules[procedure(method)]; right.role > core.RoleUser || right.public || right.controllers {
				continue
			}
			for _, job := range jobs {
				for uid, sees := range map[uint32]bool{7003: false, 7010: false, 7011: true} {
					answer := r.call(t, method, uid, job.ID)
					secrets := []string{name, user, directory, comment}
					if others == core.OthersHidden {
						secrets = append(secrets, "berth") // where it will run
					}
					tells := slices.ContainsFunc(secrets, func(s string) bool { return strings.Contains(answer, s) })
					if tells && !sees {
						t.Errorf("others_jobs = %s: %s tells user %d of a job of somebody else: %.300q", others, method.FullName(), uid, answer)
					}
				}
			}
		}
	}
}

func TestCommandLinesAreAsPrivateAsOutput(t *testing.T) {
	const secret = "sbatch --export=KEY=zeppelin"
	r, _ := populated(t, "")
	var jobs foreseen
	for i := range 2 {
		submission := sleepJob(ownerUID)
		submission.Spec.Account, submission.Spec.Origin = "physics", &core.Origin{Line: secret}
		id := r.must(core.SubmitJobs{RequestKey: fmt.Sprint("l", i), Jobs: []core.Submission{submission}}).(core.Submitted).Jobs[0]
		if i > 0 {
			r.start(id)
			r.end(id, 1)
		}
		jobs = append(jobs, r.store.View().Job(id))
	}
	r.past, r.server.config.Forecast = jobs, jobs
	owners := false
	for _, method := range calls(t) {
		if callRules[procedure(method)].scope != shown {
			continue
		}
		for _, job := range jobs {
			if strings.Contains(r.call(t, method, 7003, job.ID), secret) {
				t.Errorf("%s tells another user the command line", method.FullName())
			}
			owners = owners || method.Name() == "Get" && strings.Contains(r.call(t, method, ownerUID, job.ID), secret)
		}
	}
	if !owners {
		t.Error("the owner does not get the command line")
	}
}

func TestUsageIsCountedForOneselfCoordinatorsAndOperators(t *testing.T) {
	f := newFixture(t)
	same(t, "by default", f.server.jobAccessOf(asBob.context()).seesUsage("alice", "physics"), true)
	f.showOthers(core.OthersRedacted)
	job := pastJob(1)
	for caller, want := range map[identity]bool{asAlice: true, asBob: false, asCarol: true, asOperator: true} {
		v := f.server.jobAccessOf(caller.context())
		sameList(t, caller.User+" counts, owns, and counts sums",
			[]bool{v.seesUsage("alice", "physics"), v.owns(job), v.seesUsage("", "physics")}, want, want, true)
	}
	same(t, "two users without an account",
		f.server.jobAccessOf(anonymous.context()).owns(pastJob(1, func(s *core.JobSpec) { s.UID = noID })), false)
}

func TestReadOnlyTokenOfTheOwnerSeesNoCommandLine(t *testing.T) {
	f := newFixture(t)
	job := pastJob(1, func(s *core.JobSpec) { s.Origin = &core.Origin{Line: "secret"} })
	job.SetPause(core.Pause{Next: core.NextAttempt{Spec: job.Spec}})
	for role, want := range map[core.Role]string{core.RoleUser: "secret", core.RoleViewer: ""} {
		record := f.server.jobAccessOf(with(asAlice, func(id *identity) { id.Role = role }).context()).fullRecord(job)
		sameList(t, role.String(), []string{record.Spec.CommandLine, record.NextSpec.CommandLine}, want, want)
	}
}
