package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

func TestWhatCanBeUpdatedInEachState(t *testing.T) {
	type update = core.UpdateJobs
	type changes = core.JobChanges
	owner, size := core.JobSelection{Owner: new(uint32(0))}, new(new(job()).Size())
	priority := new(job()).Priority()
	for name, c := range map[string]struct {
		state  string
		update update
		code   core.Code
	}{
		"no priority":                 {"pending", update{Changes: changes{Priority: most(0)}}, "priority_invalid"},
		"the owner keeps a priority":  {"pending", update{JobSelection: owner, Changes: changes{Priority: &priority}}, ""},
		"the owner raises it":         {"pending", update{JobSelection: owner, Changes: changes{Priority: most(priority + 1)}}, "priority_raise_denied"},
		"an operator raises it":       {"pending", update{Changes: changes{Priority: most(priority + 1)}}, ""},
		"an unknown dependency":       {"pending", update{Changes: changes{Dependencies: &core.Dependencies{List: []core.Dependency{dependency(core.AfterOK, whole(9))}}}}, "dependency_invalid"},
		"a finished job's note":       {"finished", update{Changes: changes{AdminComment: new("x")}}, ""},
		"with its name":               {"finished", update{Changes: changes{AdminComment: new("x"), Name: new("x")}}, "update_job_finished"},
		"with its size":               {"finished", update{Changes: changes{AdminComment: new("x")}, Size: size}, "update_job_finished"},
		"a running job's size":        {"running", update{Changes: changes{Name: new("x")}, Size: size}, "update_job_started"},
		"its deadline alone":          {"running", update{Changes: changes{End: new(start.Add(time.Hour))}, Running: true}, "update_job_started"},
		"its empty partition":         {"running", update{Changes: changes{Partition: new("")}}, "update_job_started"},
		"the owner keeps its limit":   {"running", update{JobSelection: owner, Changes: changes{TimeLimit: new(time.Hour)}, Running: true}, ""},
		"a completing job's limit":    {"cancelled", update{Changes: changes{TimeLimit: new(time.Minute)}, Running: true}, "update_job_started"},
		"a suspended job's partition": {"suspended", update{Changes: changes{Partition: new(core.DefaultPartition)}}, "update_job_started"},
		"or its reservation":          {"suspended", update{Changes: changes{Reservation: new("")}}, "update_job_started"},
		"a requeuing job's partition": {"requeuing", update{Changes: changes{Partition: new("unknown")}}, "partition_not_found"},
		"or its priority":             {"requeuing", update{JobSelection: owner, Changes: changes{Priority: most(priority + 1)}}, "priority_raise_denied"},
	} {
		r := withNodes(newReplica(t))
		c.update.Refs, c.update.By = []core.JobRef{whole(r.jobIn(c.state))}, "ann"
		want(t, name, r.code(c.update), c.code)
		checkInvariants(t, r.View())
	}
}

func TestTimeLimitOfARunningJobAgainstNoLimitAndADeadline(t *testing.T) {
	r := withNodes(newReplica(t))
	limit := func(s core.JobSelection, to time.Duration) core.Code {
		return r.code(core.UpdateJobs{JobSelection: s, Changes: core.JobChanges{TimeLimit: &to}, Running: true, By: "ann"})
	}
	want(t, "the owner sets a first limit", limit(ownedBy(0, selected(r.runAs(untimed))), time.Hour), "")
	due := r.runAs(onTerms(core.Terms{End: start.Add(2 * time.Hour)}))
	want(t, "no limit before a deadline", limit(selected(due), core.Unlimited), "time_past_deadline")
}

