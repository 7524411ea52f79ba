package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// attempt returns the record of a job that started so long after epoch, when it became eligible.
func attempt(id core.JobID, submit, start, run time.Duration, state core.JobState, after ...core.Dependency) *Record {
	return &Record{
		ID: id, Request: testJob{}.submission(), Order: &Order{Dependencies: after}, Ran: true, State: state, Elapsed: run,
		Submit: epoch.Add(submit), Eligible: epoch.Add(start), Started: epoch.Add(start), Ended: epoch.Add(start + run),
	}
}

func afterOK(id core.JobID) core.Dependency {
	return core.Dependency{Kind: core.AfterOK, On: core.JobRef{ID: id}}
}

// startsOf returns when the last attempt of each job has started in a replay, to the second.
func startsOf(t *testing.T, w *Workload, site Config) map[core.JobID]time.Duration {
	starts, number, got := map[core.JobID]time.Duration{}, 0, replay(t, w, site)
	for r, run := range w.Jobs() {
		if wait := got.Waits[number]; wait >= 0 {
			starts[run.ID] = (r.Submit.Sub(epoch) + wait).Round(time.Second)
		}
		number++
	}
	return starts
}

func TestDependentsWaitForTheLastAttemptOfARequeuedJob(t *testing.T) {
	h := History{Records: []*Record{
		attempt(1, 0, 0, 10*time.Minute, core.JobRequeued),
		attempt(1, 10*time.Minute, 10*time.Minute, 110*time.Minute, core.JobCompleted),
		attempt(2, time.Minute, 2*hour, time.Minute, core.JobCompleted, afterOK(1)),
		attempt(3, time.Minute, 2*hour+time.Minute, time.Minute, core.JobCompleted, afterOK(2)),
	}}
	long, short := siteOf(t, mainPartition(`time_limit = "2h"`)), siteOf(t, mainPartition(`time_limit = "30m"`))
	w := exempted(t, h.Rebuild(nil), long)
	want := map[core.JobID]time.Duration{1: 10 * time.Minute, 2: 2 * hour, 3: 2*hour + time.Minute}
	expect(t, "the starts", startsOf(t, w, long), want)
	expect(t, "those after a kill", startsOf(t, w, short), map[core.JobID]time.Duration{1: 10 * time.Minute})
}

func TestDependentThatRanBeforeARequeueDoesNotWaitForIt(t *testing.T) {
	h := History{Records: []*Record{
		attempt(1, 0, 0, hour, core.JobCompleted),
		attempt(2, 0, hour, time.Second, core.JobCompleted, afterOK(1)),
		attempt(1, hour+time.Minute, hour+time.Minute, day, core.JobCompleted),
	}}
	expect(t, "its start", startsOf(t, h.Rebuild(nil), siteOf(t, mainPartition("")))[2], hour)
}

func TestAttemptsOfAJobNeverRunTogether(t *testing.T) {
	h := History{Records: []*Record{
		attempt(1, 0, 0, hour, core.JobRequeued),
		attempt(1, hour, hour, hour, core.JobCompleted),
	}}
	w := h.Rebuild(nil)
	w.Requests[0].Begin = epoch.Add(day) // as if the replay had kept it waiting
	expect(t, "the second start", startsOf(t, w, siteOf(t, mainPartition("")))[1], day+hour)
}

func TestPreemptedInteractiveJobIsNotRequeued(t *testing.T) {
	site := siteOf(t, mainPartition(`preempt = "requeue"`)+block(`partition "high"`, "tier = 2"))
	low, high := attempt(1, 0, 0, day, core.JobCompleted), attempt(2, hour, day, hour, core.JobCompleted)
	low.Request, high.Request = testJob{cpus: 8}.submission(), testJob{partition: "high", cpus: 8}.submission()
	high.Eligible = high.Submit
	h := History{Records: []*Record{low, high}}
	expect(t, "a batch job", replay(t, h.Rebuild(nil), site).Outcomes[0].Fate, FateFinished)
	low.Request.Payload = core.Payload{Argv: []string{"true"}}
	expect(t, "an interactive one", replay(t, h.Rebuild(nil), site).Outcomes[0].Fate, FateKilled)
}

func TestDependentOfAnArrayWithManyRequeuedElementsRuns(t *testing.T) {
	const elements = maxPrerequisites + 10
	end, request := elements*hour, testJob{}.submission()
	h := History{Records: []*Record{attempt(2, 0, end+hour, hour, core.JobCompleted, afterOK(1))}}
	for index := range uint32(elements) {
		start := time.Duration(index) * hour
		first := attempt(1, 0, start, hour, core.JobRequeued)
		second := attempt(1, start+hour, start+hour, hour, core.JobCompleted)
		for _, r := range []*Record{first, second} {
			r.Kind, r.Index, r.Request = OfElement, index, request
		}
		h.Records = append(h.Records, first, second)
	}
	expect(t, "its start", startsOf(t, h.Rebuild(nil), siteOf(t, mainPartition("")))[2], end+hour)
}

func TestRequeuedElementOfALimitedArrayBeginsAsRecorded(t *testing.T) {
	first, second := attempt(1, 0, 0, hour, core.JobRequeued), attempt(1, hour, day, hour, core.JobCompleted)
	second.Eligible, second.Request = second.Submit, first.Request
	for _, r := range []*Record{first, second} {
		r.Kind, r.Order = OfElement, &Order{MaxAtOnce: 1}
	}
	h := History{Records: []*Record{first, second}}
	expect(t, "its start", startsOf(t, h.Rebuild(nil), siteOf(t, mainPartition("")))[1], day)
}
