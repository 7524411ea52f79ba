package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// reloaded replaces the store by one that has read its snapshot.
func (r *replica) reloaded() {
	r.t.Helper()
	again := New()
	must(again.Restore(bytes.NewReader(snapshot(r.t, r.Store))))
	want(r.t, "digest after a snapshot", again.View().Digest(), r.View().Digest())
	again.budget, r.Store = r.budget, again
}

func (r *replica) countStates() map[core.JobState]int {
	counts := map[core.JobState]int{}
	for job := range r.View().Jobs() {
		counts[job.State]++
	}
	return counts
}

func TestNoJobOfALargeSubmissionStartsBeforeItsLastPart(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 0)
	large := submission("large", manySpecs(2*MaxWeight+1)...)
	parts := r.View().SplitSubmission(large)
	want(t, "parts", len(parts), 3)

	all := one[core.Submitted](r, parts[0]).Jobs
	other := r.submit(job())[0]
	all = append(all, one[core.Submitted](r, parts[1]).Jobs...)
	r.reloaded()
	starts := []core.Start{{Job: all[0], Nodes: []string{"n1"}}, {Job: other, Nodes: []string{"n1"}}, {Job: other + 1, Nodes: []string{"n1"}}}
	want(t, "started", r.plan(starts...).Started, []core.JobID{other})
	want(t, "jobs of the key", r.View().SubmittedWith("large"), nil)
	r.refused(core.Unavailable, parts[0])
	r.refused(core.Unavailable, large)

	all = append(all, one[core.Submitted](r, parts[2]).Jobs...)
	r.accepted(core.WithdrawSubmission{RequestKey: "large"})
	r.reloaded()
	want(t, "a repeat", one[core.Submitted](r, parts[0]), core.Submitted{Jobs: all, Duplicate: true})
	want(t, "started", r.plan(starts[0], starts[2]).Started, []core.JobID{all[0], other + 1})
}

func TestNoJobOfAWithdrawnSubmissionStarts(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 0)
	specs := manySpecs(3 * MaxWeight)
	specs[MaxWeight+1] = job(array(t, "1-3"))
	parts := r.View().SplitSubmission(submission("large", specs...))
	one[core.Submitted](r, parts[0])
	other := r.submit(job())[0]
	jobs := one[core.Submitted](r, parts[1]).Jobs
	r.complete(updateOf(core.JobSelection{Refs: []core.JobRef{element(jobs[1], 2)}}, core.JobChanges{Name: new("apart")}))

	r.accepted(core.WithdrawSubmission{RequestKey: "large"})
	r.reloaded()
	last := jobs[len(jobs)-1]
	wantState(r, last, core.JobPending)
	want(t, "started", r.plan(core.Start{Job: last, Nodes: []string{"n1"}}).Started, nil)
	r.refused(core.Unavailable, parts[2])

	r.catchUp()
	want(t, "pending", ids(slices.Collect(r.View().Pending())), []core.JobID{other})
	one[core.Submitted](r, parts[0])
}

func TestSubmissionIsSplitByWeightBetweenWholeJobs(t *testing.T) {
	r := newReplica(t)
	component := func(offset uint32) core.JobSpec { return job(onTerms(core.Terms{HetSize: 3, HetOffset: offset})) }
	specs := append(manySpecs(MaxWeight-3), component(0), component(1), component(2), job())
	sizes := func(c core.SubmitJobs) (n []int) {
		for _, part := range r.View().SplitSubmission(c) {
			n = append(n, len(part.Jobs))
		}
		return n
	}
	want(t, "with components", sizes(submission("k", specs...)), []int{MaxWeight, 1})

	heavy := submission("k", manySpecs(3)...)
	for i := range heavy.Jobs {
		heavy.Jobs[i].Payload.Script = make([]byte, 4<<20)
	}
	want(t, "with long scripts", sizes(heavy), []int{1, 1, 1})

	r = atLevel(feature.Backlog-1, newReplica(t))
	r.submit(job())
	want(t, "beside older controllers", sizes(heavy), []int{3})
}

func largeTable(entries int) core.PutJobTable { return table(strings.Repeat("a ", entries)) }

func TestLargeTableIsQueuedAndReplacedInSeveralEntries(t *testing.T) {
	const entries = 3 * MaxWeight
	r := cronSite(t, wire.FeatureLevel)
	first := r.submit(job(func(s *core.JobSpec) { s.Hold = true }))[0]
	put := largeTable(entries)
	put.Table.Entries[entries-1].Submission.Spec.Terms = awaiting(core.AfterOK, first)
	r.accepted(put)
	if n := r.countStates()[core.JobPending]; n >= entries {
		t.Errorf("one entry has queued %d jobs", n)
	}
	one[core.Forgotten](r, core.Forget{})
	r.reloaded()
	r.catchUp()
	want(t, "states", r.countStates(), map[core.JobState]int{core.JobPending: entries + 1})
	last := r.View().JobTable("ann", cron).Entries[entries-1].Job
	want(t, "reason of the last", r.View().Job(last).Reason, core.ReasonDependency)

	r.accepted(table("b"))
	wantState(r, last-1, core.JobPending)
	want(t, "started", r.plan(core.Start{Job: last - 1, Nodes: []string{"n1"}}).Started, nil)
	r.catchUp()
	r.wantTable(fmt.Sprintf(`"b" 1:%d; %d=PENDING %[1]d=PENDING`, last+1, first))
}

func TestLargeTableIsResumedInSeveralEntries(t *testing.T) {
	const entries = 2 * MaxWeight
	r := cronSite(t, wire.FeatureLevel)
	r.addNode("n2", entries, 0)
	r.complete(largeTable(entries))
	r.deactivateCron()
	for _, entry := range r.View().JobTable("ann", cron).Entries {
		r.report(r.mustStart(entry.Job, "n2"), core.JobCompleted)
	}
	r.activate(cronActivation())
	if n := r.countStates()[core.JobPending]; n >= entries {
		t.Errorf("one entry has queued %d jobs", n)
	}
	r.catchUp()
	want(t, "states", r.countStates(), map[core.JobState]int{core.JobCompleted: entries, core.JobPending: entries})
	want(t, "requests for begin times", len(r.askedForTimes()), entries)
}