func TestUpdateSetsEachField(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job(func(s *core.JobSpec) { s.SetOmitted(core.OmittedTime | core.OmittedRequeue | core.OmittedReservation) }))[0]
	size := new(job(cpus(3))).Size()
	want(t, "refusal", r.code(core.UpdateJobs{JobSelection: selected(id), By: "ann", Size: &size, Changes: core.JobChanges{
		Requeue: new(false), TimeLimit: new(time.Hour), MinTimeSeconds: most(60), EvenShares: true, Reservation: new(""),
	}}), "")
	r.updateAs(nil, id, core.JobChanges{Name: new("next")})
	spec := r.View().Job(id).Spec
	want(t, "fields", []any{spec.CPUsPerTask, spec.NoRequeue, spec.On().MinTime, spec.On().EvenShares}, []any{uint32(3), true, time.Minute, true})
	want(t, "omitted", spec.From().Omitted, core.OmittedWallLimits) // an operator has set the limit
	reserved := job()
	reserved.SetOmitted(core.OmittedReservation)
	want(t, "a named reservation", queue.Updated(&core.UpdateJobs{Changes: core.JobChanges{Reservation: new("a")}}, &reserved).From().Omitted, 0)
}

func TestAgeRestartsWhenAnUpdateRemovesTheLastDependency(t *testing.T) {
	r := newReplica(t)
	first := r.submit(job())[0]
	list := []core.Dependency{dependency(core.AfterOK, whole(first))}
	id := r.submit(job(after(list...)))[0]
	depend := func(id core.JobID, list []core.Dependency) *core.Job {
		want(t, "refusal", r.updateAs(nil, id, core.JobChanges{Dependencies: &core.Dependencies{List: list}}), "")
		return r.View().Job(id)
	}
	want(t, "it had none", depend(first, nil).Paused().Released, time.Time{})
	want(t, "it still has one", depend(id, list).Paused().Released, time.Time{})
	free := depend(id, nil)
	want(t, "it has none left", free.Paused().Released, r.now)
	want(t, "reason", free.Reason, core.ReasonNone)
}

func TestCircularDependenciesAreRefused(t *testing.T) {
	r := hetReplica(t)
	plain := r.submit(job())[0]
	second := r.submit(job(after(dependency(core.AfterOK, whole(plain)))))[0]
	third := r.submit(job(after(dependency(core.AfterOK, whole(second)))))[0]
	leader, elements, others := r.submitHet(job(), job()), r.submit(job(array(t, "1-4")))[0], r.submit(job(array(t, "1-4")))[0]
	want(t, "hold", r.code(core.HoldJobs{JobSelection: these(element(elements, 1)), Hold: core.HeldByUser, By: "ann"}), "")
	for name, c := range map[string]struct {
		job, on core.JobRef
		code    core.Code
	}{
		"itself":                {whole(plain), whole(plain), "dependency_circular"},
		"through two others":    {whole(plain), whole(third), "dependency_circular"},
		"its other component":   {component(leader, 0), whole(leader + 1), "dependency_circular"},
		"its own array":         {element(elements, 1), whole(elements), "dependency_circular"},
		"its own record":        {element(elements, 1), whole(others + 1), "dependency_circular"},
		"its own element":       {element(elements, 1), element(elements, 1), "dependency_circular"},
		"another element":       {element(elements, 1), element(elements, 2), ""},
		"one of another array":  {whole(elements), element(others, 2), ""},
		"one of the same array": {whole(others), element(others, 3), "dependency_circular"},
	} {
		change := core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{dependency(core.AfterOK, c.on)}}}
		refusal, _ := r.View().Try(core.UpdateJobs{JobSelection: these(c.job), Changes: change, By: "ann"}).(core.Controlled)
		want(t, name, codeOf(refusal.Errors[0]), c.code)
	}
}

