package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

func TestRunningSelectsJobsWithProcesses(t *testing.T) {
	r := withNodes(newReplica(t))
	pending, own, suspended := r.jobIn("pending"), r.runAs(uid(7)), r.jobIn("suspended")
	r.jobIn("cancelled")
	all := core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}}
	for name, c := range map[string]struct {
		selection core.JobSelection
		jobs      []core.JobID
		code      core.Code
	}{
		"nothing":         {code: "selection_empty"},
		"one":             {selection: selected(own), jobs: []core.JobID{own}},
		"unknown":         {selection: selected(99), code: "job_not_found"},
		"pending":         {selection: selected(pending), code: "job_not_running"},
		"of another user": {selection: ownedBy(8, selected(own)), code: "job_of_other_user"},
		"a filter":        {selection: all, jobs: []core.JobID{own, suspended}},
		"of its owner":    {selection: ownedBy(7, all), jobs: []core.JobID{own}},
	} {
		jobs, err := r.View().Running(c.selection, "ann")
		want(t, name, ids(jobs), c.jobs)
		want(t, name, codeOf(err), c.code)
	}
}

func TestEachFieldOfAFilterSelects(t *testing.T) {
	record := &core.Job{State: core.JobRunning, Placements: []core.Placement{{Node: "n1"}}, Spec: &core.JobSpec{
		User: "ann", Name: "work", Account: "lab", QOS: "low", Partition: "a", Terms: &core.Terms{Partitions: "a,b", Reservation: "night"},
	}}
	for value, filter := range map[string]func([]string) core.JobFilter{
		"ann":   func(list []string) core.JobFilter { return core.JobFilter{Users: list} },
		"work":  func(list []string) core.JobFilter { return core.JobFilter{Names: list} },
		"lab":   func(list []string) core.JobFilter { return core.JobFilter{Accounts: list} },
		"low":   func(list []string) core.JobFilter { return core.JobFilter{QOS: list} },
		"b":     func(list []string) core.JobFilter { return core.JobFilter{Partitions: list} },
		"night": func(list []string) core.JobFilter { return core.JobFilter{Reservations: list} },
		"n1":    func(list []string) core.JobFilter { return core.JobFilter{Nodes: list} },
	} {
		want(t, value, queue.Matcher(new(filter([]string{"other", value})))(record), true)
		want(t, "not "+value, queue.Matcher(new(filter([]string{"other"})))(record), false)
	}
	want(t, "another state", queue.Matcher(&core.JobFilter{States: []core.JobState{core.JobPending}})(record), false)
}

func TestRefusalNamesTheOwnerOnlyIfJobsAreVisible(t *testing.T) {
	for others, named := range map[string]bool{"": true, core.OthersHidden: false} {
		r := newReplica(t)
		r.specify(func(s *core.ClusterSpec) { s.Rights.OthersJobs = others })
		r.submit(job())
		_, err := r.View().Running(ownedBy(7, selected(1)), "bob")
		arguments, _ := core.MessageOf(err).Parts()
		want(t, "names ann", arguments[1] == "ann", named)
	}
}

func TestControlCommandsCountOnlyWhatTheyChange(t *testing.T) {
	r := withNodes(newReplica(t))
	pending, running, requeuing := selected(r.jobIn("pending")), selected(r.jobIn("running")), selected(r.jobIn("requeuing"))
	hold := func(s core.JobSelection) core.Command {
		return core.HoldJobs{JobSelection: s, Hold: core.HeldByUser, By: "ann"}
	}
	release := func(s core.JobSelection) core.Command {
		return core.ReleaseJobs{JobSelection: ownedBy(0, s), By: "ann"}
	}
	for _, command := range []core.Command{
		hold(pending), release(pending), core.SuspendJobs{JobSelection: running, By: "ada"}, core.CancelJobs{JobSelection: requeuing, By: "ann"},
	} {
		want(t, "the first time", one[core.Controlled](r, command).Changed, 1)
		want(t, "again", one[core.Controlled](r, command), core.Controlled{Errors: []error{nil}})
	}
	want(t, "a release of a suspended job", one[core.Controlled](r, core.ReleaseJobs{JobSelection: running, By: "ada"}).Changed, 0)
	want(t, "no kind of hold", r.code(core.HoldJobs{JobSelection: pending, By: "ann"}), "hold_kind_missing")
	want(t, "no user", r.code(core.CancelJobs{JobSelection: pending}), "requester_missing")
	want(t, "a resumption of a pending job", r.code(core.ResumeJobs{JobSelection: pending, By: "ada"}), "resume_not_suspended")
	want(t, "a hold of a cancelled job", r.code(hold(requeuing)), "job_not_pending")
	for level, code := range map[uint32]core.Code{feature.NextAttempts - 1: "job_not_pending", feature.NextAttempts: ""} {
		r = withNodes(atLevel(level, newReplica(t)))
		elements := r.submit(job(array(t, "1")))[0]
		r.mustStart(elements, "n1")
		want(t, "a hold of a running element", r.code(hold(these(element(elements, 1)))), code)
		want(t, "a hold of a requeuing job", r.code(hold(selected(r.jobIn("requeuing")))), code)
	}
}

func TestUserWithAReusedUIDControlsNoJobOfTheFormerUser(t *testing.T) {
	for level, refusal := range map[uint32]core.Code{9: "", 10: "job_of_other_user"} {
		r := atLevel(level, newReplica(t))
		of := ownedBy(7, selected(r.submit(job(uid(7)))[0]))
		hold := func(by string) core.Code {
			return codeOf(r.apply(core.HoldJobs{JobSelection: of, Hold: core.HeldByUser, By: by})[0].(core.Controlled).Errors[0])
		}
		want(t, "another name", hold("bob"), refusal)
		want(t, "another spelling", hold("Ann@ad.example.org"), "")
		r.specify(func(s *core.ClusterSpec) { s.UserAliases = map[string]string{"ann": "anna"} })
		want(t, "a new name", hold("anna"), "")
		want(t, "another name, beside an alias", hold("bob"), refusal)
	}
}
