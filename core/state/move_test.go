package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

var submittedInSlurm = start.Add(-48 * time.Hour)

func newMovingReplica(t testing.TB) *replica {
	r := newReplica(t)
	r.specify(func(s *core.ClusterSpec) { s.FirstJobID = 1000 })
	r.addNode("n1", 100, 1000)
	return r
}

func indexSet(indices ...uint32) core.IndexSet {
	var ranges []core.IndexRange
	for _, index := range slices.Sorted(slices.Values(indices)) {
		ranges = append(ranges, core.IndexRange{First: index, Last: index, Step: 1})
	}
	set, _ := core.NewIndexSet(ranges)
	return set
}

// adoption moves a job, or these elements of an array.
func adoption(id core.JobID, spec core.JobSpec, indices ...uint32) core.Adoption {
	if spec.Array == nil {
		indices = []uint32{0}
	}
	x := core.ExternalJob{ID: id, Name: spec.Name, Array: spec.Array != nil, Moved: indexSet(indices...), SubmittedAt: submittedInSlurm}
	return core.Adoption{Job: x, Parts: submission("", spec).Jobs}
}

func (r *replica) adopt(a core.Adoption) error {
	return one[core.Controlled](r, core.MoveJobs{Adopt: []core.Adoption{a}}).Errors[0]
}

func (r *replica) reportExternal(jobs ...core.ExternalJob) {
	one[core.Controlled](r, core.MoveJobs{Report: jobs})
}

func (r *replica) handBack(x core.ExternalJob) error {
	return one[core.Controlled](r, core.MoveJobs{Return: []core.ExternalJob{x}}).Errors[0]
}

func dependent(kind string, on core.JobRef) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: kind, On: on}}} }
}

// restarted replaces the store by one that has read its snapshot.
func (r *replica) restarted() {
	r.t.Helper()
	next := New()
	if err := next.Restore(bytes.NewReader(snapshot(r.t, r.Store))); err != nil {
		r.t.Fatal(err)
	}
	want(r.t, "digest after a restart", next.View().Digest(), r.View().Digest())
	r.Store = next
}

func TestFirstJobIDOnlyRaises(t *testing.T) {
	r := newReplica(t)
	r.submit(job())
	for _, step := range [][2]uint32{{100, 100}, {50, 101}, {0, 102}, {200, 200}} {
		r.specify(func(s *core.ClusterSpec) { s.FirstJobID = step[0] })
		r.restarted()
		want(t, "ID", r.submit(job())[0], core.JobID(step[1]))
	}
	want(t, "skipped", r.View().SkippedIDs(), []core.IDRange{{First: 2, Last: 99}, {First: 103, Last: 199}})
	for id, code := range map[core.JobID]core.Code{1: "job_id_unavailable", 2: "", 101: "job_id_unavailable", 199: "", 201: "job_id_unavailable"} {
		want(t, fmt.Sprint("adoption of ", id), core.CodeOf(r.adopt(adoption(id, job()))), code)
	}
	want(t, "dependency on Rowel's own ID", core.CodeOf(r.adopt(adoption(3, job(dependent(core.AfterOK, whole(1)))))), "dependency_invalid")
	r.refused(core.NotFound, submission("typo", job(dependent(core.AfterOK, whole(7)))))
}