func TestUpdateIsCheckedAgainstTheRulesThatItMovesAJobUnder(t *testing.T) {
	r := newReplica(t)
	withPartitions(r)
	r.submit(job(in("short")), job(in("short")), job(in("short")))
	id := r.submit(job(in("long")))[0]
	want(t, "into a full partition", r.updateAs(nil, id, core.JobChanges{Partition: new("short")}), "submit_limit_reached")
	want(t, "within it", r.updateAs(nil, 1, core.JobChanges{TimeLimit: new(time.Minute)}), "")
	r = newReservingReplica(t, feature.ReservationLists)
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "booked", RequiresReservation: true})
		s.QOS = []core.QOS{{Name: "booked", RequiresReservation: true}}
	})
	inPartition := r.submit(job(inReservations("a"), in("booked")))[0]
	inQOS := r.submit(job(inReservations("a"), func(s *core.JobSpec) { s.QOS = "booked" }))[0]
	want(t, "a partition's", r.updateAs(nil, inPartition, core.JobChanges{Reservation: new("")}), "partition_needs_reservation")
	want(t, "a QOS's", r.updateAs(nil, inQOS, core.JobChanges{Reservation: new("")}), "qos_requires_reservation")
	want(t, "an unknown partition", r.updateAs(nil, inQOS, core.JobChanges{Partition: new("unknown")}), "partition_not_found")
	want(t, "into one", r.updateAs(nil, r.submit(job())[0], core.JobChanges{Partition: new("booked")}), "partition_needs_reservation")
}

func TestPreviewOfAnUpdate(t *testing.T) {
	r := withNodes(newReplica(t))
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "big", MemPerCPU: 7})
	})
	pending, running, requeuing, finished := r.jobIn("pending"), r.jobIn("running"), r.jobIn("requeuing"), r.jobIn("finished")
	elements := r.submit(job(array(t, "1-3"), func(s *core.JobSpec) { s.SetOmitted(core.OmittedMemory) }))[0]
	r.mustStart(elements, "n2")
	name, nice := core.JobChanges{Name: new("x")}, core.JobChanges{Nice: most(1)}
	narrowed := selected(elements)
	narrowed.Filter.States = []core.JobState{core.JobRunning}
	for title, c := range map[string]struct {
		selection core.JobSelection
		changes   core.JobChanges
		preview   string // the refusal, the numbers of jobs and of started ones, and whether one is pending
	}{
		"pending":             {selected(pending), name, "[ 1 0 true]"},
		"running":             {selected(running), name, "[ 1 1 false]"},
		"not while it runs":   {selected(running), nice, "[update_job_started 0 0 false]"},
		"requeuing":           {selected(requeuing), nice, "[ 1 0 true]"},
		"finished":            {selected(finished), name, "[update_job_finished 0 0 false]"},
		"its note":            {selected(finished), core.JobChanges{AdminComment: new("x")}, "[ 1 0 false]"},
		"part of an array":    {selected(elements), nice, "[ 1 0 true]"},
		"only its other part": {narrowed, nice, "[update_job_started 0 0 false]"},
		"unknown":             {selected(99), name, "[job_not_found 0 0 false]"},
		"of another user":     {ownedBy(7, selected(pending)), name, "[job_of_other_user 0 0 false]"},
		"an invalid size":     {selected(pending), core.JobChanges{Size: core.SizeChanges{CPUsPerTask: most(0)}}, "[invalid 0 0 false]"},
		"by a filter":         {core.JobSelection{Filter: narrowed.Filter}, name, "[ 1 1 false][ 1 1 true]"},
		"of its owner":        {ownedBy(7, core.JobSelection{Filter: narrowed.Filter}), name, ""},
	} {
		previews, err := r.View().PreviewUpdate(core.UpdateJobs{JobSelection: c.selection, Changes: c.changes, By: "ann"})
		must(err)
		got := ""
		for _, p := range previews {
			code := codeOf(p.Err)
			if core.KindOf(p.Err) == core.Invalid {
				code = "invalid"
			}
			got += fmt.Sprint([]any{code, len(p.Jobs), len(p.Started), p.Pending})
		}
		want(t, title, got, c.preview)
	}
	moved, _ := r.View().PreviewUpdate(core.UpdateJobs{JobSelection: selected(elements), Changes: core.JobChanges{Partition: new("big")}, By: "ann"})
	want(t, "the other partition's default", moved[0].Jobs[0].Spec.MemPerCPU, 7)
	_, err := r.View().PreviewUpdate(core.UpdateJobs{JobSelection: selected(pending), By: "ann"})
	wantCode(t, err, "update_empty")
}
