package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

func (r *replica) records() int { return r.View().state.Tables.Jobs.ByID.Items.Len() }

func TestArraysThatShareAFateStayOneRecordEach(t *testing.T) {
	const size, stages = core.MaxArrayElements, 3
	for _, killed := range []bool{false, true} {
		r := newReplica(t)
		first := r.submitArray(size, nil)
		for range stages {
			terms := awaiting(core.AfterCorr, first)
			terms.EndIfInvalid = killed
			r.submitArray(size, terms)
		}
		r.complete(updateOf(elementsOf(first+1, size, 1), core.JobChanges{Comment: new("all")}))
		r.complete(cancelOf(selected(first)))
		want(t, "records", r.records(), 1+stages)
		last := r.View().Job(first + stages)
		want(t, "reason", last.Reason, core.ReasonDependencyNeverSatisfied)
		want(t, "is cancelled", last.State == core.JobCancelled, killed)
	}
}

func TestElementsThatAreCancelledTogetherShareARecord(t *testing.T) {
	r := hurried(t)
	first := r.submitArray(1000, nil)
	next := r.submitArray(1000, awaiting(core.AfterCorr, first))
	single := r.submit(job(after(dependency(core.AfterNotOK, element(first, 998)))))[0]
	saved := snapshot(t, r.Store)
	want(t, "changed", r.complete(cancelOf(elementsOf(first, 1000, 2))).Changed, 500)
	want(t, "records", arrayOf(r, first), []string{"1_[1-999:2] PENDING", "1_[0-998:2] CANCELLED"})
	want(t, "what a dependent of one awaits", r.View().Job(single).Awaits, nil)
	want(t, "doomed", r.View().Job(next).Awaits.Doomed.String(), "0-998:2")
	rebuilt := newReplica(t)
	past, err := PackHistory(r.endedAttempts())
	must(err)
	rebuilt.complete(core.RestoreState{
		Upload: rebuilt.uploadPacked(rebuilt.pack(past, saved)), Foreign: true, ClusterID: "lost", HistoryBytes: uint64(len(past)),
	})
	want(t, "records after a rebuild", arrayOf(rebuilt, first), arrayOf(r, first))
	checkInvariants(t, rebuilt.View())

	for range 500 {
		r.report(r.mustStart(first, "n1"), core.JobCompleted)
	}
	r.catchUp()
	want(t, "records of the second array", arrayOf(r, next), []string{"2_[0-999] PENDING"})
	r.forgetAll()
	for i := range uint32(500) {
		started := r.mustStart(next, "n1")
		want(t, "index", r.View().Job(started).ArrayIndex, 2*i+1)
	}
	want(t, "refusals", len(r.startRefusal(next)), 1)
	want(t, "reason of the rest", r.View().Job(next).Reason, core.ReasonDependencyNeverSatisfied)
	checkInvariants(t, r.View())
}

func TestElementsThatShareARecordCanBeRequeued(t *testing.T) {
	r := hurried(t)
	id := r.submitArray(1000, nil)
	r.complete(cancelOf(elementsOf(id, 400, 2)))
	requeue := func(s core.JobSelection) core.Command {
		return core.RequeueJobs{JobSelection: s, By: "ann", Finished: true}
	}
	r.complete(cancelOf(selected(id)))
	want(t, "records to add", r.View().RecordsAdded(requeue(selected(id))), 1000)
	want(t, "one", r.complete(requeue(these(element(id, 6)))), core.Controlled{Errors: []error{nil}, Changed: 1})
	want(t, "its standing", elementStanding(r, id, 6), "free")
	want(t, "one of the array's record", r.complete(requeue(these(element(id, 7)))).Changed, 1)
	checkInvariants(t, r.View())
	r.complete(cancelOf(selected(id)))
	want(t, "all", r.complete(requeue(selected(id))), core.Controlled{Errors: []error{nil}, Changed: 1000})
	want(t, "pending", r.View().Counts().Of(core.JobPending), 1000)
	checkInvariants(t, r.View())
}

func TestManyElementsWithAnInvalidDependencyAreKilledAtOnce(t *testing.T) {
	r := hurried(t)
	first := r.submitArray(400, nil)
	terms := awaiting(core.AfterCorr, first)
	terms.EndIfInvalid = true
	next := r.submitArray(400, terms)
	cleanUp := r.submit(job(after(dependency(core.AfterNotOK, element(next, 1)))))[0]
	r.complete(cancelOf(elementsOf(first, 200, 1)))
	want(t, "records", arrayOf(r, next), []string{"2_[200-399] PENDING", "2_[0-199] CANCELLED"})
	want(t, "what the clean-up awaits", r.View().Job(cleanUp).Awaits, nil)
	checkInvariants(t, r.View())
}

func TestEndOfAnElementWritesNoDependentWhoseAnswerStays(t *testing.T) {
	r := hurried(t)
	id := r.submitArray(3, nil)
	for _, kind := range []string{core.After, core.AfterAny, core.AfterOK, core.AfterNotOK} {
		r.submitDependents(5, kind, id)
	}
	before := r.index
	r.report(r.mustStart(id, "n1"), core.JobCompleted)
	want(t, "records written", len(slices.Collect(r.View().JobsModifiedSince(before))), 2)
}

