package mail

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// event is what mail can be about, in the words of --mail-type.
type event string

const (
	began         event = "BEGIN"
	ended         event = "END"
	failed        event = "FAIL"
	requeued      event = "REQUEUE"
	invalidDepend event = "INVALID_DEPEND"
	timeLimit     event = "TIME_LIMIT"
	notice        event = "NOTICE" // of an automation; it needs no --mail-type
)

// Of a time limit, the parts that can be told of.
var milestones = []struct {
	event event
	part  time.Duration // percent
}{{"TIME_LIMIT_50", 50}, {"TIME_LIMIT_80", 80}, {"TIME_LIMIT_90", 90}}

// arrayTasks asks for mail about each element of an array instead of the array.
const arrayTasks = "ARRAY_TASKS"

// news is an event of a job, or of an array as a whole.
type news struct {
	event event
	job   *core.Job
	array *progress // nil: the news is of the job alone

	message string    // of a notice
	attempt *core.Job // of a requeue: the one that has failed; nil: none has
}

// wants reports whether a job asks for mail about one of the events.
func wants(job *core.Job, events ...event) bool {
	for word := range strings.SplitSeq(job.Spec.On().MailOn, ",") {
		if slices.Contains(events, event(word)) {
			return true
		}
		if word == "ALL" && slices.ContainsFunc(events, func(e event) bool {
			return slices.Contains([]event{began, ended, failed, requeued, invalidDepend}, e)
		}) {
			return true
		}
	}
	return false
}

// between returns what happened from one view to a later one and somebody wants to hear of.
func between(before, now *state.View) []news {
	if before.Restored() != now.Restored() {
		return nil // another past
	}
	var all []news
	arrays := map[core.JobID]bool{}
	for job := range now.JobsModifiedSince(before.Index()) {
		switch {
		case job.Spec.On().MailOn == "":
		case job.ArrayID == 0 || strings.Contains(job.Spec.On().MailOn, arrayTasks):
			all = append(all, forEachElement(ofJob(before.Job(job.ID), job))...)
		case !arrays[job.ArrayID]:
			arrays[job.ArrayID] = true
			all = append(all, ofArray(before, now, job)...)
		}
	}
	addAttempts(all, before, now)
	return all
}

// addAttempts gives the news of requeues the attempts that have failed.
func addAttempts(all []news, before, now *state.View) {
	if len(all) == 0 {
		return
	}
	attempts := map[core.JobID]*core.Job{}
	for attempt := range now.AttemptsEndedSince(before.Index()) {
		if attempt.State == core.JobNodeFail || attempt.State == core.JobFailed {
			attempts[attempt.ID] = attempt
		}
	}
	for i := range all {
		if all[i].event == requeued {
			all[i].attempt = attempts[all[i].job.ID]
		}
	}
}

// ofJob compares a record with what it was; nil: there was none.
func ofJob(was, job *core.Job) []news {
	if was == nil {
		was = &core.Job{State: core.JobPending}
	}
	var all []news
	if job.Attempt > was.Attempt && wants(job, began) {
		all = append(all, news{event: began, job: job})
	}
	waitsAgain := job.State == core.JobPending && (was.State.Allocated() || job.Attempt > was.Attempt)
	newStarts := min(startsOf(job)-startsOf(was), int(job.Attempt)-int(was.Attempt)) // between two looks
	runsAgain := job.State != core.JobPending && ((was.State.Allocated() && job.Attempt > was.Attempt) || newStarts > 1)
	if (waitsAgain || runsAgain) && wants(job, requeued) {
		all = slices.Insert(all, 0, news{event: requeued, job: job})
	}
	switch {
	case job.Awaits != nil && job.Awaits.Never && (was.Awaits == nil || !was.Awaits.Never) && wants(job, invalidDepend):
		all = append(all, news{event: invalidDepend, job: job})
	case job.State.Terminal() && !was.State.Terminal():
		if job.State == core.JobTimeout && wants(job, timeLimit) {
			all = append(all, news{event: timeLimit, job: job})
		}
		if how := endOf(job); wants(job, how, ended) {
			all = append(all, news{event: how, job: job})
		}
	}
	return all
}

// forEachElement repeats the news of a record for each of the elements that were cancelled together in it. That of an
// array's own record stays one.
func forEachElement(ofRecord []news) (all []news) {
	for _, n := range ofRecord {
		if !n.job.ArrayMaster() || n.job.ID == n.job.ArrayID {
			all = append(all, n)
			continue
		}
		for index := range n.job.ArrayPending.All() {
			all = append(all, news{event: n.event, job: new(n.job.Element(index))})
		}
	}
	return all
}

func startsOf(job *core.Job) int {
	if job.Attempt == 0 {
		return 0
	}
	return int(job.Restarts()) + 1
}

// endOf tells a failure from any other end.
func endOf(job *core.Job) event {
	if job.State == core.JobCompleted || job.State == core.JobCancelled {
		return ended
	}
	return failed
}

// ofArray tells when the first element of an array started and when the last one was over.
func ofArray(before, now *state.View, job *core.Job) []news {
	return ofProgress(progressOf(before, job.ArrayID), progressOf(now, job.ArrayID), job)
}

func ofProgress(was, is progress, job *core.Job) []news {
	var all []news
	if is.begun != nil && was.begun == nil && wants(job, began) {
		all = append(all, news{event: began, job: is.begun, array: &is})
	}
	if is.over && !was.over && wants(job, endOf(is.worst), ended) {
		all = append(all, news{event: endOf(is.worst), job: is.worst, array: &is})
	}
	return all
}

// progress is how far an array has come.
type progress struct {
	begun *core.Job // an element that has started; nil: none has
	worst *core.Job // one that failed, or else any
	over  bool

	minExit, maxExit, maxSignal int32
}

func progressOf(view *state.View, array core.JobID) progress {
	p := progress{over: true, minExit: math.MaxInt32}
	for job := range view.ArrayJobs(array) {
		if p.begun == nil && job.Attempt > 0 {
			p.begun = job
		}
		if p.worst == nil || endOf(job) == failed && endOf(p.worst) != failed {
			p.worst = job
		}
		p.minExit, p.maxExit = min(p.minExit, job.ExitCode), max(p.maxExit, job.ExitCode)
		p.maxSignal = max(p.maxSignal, job.Signal)
		p.over = p.over && job.State.Terminal()
	}
	p.over = p.over && p.worst != nil
	return p
}

// milestonesPassed returns the jobs that reached a part of their time limit after one time and not
// after another.
func milestonesPassed(view *state.View, after, until time.Time) []news {
	var all []news
	for job := range view.Allocated() {
		if !strings.Contains(job.Spec.On().MailOn, string(timeLimit)+"_") || job.Spec.TimeLimit == core.Unlimited {
			continue
		}
		for _, m := range milestones {
			at := job.StartedAt.Add(job.Spec.TimeLimit / 100 * m.part)
			if at.After(after) && !at.After(until) && wants(job, m.event) {
				all = append(all, news{event: m.event, job: job})
			}
		}
	}
	return all
}