func TestAdoptionIsADuplicateForEver(t *testing.T) {
	r := newMovingReplica(t)
	a := adoption(7, job())
	a.AgeFrom = submittedInSlurm.Add(time.Hour)
	want(t, "refusal", r.adopt(a), nil)
	want(t, "times", []time.Time{r.View().Job(7).SubmittedAt, r.View().Job(7).Paused().Released}, []time.Time{submittedInSlurm, a.AgeFrom})
	want(t, "next", r.View().NextJob(), 1000)
	r.report(r.mustStart(7, "n1"), core.JobCompleted)
	r.apply(core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	r.reportExternal(core.ExternalJob{ID: 7})
	r.restarted()
	want(t, "repeat", r.adopt(a), nil)
	a.Job.SubmittedAt = start
	want(t, "another job with that ID", core.CodeOf(r.adopt(a)), "job_id_unavailable")
	want(t, "jobs", r.View().Counts().Total(), 0)
}

func TestAdoptedArrayKeepsHoldsAndCountsExternalElementsAgainstItsLimit(t *testing.T) {
	r := newMovingReplica(t)
	a := adoption(7, job(array(t, "1-6%2")), 3, 4, 5, 6)
	a.Job.Running, a.Holds = indexSet(1, 2), []core.ElementHold{{Index: 6, Held: core.HeldByUser}}
	want(t, "refusal", r.adopt(a), nil)
	want(t, "records", arrayOf(r, 7), []string{"7_[3,4,5%2] PENDING", "7_6 PENDING"})
	want(t, "hold", r.View().Job(1000).Held, core.HeldByUser)
	want(t, "all indices", r.View().Job(7).Spec.Array.Indices.Len(), 6)
	want(t, "startable", r.View().Job(7).Startable(), 0)
	r.reportExternal(core.ExternalJob{ID: 7, Array: true, Running: indexSet(2), Completed: indexSet(1)})
	want(t, "startable", r.View().Job(7).Startable(), 1)
}

func TestSingletonHoldsAcrossSystems(t *testing.T) {
	r := newMovingReplica(t)
	singleton := dependent(core.Singleton, core.JobRef{})
	later := r.mustStart(r.submit(job())[0], "n1")
	r.reportExternal(core.ExternalJob{ID: 5, Name: "work", Running: indexSet(0)}, core.ExternalJob{ID: 6, Name: "works", Running: indexSet(0)})
	want(t, "refusal", r.adopt(adoption(7, job(singleton))), nil)
	r.restarted()
	r.reportExternal(core.ExternalJob{ID: 5, Name: "work", Failed: indexSet(0)})
	want(t, "waits for the later job that runs", r.View().Job(7).Awaits != nil, true)
	r.reportExternal(core.ExternalJob{ID: 5, Name: "work", Pending: indexSet(0)})
	r.report(later, core.JobCompleted)
	want(t, "waits for the requeued job", r.View().Job(7).Awaits != nil, true)
	r.reportExternal(core.ExternalJob{ID: 5, Name: "work", Completed: indexSet(0)})
	want(t, "awaits", r.View().Job(7).Awaits, nil)
}

func TestReturnedJobsLeaveNoRecord(t *testing.T) {
	r := newMovingReplica(t)
	components := adoption(20, job())
	components.Parts = submission("", job(), job()).Jobs
	core.JoinComponents(components.Parts)
	for _, a := range []core.Adoption{adoption(7, job(array(t, "1-3")), 1, 2, 3), components} {
		want(t, "refusal", r.adopt(a), nil)
	}
	waiting := r.submit(job(dependent(core.AfterOK, whole(7))))[0]
	started := r.mustStart(7, "n1")
	want(t, "all of it", core.CodeOf(r.handBack(core.ExternalJob{ID: 7, Array: true, Pending: indexSet(1, 2, 3)})), "return_outdated")
	want(t, "Rowel's own", core.CodeOf(r.handBack(core.ExternalJob{ID: waiting})), "return_outdated")
	want(t, "the rest", r.handBack(core.ExternalJob{ID: 7, Array: true, Pending: indexSet(2, 3), Moved: indexSet(1)}), nil)
	want(t, "components", r.handBack(core.ExternalJob{ID: 20, Pending: indexSet(0)}), nil)
	want(t, "jobs", ids(slices.Collect(r.View().Jobs())), []core.JobID{waiting, started})
	checkInvariants(t, r.View())
	r.restarted()
	r.report(started, core.JobCompleted)
	want(t, "reason", r.View().Job(waiting).Reason, core.ReasonDependency)
	r.reportExternal(core.ExternalJob{ID: 7, Array: true, Completed: indexSet(2, 3)})
	want(t, "awaits", r.View().Job(waiting).Awaits, nil)
	want(t, "second adoption", r.adopt(components), nil)
}

// Dependencies on an array end as they do in one cluster, wherever its elements run and whenever the jobs are submitted.
func TestDependenciesOnAnArrayInBothSystems(t *testing.T) {
	testenv.Slow(t)
	source := newRandom(t)
	for range 150 {
		const id = 1000 // of the array in the single cluster; in the other it is 7
		single, r := newMovingReplica(t), newMovingReplica(t)
		single.submit(job(array(t, "0-3")))
		states := make([]core.JobState, 4)
		var moved []uint32
		for index := range states {
			if states[index] = core.JobPending; source.IntN(2) == 0 {
				moved = append(moved, uint32(index))
			}
		}
		external := func() core.ExternalJob {
			in := map[core.JobState][]uint32{}
			for index, state := range states {
				if !slices.Contains(moved, uint32(index)) {
					in[state] = append(in[state], uint32(index))
				}
			}
			return core.ExternalJob{
				ID: 7, Array: true, Pending: indexSet(in[core.JobPending]...), Running: indexSet(in[core.JobRunning]...),
				Completed: indexSet(in[core.JobCompleted]...), Failed: indexSet(in[core.JobFailed]...),
			}
		}
		if moved != nil {
			want(t, "refusal", r.adopt(adoption(7, job(array(t, "0-3")), moved...)), nil)
		}
		r.reportExternal(external())
		var pairs [][2]core.JobID
		for _, index := range slices.Concat([]int{0, 1, 2, 3}, source.Perm(4)) {
			kind := pick(source, []string{core.After, core.AfterAny, core.AfterOK, core.AfterNotOK, core.AfterCorr})
			on, shape := pick(source, []*uint32{nil, nil, new(uint32(source.IntN(4)))}), func(*core.JobSpec) {}
			if kind == core.AfterCorr {
				shape = array(t, "2-4")
			}
			pairs = append(pairs, [2]core.JobID{
				single.submit(job(shape, dependent(kind, core.JobRef{ID: id, Index: on})))[0],
				r.submit(job(shape, dependent(kind, core.JobRef{ID: 7, Index: on})))[0],
			})
			advance := func(r *replica, array core.JobID) {
				if records, _ := r.View().Resolve(element(array, uint32(index))); states[index] == core.JobRunning {
					r.mustStart(array, "n1")
				} else {
					r.report(records[0].ID, states[index])
				}
			}
			if states[index] == core.JobPending {
				states[index] = core.JobRunning
			} else {
				states[index] = pick(source, []core.JobState{core.JobCompleted, core.JobCompleted, core.JobFailed})
			}
			if advance(single, id); slices.Contains(moved, uint32(index)) {
				advance(r, 7)
			}
			r.reportExternal(external())
			for _, pair := range pairs {
				want(t, fmt.Sprint("ready with ", moved, states, r.View().Job(pair[1]).Spec.On().Dependencies), readyElements(r, pair[1]), readyElements(single, pair[0]))
			}
		}
		for _, pair := range pairs {
			want(t, "reason", r.View().Job(pair[1]).Awaits == nil || r.View().Job(pair[1]).Awaits.Never, true)
		}
		checkInvariants(t, r.View())
		r.restarted()
	}
}

func readyElements(r *replica, id core.JobID) (indices []uint32) {
	records, _ := r.View().Resolve(whole(id))
	for _, job := range records {
		if (job.Awaits == nil || job.Awaits.HasReady()) && job.ArrayMaster() {
			indices = slices.AppendSeq(indices, job.NextIndices().All())
		} else if job.Awaits == nil {
			indices = append(indices, job.ArrayIndex)
		}
	}
	return slices.Sorted(slices.Values(indices))
}

func TestJobThatHasRunIsNotReturned(t *testing.T) {
	r := newMovingReplica(t)
	want(t, "refusal", r.adopt(adoption(7, job(func(s *core.JobSpec) { s.Requeue = true }))), nil)
	r.mustStart(7, "n1")
	r.markDown("n1")
	wantState(r, 7, core.JobPending)
	want(t, "refusal", core.CodeOf(r.handBack(core.ExternalJob{ID: 7, Pending: indexSet(0)})), "return_outdated")
}

func TestJobsOfTheOtherSystemCountAgainstLimits(t *testing.T) {
	for _, limits := range []string{
		"", `{"group":{"cpus":8}}`, `{"per_user":{"jobs":1}}`, `{"group":{"nodes":2}}`, `{"group":{"minutes":"cpu=100"}}`,
	} {
		r := newMovingReplica(t)
		limit := func(s *core.ClusterSpec) {
			s.Licenses, s.QOS = "lic:9", []core.QOS{{Name: "q"}}
			if limits == "" {
				s.Licenses = "lic:2"
			} else if err := json.Unmarshal([]byte(limits), &s.QOS[0].Limits); err != nil {
				t.Fatal(err)
			}
		}
		r.specify(limit)
		spec := job(func(s *core.JobSpec) { s.QOS, s.TimeLimit, s.Terms = "q", time.Minute, &core.Terms{Licenses: "lic:1"} })
		id, now := r.submit(spec)[0], r.View().Time()
		starts := func() int { return len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started) }
		running := core.ExternalJob{ID: 5, Running: indexSet(0), Usage: []core.ExternalUsage{
			{QOS: "q", User: spec.User, Nodes: "old[1-2]", CPUs: 8, Licenses: "lic:2", StartedAt: now, EndsAt: now.Add(time.Hour)},
		}}
		r.reportExternal(running)
		r.reportExternal(running)
		want(t, limits+" beside the other job", starts(), 0)
		r.restarted()
		want(t, limits+" after a restart", starts(), 0)
		r.specify(func(s *core.ClusterSpec) { s.QOS = append(s.QOS, core.QOS{Name: "r"}) })
		want(t, limits+" with other rules", starts(), 0)
		array := core.ExternalJob{ID: 6, Array: true, Running: indexSet(1, 2), Usage: slices.Repeat(running.Usage, 2)}
		r.reportExternal(array)
		r.reportExternal(core.ExternalJob{ID: 5, Completed: indexSet(0)})
		array.Running, array.Completed, array.Usage = indexSet(2), indexSet(1), running.Usage
		r.reportExternal(array)
		want(t, limits+" beside the last element of an array", starts(), 0)
		r.reportExternal(core.ExternalJob{ID: 6, Array: true, Completed: indexSet(1, 2)})
		want(t, limits+" after its end", starts(), 1)
	}
}
