package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// billedSite has two nodes, bills that hardly decay, and an automation that sees the ends.
func billedSite(t *testing.T) *replica {
	r := cronSite(t, feature.Rebuilds)
	r.accepted(core.RegisterNode{Name: "n0", Agent: "a", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
	r.accepted(core.RegisterNode{Name: "n1", Agent: "a", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
	r.bill(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(87600 * time.Hour) })
	return r
}

// rebuild restores a snapshot into a new cluster, an hour after the last entry of the lost one.
func (r *replica) rebuild(saved []byte, archived []*core.Job) *replica {
	next := atLevel(feature.Rebuilds, newReplica(r.t))
	next.now = r.now.Add(time.Hour)
	past, err := PackHistory(archived)
	must(err)
	one[core.Restored](next, core.RestoreState{
		Upload: next.uploadPacked(next.pack(past, saved)), Foreign: true, ClusterID: "lost", HistoryBytes: uint64(len(past)),
	})
	checkInvariants(r.t.(*testing.T), next.View())
	next.restart()
	return next
}

func (r *replica) recoverJobs(records []*core.Job) {
	packed, err := PackHistory(records)
	must(err)
	r.accepted(core.RecoverJobs{Records: packed})
}

func (r *replica) endedAttempts() []*core.Job {
	return slices.AppendSeq(slices.Collect(r.View().AttemptsEndedSince(0)), r.View().Terminal())
}

// work makes random changes to the queue, a minute apart.
func (r *replica) work(random *rand.Rand, steps int) {
	pick := func(wanted func(*core.Job) bool) *core.Job {
		jobs := slices.DeleteFunc(slices.Collect(r.View().Jobs()), func(job *core.Job) bool { return !wanted(job) })
		return append(jobs, nil)[random.IntN(max(len(jobs), 1))]
	}
	for range steps {
		r.now = r.now.Add(time.Minute)
		pending := pick(func(job *core.Job) bool { return job.State == core.JobPending && job.Awaits == nil })
		running := pick(func(job *core.Job) bool { return job.State == core.JobRunning })
		switch action := random.IntN(12); {
		case action == 0:
			r.submit(job(requeueable, array(r.t, "1-3")))
		case action == 1 && pending != nil:
			r.submit(job(after(core.Dependency{Kind: core.AfterAny, On: core.JobRef{ID: pending.WholeID()}})))
		case action < 7 && pending != nil:
			r.plan(core.Start{Job: pending.ID, Nodes: []string{fmt.Sprint("n", random.IntN(2))}})
		case action < 10 && running != nil:
			r.report(running.ID, []core.JobState{core.JobCompleted, core.JobFailed}[random.IntN(2)])
		case action == 10 && running != nil:
			r.requeue(running.ID)
			r.report(running.ID, core.JobCancelled)
		case action == 11 && pending != nil && random.IntN(3) == 0:
			one[core.Controlled](r, core.CancelJobs{JobSelection: core.SelectionOf(pending), By: "ann"})
		default:
			r.submit(job(requeueable))
		}
	}
}

// runs describes the attempts that have run to a reported end, and sums the seconds of all.
func runs(records []*core.Job) (all []string, seconds uint64) {
	for _, job := range records {
		seconds += uint64(job.Elapsed(job.EndedAt).Seconds())
		if job.State != core.JobCancelled && !job.PresumedEnd() {
			all = append(all, fmt.Sprint(job.DisplayID(), job.State, job.StartedAt.Unix(), job.EndedAt.Unix()))
		}
	}
	slices.Sort(all)
	return all, seconds
}

func TestRebuildTakesEveryLaterResultOnce(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random, lost := rand.New(rand.NewPCG(seed, 1)), billedSite(t)
			lost.work(random, 25)
			saved, savedAt := snapshot(t, lost.Store), lost.View().Time()
			lost.work(random, 40)

			fromNodes := seed%2 == 1 // the attempts that began after the save come with the nodes, in any order
			ofNode := func(job *core.Job) bool { return fromNodes && job.StartedAt.After(savedAt) && !job.QueuedAgain() }
			r := lost.rebuild(saved, slices.DeleteFunc(lost.endedAttempts(), ofNode))
			late := slices.DeleteFunc(lost.endedAttempts(), func(job *core.Job) bool { return !ofNode(job) })
			random.Shuffle(len(late), func(i, j int) { late[i], late[j] = late[j], late[i] })
			for some := range slices.Chunk(late, 3) {
				r.recoverJobs(some)
			}
			r.markDown("n0")
			r.markDown("n1")
			checkInvariants(t, r.View())

			got, seconds := runs(r.endedAttempts())
			expected, _ := runs(lost.endedAttempts())
			want(t, "runs", got, expected)
			want(t, "bill", slices.Collect(maps.Values(r.costs())), []uint64{seconds})
			for ended := range lost.View().Terminal() {
				ref := core.JobRef{ID: ended.ID}
				if ended.ArrayID != 0 {
					ref = core.JobRef{ID: ended.ArrayID, Index: &ended.ArrayIndex}
				}
				if jobs, _ := r.View().Resolve(ref); !ended.ArrayMaster() && len(jobs) > 0 && jobs[0].SubmittedAt.Equal(ended.SubmittedAt) {
					want(t, "state of "+ended.DisplayID(), jobs[0].State, ended.State)
				}
			}
			var counted time.Duration
			for batch := range r.View().EventsFrom(0) {
				for _, event := range batch.Events {
					if event.Kind == core.EventEnded || event.Kind == core.EventRequeued {
						counted += r.View().state.Tables.ChargedRecordOf(batch.Index, &event).Elapsed(r.now)
					}
				}
			}
			want(t, "seconds in the events", uint64(counted.Seconds()), seconds)
			for _, job := range r.endedAttempts() {
				if job.PresumedEnd() && job.EndedAt.After(savedAt) {
					t.Errorf("job %s is billed for the outage, until %v", job.DisplayID(), job.EndedAt)
				}
			}
		})
	}
}

