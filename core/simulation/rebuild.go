package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	// clockSlack is the difference between two recorded times that rounding to seconds can explain.
	clockSlack = 2 * time.Second

	// submissionSpread is how far the submission times of one job's components or elements may be apart.
	submissionSpread = time.Minute

	// startDelay is the longest that a scheduler takes to start a job for which resources are free.
	startDelay = 5 * time.Minute

	// maxPrerequisites is how many dependencies a job may have.
	maxPrerequisites = 256
)

// rebuilder turns the records of a history into requests.
type rebuilder struct {
	*History
	w        *Workload
	typical  typicalRuns
	requests map[core.JobID][]int // positions, by the recorded ID of a whole job
	elements map[core.JobID]*life // by the own IDs of elements and components
}

// life is the attempts of one job, element or component, of which all but the last were cut short.
type life struct {
	*Record // the last
	first   *Record
	submit  time.Time
	request int // its position in the workload, once isRequested

	isRequested bool
	previous    *life // the attempt that its user has requeued; nil: it is the first
}

// Rebuild returns the workload that the history has recorded. spec says how jobs are billed, for the earlier usage; nil:
// there is none. It sorts the records, and the workload takes over Gaps.
func (h *History) Rebuild(spec *core.ClusterSpec) *Workload {
	h.deriveStarts()
	slices.SortStableFunc(h.Records, func(a, b *Record) int {
		return cmp.Or(a.Submit.Compare(b.Submit), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Index, b.Index), compareStarts(a, b))
	})
	b := &rebuilder{History: h, typical: typicalRunsOf(h.Records), requests: map[core.JobID][]int{}, elements: map[core.JobID]*life{}}
	b.w = &Workload{
		Start: h.start(), Zone: h.Zone, Dated: true, Outages: h.Outages, Reservations: h.Reservations, LeftOut: h.LeftOut, Gaps: h.Gaps,
	}
	b.dateEarlierRecords()
	for _, group := range b.groups(b.lives()) {
		b.addRequest(group)
	}
	if spec != nil {
		h.addEarlierUsage(b.w, spec)
	}
	return b.w
}

// deriveStarts completes the records of an export that has End and Elapsed, but no Start.
func (h *History) deriveStarts() {
	for _, r := range h.Records {
		if !r.Ran || !r.Started.IsZero() || r.Ended.IsZero() {
			continue
		}
		r.Started = r.Ended.Add(-r.Elapsed)
		if r.Started.Before(r.Submit) {
			r.Started = r.Submit
		}
	}
}

// dateEarlierRecords lets the jobs from before the start whose records have no times run from their submission. Otherwise
// all of them would be pending at the start.
func (b *rebuilder) dateEarlierRecords() {
	for _, r := range b.Records {
		if r.Ran && r.Started.IsZero() && r.Ended.IsZero() && r.Submit.Before(b.w.Start) {
			r.Started = r.Submit
			b.w.Gaps.Add("they were submitted before the start and have no start time, so they count as started at once", 1)
		}
	}
}

// compareStarts puts an attempt that has not started last.
func compareStarts(a, b *Record) int {
	if a.Started.IsZero() || b.Started.IsZero() {
		return b.Started.Compare(a.Started)
	}
	return a.Started.Compare(b.Started)
}

// start returns when the replay begins. An export of a period lacks the jobs that ended before it. That shows in a job
// that had to wait although no recorded job had ended yet, and the replay then begins at the first end, unless most jobs
// had started by then.
func (h *History) start() time.Time {
	if len(h.Records) == 0 || h.Since.After(h.Records[0].Submit) {
		return h.Since
	} else if !h.Since.IsZero() {
		return h.Records[0].Submit
	}
	var firstEnd time.Time
	for _, r := range h.Records {
		if r.Ran && !r.Ended.IsZero() && (firstEnd.IsZero() || r.Ended.Before(firstEnd)) {
			firstEnd = r.Ended
		}
	}
	early, waited := 0, false
	for _, r := range h.Records {
		if !r.Started.IsZero() && r.Started.Before(firstEnd) {
			early++
			waited = waited || (r.Nodes != "" && r.Started.Sub(cmp.Or(r.Eligible, r.Submit)) > startDelay)
		}
	}
	if waited && early <= len(h.Records)/2 {
		return firstEnd
	}
	return h.Records[0].Submit
}

// lives joins each attempt that was preempted or lost its node with the next one: the simulation decides about those
// itself. An attempt that a user requeued is a job of its own. It leaves out what lies outside the period.
func (b *rebuilder) lives() []*life {
	type key struct {
		id    core.JobID
		index uint32
		kind  RecordKind
	}
	var all []*life
	latest := map[key]*life{}
	for _, r := range b.Records {
		k, next := key{id: r.ID, index: r.Index, kind: r.Kind}, &life{Record: r, first: r, submit: r.Submit}
		if before := latest[k]; before != nil && before.Ran && !r.Submit.After(before.end().Add(submissionSpread)) {
			if before.State == core.JobPreempted || before.State == core.JobNodeFail {
				before.Record = r
				continue
			}
			next.previous = before
			if end := before.end(); end.After(r.Submit) { // Rowel keeps the first submission's time
				next.submit = end
			}
		}
		all, latest[k] = append(all, next), next
	}
	all = slices.DeleteFunc(all, func(l *life) bool {
		ended := l.State.Terminal() && !l.end().IsZero() && !l.end().After(b.w.Start) && l.submit.Before(b.w.Start)
		return ended || (!b.Until.IsZero() && !l.submit.Before(b.Until))
	})
	bySubmission := func(a, b *life) int { return a.submit.Compare(b.submit) }
	slices.SortStableFunc(all, bySubmission)
	postponeDependents(all)
	slices.SortStableFunc(all, bySubmission)
	return all
}