func TestRecordsAddedAreKnownBeforehand(t *testing.T) {
	r := newReplica(t)
	id := r.submitArray(1000, nil)
	some, all := selected(id), selected(id)
	some.Elements, all.Elements = indicesIn(t, "0-499"), indicesIn(t, "0-999")
	var got []int
	for _, command := range []core.Command{
		holdOf(some), cancelOf(some), holdOf(all), holdOf(selected(id)), core.Audited{Command: holdOf(elementsOf(id, 3, 1))},
	} {
		got = append(got, r.View().RecordsAdded(command))
	}
	want(t, "records", got, []int{500, 1, 0, 0, 3})
}

// workflow names jobs by the order of their submission, because the IDs depend on which elements have records.
type workflow struct {
	*replica
	ids []core.JobID
}

const workflowElements = 5

// fates describes each element.
func (w *workflow) fates() (all []string) {
	for n, id := range w.ids {
		for index := range uint32(workflowElements) {
			if job := w.record(id, index); job != nil {
				never := job.Awaits != nil && job.Awaits.Never
				all = append(all, fmt.Sprint(n, "_", index, " ", job.State, " ready ", isReady(job, index), " never ", never))
			}
		}
	}
	return all
}

func (w *workflow) record(id core.JobID, index uint32) *core.Job {
	if job := w.View().Job(id); job.ArrayID == 0 && index == 0 {
		return job
	}
	job, _ := w.View().state.Tables.Jobs.ResolveElement(id, index) // nil with an error
	return job
}

func isReady(job *core.Job, index uint32) bool {
	_, known := job.Earliest()
	isNext := !job.ArrayMaster() || job.NextIndices().Contains(index)
	return job.State == core.JobPending && job.Held == core.NotHeld && known && isNext
}

func (w *workflow) ref(random *rand.Rand) core.JobRef {
	id, index := w.ids[random.IntN(len(w.ids))], random.Uint32N(workflowElements)
	if random.IntN(3) > 0 && w.View().Job(id).ArrayID != 0 {
		return element(id, index)
	}
	return whole(id)
}

func (w *workflow) terms(random *rand.Rand) *core.Terms {
	terms := &core.Terms{AnyOf: random.IntN(4) == 0, EndIfInvalid: random.IntN(3) == 0}
	for range min(len(w.ids), random.IntN(4)) {
		kinds := []string{core.AfterCorr, core.AfterCorr, core.AfterCorr, core.After, core.AfterAny, core.AfterOK, core.AfterNotOK}
		d := dependency(kinds[random.IntN(len(kinds))], w.ref(random))
		if d.On.Index != nil && w.record(d.On.ID, *d.On.Index) == nil {
			d = core.Dependency{Kind: core.Singleton}
		}
		terms.Dependencies = append(terms.Dependencies, d)
	}
	return terms
}

// step does one thing that depends only on the source of randomness and on the fates.
func (w *workflow) step(random *rand.Rand) {
	switch n := random.IntN(20); {
	case n < 2 || len(w.ids) == 0:
		spec := job(onTerms(*w.terms(random)))
		spec.Name = fmt.Sprint("name", random.IntN(2))
		spec.Array, _ = core.ParseArray([]string{"", "0-4", "0-4", "1-3", "0-4:2"}[random.IntN(5)]) // the first is no array
		w.ids = append(w.ids, w.submit(spec)[0])
	case n < 3:
		w.complete(cancelOf(these(w.ref(random))))
	case n < 4:
		w.complete(updateOf(these(w.ref(random)), core.JobChanges{Comment: new("own")}))
	default:
		w.advance(w.ids[random.IntN(len(w.ids))], random.IntN(6) == 0, random.IntN(2) == 0)
	}
	w.catchUp()
}

// advance ends the last element of a job that runs, or starts its first that is ready.
func (w *workflow) advance(id core.JobID, fails, ends bool) {
	for index := range uint32(workflowElements) {
		if ends {
			index = workflowElements - 1 - index
		}
		switch job := w.record(id, index); {
		case job == nil:
		case ends && job.State.Allocated():
			state := core.JobCompleted
			if fails {
				state = core.JobFailed
			}
			w.report(job.ID, state)
			return
		case !ends && isReady(job, index):
			w.mustStart(job.ID, "n1")
			return
		}
	}
}

// The rules of level 9 tell every dependent of each event at once, and give each element with an answer a record.
func TestFatesDependNeitherOnTheBudgetNorOnTheRecords(t *testing.T) {
	source := newRandom(t)
	for range 40 {
		seed := source.Uint64()
		var workflows []*workflow
		var randoms []*rand.Rand
		for _, c := range []struct{ level, budget int }{{9, 0}, {10, db.DefaultBudget}, {10, 1}} {
			r := atLevel(uint32(c.level), hurried(t))
			r.budget = c.budget
			workflows, randoms = append(workflows, &workflow{replica: r}), append(randoms, rand.New(rand.NewPCG(seed, 0)))
		}
		for step := range 150 {
			for i, w := range workflows {
				w.step(randoms[i])
				if got, expected := w.fates(), workflows[0].fates(); !slices.Equal(got, expected) {
					want(t, fmt.Sprintf("step %d with the budget %d", step, w.budget), got, expected)
					for n, id := range w.ids {
						t.Log(n, id, w.View().Job(id).Spec.Name, w.View().Job(id).Spec.On().DependencyText())
					}
					t.FailNow()
				}
			}
		}
		checkInvariants(t, workflows[2].View())
	}
}
