package state

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

func TestManyReferencesAreSplitAmongCommands(t *testing.T) {
	r := hetReplica(t)
	leader, elements := r.submitHet(job(), job(), job()), r.submit(job(array(t, "1-9")))[0]
	r.mustStart(elements, "n1")
	v := r.View()
	costs := []int{v.refCost(whole(leader)), v.refCost(whole(elements)), v.refCost(element(elements, 1))}
	want(t, "costs", costs, []int{3, 2, elementCost})
	refs := elementsOf(elements, maxSelected/elementCost, 1).Refs
	for name, c := range map[string]struct {
		refs  []core.JobRef
		sizes []int
		last  int
	}{
		"the most, with a repeat": {append(slices.Clone(refs[1:]), refs[1]), []int{len(refs)}, len(refs) - 1},
		"one more":                {append(slices.Clone(refs), whole(99)), []int{len(refs), 1}, len(refs)},
		"a repeat more":           {append(slices.Clone(refs), refs[1]), []int{len(refs)}, 1},
	} {
		parts, places := v.Split(these(c.refs...))
		var sizes []int
		for _, part := range parts {
			sizes = append(sizes, len(part.Refs))
		}
		want(t, name, append(sizes, places[len(places)-1]), append(c.sizes, c.last))
	}
}

func TestManyUnstartedElementsBecomeOneSet(t *testing.T) {
	r := withNodes(newReplica(t))
	id, other := r.submitArray(1000, nil), r.submit(job())[0]
	r.mustStart(id, "n1")
	s := elementsOf(id, 2*db.MinPart+2, 2)
	s.Refs = append(s.Refs, whole(other))
	parts, places := r.View().Split(s)
	want(t, "parts", parts, []core.JobSelection{
		these(element(id, 0)), {Refs: []core.JobRef{whole(id)}, Elements: indicesIn(t, "2-256:2")}, these(whole(other)),
	})
	want(t, "places", slices.Compact(places), []int{0, 1, NoPlace, 2})

	atLevel(9, r).apply()
	parts, _ = r.View().Split(s)
	want(t, "parts for older controllers", parts, []core.JobSelection{s})
}

func TestFilterOverALongQueueBecomesReferences(t *testing.T) {
	r := newReplica(t)
	of := func(users ...string) core.JobSelection {
		return core.JobSelection{Filter: core.JobFilter{Users: users}}
	}
	narrows := func(s core.JobSelection) bool {
		_, narrowed := r.View().Candidates(s, "root")
		return narrowed
	}
	jobs := r.submitMany(maxUnnarrowed, func(int, *core.JobSpec) {})
	want(t, "a short queue", narrows(of("ann")), false)
	other := r.submit(job(func(s *core.JobSpec) { s.User = "bob" }))[0]
	all, _ := r.View().Candidates(of("ann", "bob"), "root")
	want(t, "the newest first", []core.JobID{all.Refs[0].ID, all.Refs[maxUnnarrowed].ID}, []core.JobID{other, jobs[0]})
	want(t, "no match, no filter, references", []bool{narrows(of("eve")), narrows(of()), narrows(all)}, []bool{true, false, false})
}

func TestHoldOfCandidatesSparesRunningJobs(t *testing.T) {
	r := withNodes(newReplica(t))
	running := r.run("n1")
	r.submitMany(maxUnnarrowed, func(int, *core.JobSpec) {})
	done := r.complete(core.HoldJobs{JobSelection: core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}}, Hold: core.HeldByUser, By: "ann"})
	want(t, "held", done.Changed, maxUnnarrowed)
	want(t, "next attempt", r.View().Job(running).Paused().Next.Held, core.NotHeld)
}