func TestSavedJobsWaitForTheNodesOfALostCluster(t *testing.T) {
	lost := billedSite(t)
	ran, waited := lost.mustStart(lost.submit(job(requeueable))[0], "n1"), lost.submit(job())[0]
	savedAt := lost.View().Time()
	r := lost.rebuild(snapshot(t, lost.Store), nil)
	starts := func(id core.JobID) bool { return len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started) == 1 }

	r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "2/s", Capacity: core.Resources{CPUs: 99}})
	want(t, "end of the lost attempt", r.endedAttempts()[0].EndedAt, savedAt)
	r.keys = lost.keys
	want(t, "starts", []bool{starts(ran), starts(waited), starts(r.submit(job())[0])}, []bool{false, false, true})
	want(t, "reason", r.View().Job(waited).CodedMessage().Code(), "awaiting_kept_results")
	r.markDown("n0")
	want(t, "starts", []bool{starts(ran), starts(waited)}, []bool{true, true})
}

func TestRecoveredEntryOfATableStaysEnabled(t *testing.T) {
	lost := billedSite(t)
	lost.accepted(table("daily"))
	saved := snapshot(t, lost.Store)
	lost.now = lost.now.Add(time.Minute)
	lost.report(lost.mustStart(1, "n1"), core.JobCompleted)
	r := lost.rebuild(saved, nil)
	r.recoverJobs(lost.endedAttempts())
	r.wantTable(`"daily" 1:1; 1=COMPLETED`)
}

func TestNoAttemptNumberIsUsedTwice(t *testing.T) {
	r := billedSite(t)
	id := r.submit(job(requeueable))[0]
	run := func() {
		r.now = r.now.Add(time.Minute)
		r.mustStart(id, "n1")
		r.now = r.now.Add(time.Minute)
		r.requeue(id)
		r.report(id, core.JobCancelled)
	}
	for range 1200 {
		run()
	}
	saved := snapshot(t, r.Store)
	for range 900 {
		run()
	}
	r.mustStart(id, "n1")
	want(t, "restarts", r.View().Job(id).Restarts(), 2100)
	rebuilt := r.rebuild(saved, nil)
	rebuilt.markDown("n0")
	rebuilt.addNode("n1", 1, 0)
	r.restoreState(saved, false)
	for _, restored := range []*replica{r, rebuilt} {
		restored.mustStart(id, "n1")
		if job := restored.View().Job(id); job.Attempt <= 2101 || job.Restarts() != 0 {
			t.Errorf("attempt %d, with %d restarts", job.Attempt, job.Restarts())
		}
	}
}