// groups returns the lives of each submission, by index. Elements whose requests differ become separate arrays, and so do
// those whose counterparts for aftercorr are in separate arrays.
func (b *rebuilder) groups(lives []*life) (all [][]*life) {
	type key struct {
		id           core.JobID
		kind         RecordKind
		request      *core.Submission
		counterparts string
	}
	type member struct {
		group int
		index uint32
	}
	open, taken, groupsOf := map[key]int{}, map[member]bool{}, map[core.JobID][]int{}
	counterparts := func(l *life) (groups string) {
		for _, d := range l.first.order().Dependencies {
			for _, group := range groupsOf[d.On.ID] {
				if d.Kind == core.AfterCorr && len(groupsOf[d.On.ID]) > 1 && taken[member{group: group, index: l.Index}] {
					groups += fmt.Sprint(group, " ")
				}
			}
		}
		return groups
	}
	for _, l := range lives {
		if l.Kind == OfJob {
			all = append(all, []*life{l})
			continue
		}
		k := key{id: l.ID, kind: l.Kind}
		if l.Kind == OfElement {
			k.request, k.counterparts = l.first.Request, counterparts(l)
		}
		at, known := open[k]
		if !known || taken[member{group: at, index: l.Index}] || l.submit.Sub(all[at][0].submit) > submissionSpread {
			at, all = len(all), append(all, nil)
			groupsOf[l.ID] = append(groupsOf[l.ID], at)
		}
		open[k], taken[member{group: at, index: l.Index}], all[at] = at, true, append(all[at], l)
	}
	return all
}

func (b *rebuilder) addRequest(group []*life) {
	r := Request{Submit: group[0].submit, Array: group[0].Kind == OfElement, Runs: make([]Execution, len(group))}
	slices.SortFunc(group, func(a, b *life) int { return cmp.Compare(a.Index, b.Index) })
	for i, l := range group {
		r.Runs[i] = b.executionOf(l)
		if i == 0 || !r.Array {
			r.Parts = append(r.Parts, l.first.Request)
			r.Submitted = append(r.Submitted, l.first.Submitted)
		}
		l.request, l.isRequested = len(b.w.Requests), true
		if l.Kind != OfJob && l.OwnID != 0 && l.OwnID != l.ID {
			b.elements[l.OwnID] = l
		}
	}
	for _, run := range r.Jobs() {
		if run.Background {
			b.w.LeftOut++
		}
	}
	if slices.Contains(r.Submitted, nil) {
		r.Submitted = nil
	}
	r.Unsupported, r.RefusedScript = group[0].first.Unsupported, group[0].first.RefusedScript
	r.isInteractive = len(r.Parts[0].Payload.Script) == 0
	r.wasQueued = !r.Submit.Before(b.w.Start) && group[0].firstSubmission().Before(b.w.Start)
	b.setOrder(&r, group)
	followEarlierAttempts(&r, group)
	r.After = r.After[max(len(r.After)-maxPrerequisites, 0):] // an array can have become many requests; the latest stay
	b.requests[group[0].ID] = append(b.requests[group[0].ID], len(b.w.Requests))
	b.w.Requests = append(b.w.Requests, r)
}

func (b *rebuilder) executionOf(l *life) Execution {
	run := Execution{
		ID: l.ID, Index: l.Index, Time: l.Elapsed, MilliGPU: l.MilliGPU, Started: l.Started, Eligible: l.first.Eligible,
		Partition: l.Partition, Nodes: l.Nodes,
		Fails: l.State.Terminal() && l.State != core.JobCompleted, CPUs: l.CPUs, GPUs: uint64(l.Gres.Count(core.GresGPU)),
	}
	if run.CPUs == 0 {
		run.CPUs, run.GPUs = requestedSize(&l.Request.Spec)
	}
	gap := ""
	switch {
	case l.Ran && l.State == core.JobPreempted:
		run.Preempted, gap = true, "they were preempted for good, so they run only as long as they did"
	case l.Ran && l.State.Terminal():
	case l.Ran:
		run.Background, gap = true, "they were still running, so their run times are estimated, and their waits do not count"
		run.Time = max(run.Time, b.typical.of(l.Request))
	case l.State.Terminal():
		run.Background, gap = true, "they ended while pending, so their run times are estimated, and their waits do not count"
		run.Time, run.Cancel = b.typical.of(l.Request), cmp.Or(l.Ended, l.submit)
	default:
		run.Background, gap = true, "they were still pending, so their run times are estimated, and their waits do not count"
		run.Time = b.typical.of(l.Request)
	}
	if !l.Started.IsZero() && l.Started.Before(b.w.Start) {
		run.Time, run.Background = max(run.Time, b.w.Start.Sub(l.Started)), true
		gap = ranAtStart
	}
	if gap != "" {
		b.w.Gaps.Add(gap, 1)
	}
	for _, gap := range l.first.Gaps {
		b.w.Gaps.Add(gap, 1)
	}
	return run
}

// typicalRuns has the median run time of each user's finished jobs, and under "" that of all.
type typicalRuns map[string]time.Duration

func typicalRunsOf(records []*Record) typicalRuns {
	all, typical := map[string][]time.Duration{}, typicalRuns{}
	for _, r := range records {
		if user := r.Request.Spec.User; r.Ran && r.State.Terminal() {
			all[user], all[""] = append(all[user], r.Elapsed), append(all[""], r.Elapsed)
		}
	}
	for user, times := range all {
		slices.Sort(times)
		typical[user] = times[len(times)/2]
	}
	return typical
}

func (t typicalRuns) of(request *core.Submission) time.Duration {
	return cmp.Or(t[request.Spec.User], t[""])
}
