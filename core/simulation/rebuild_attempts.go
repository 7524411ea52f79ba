package simulation

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// Each attempt of a job that its user has requeued is a request of its own. It follows the attempt before it, and the
// job's dependents follow all its attempts.

// postponeDependents moves the submission of each dependent behind those of the attempts that it waited for, because a
// request can depend only on earlier ones. The lives are in the order of their submission.
func postponeDependents(lives []*life) {
	late := map[core.JobID][]*life{} // those that were requeued or postponed, by both their IDs
	note := func(l *life) {
		late[l.ID] = append(late[l.ID], l)
		if l.OwnID != 0 && l.OwnID != l.ID {
			late[l.OwnID] = append(late[l.OwnID], l)
		}
	}
	for _, l := range lives {
		if l.previous != nil {
			note(l)
		}
	}
	for _, l := range lives {
		recorded := l.submit
		for _, d := range l.first.order().Dependencies {
			for _, on := range late[d.On.ID] {
				if l.hasAwaited(d, on) && !on.submit.Before(l.submit) {
					l.submit = on.submit.Add(time.Millisecond)
				}
			}
		}
		if !l.submit.Equal(recorded) && l.previous == nil {
			note(l)
		}
	}
}

// firstSubmission returns when the job was submitted in the record.
func (l *life) firstSubmission() time.Time {
	for l.previous != nil {
		l = l.previous
	}
	return l.first.Submit
}

// hasAwaited reports whether a dependency has kept a job waiting for an attempt of the job that it names.
func (l *life) hasAwaited(d core.Dependency, on *life) bool {
	switch {
	case d.Kind == core.After && on.previous != nil: // the first attempt has met it
		return false
	case d.On.Index != nil && *d.On.Index != on.Index:
		return false
	case d.Kind == core.AfterCorr && l.Kind == OfElement && on.Kind == OfElement && l.Index != on.Index:
		return false
	}
	return l.first.Started.IsZero() || !l.first.Started.Before(on.submit.Truncate(time.Second))
}

// followEarlierAttempts makes a request of requeued jobs wait for the ends of their earlier attempts, and no longer for
// what those have waited for.
func followEarlierAttempts(r *Request, group []*life) {
	var earlier []Prerequisite
	for _, l := range group[:len(r.Jobs())] {
		if l.previous == nil || !l.previous.isRequested {
			continue
		}
		p := Prerequisite{Dependency: core.Dependency{Kind: core.AfterAny}, Request: l.previous.request}
		if l.Kind == OfElement {
			p.On.Index = &l.Index
		}
		earlier = append(earlier, p)
	}
	if len(earlier) < len(r.Jobs()) {
		return
	}
	r.After, r.AnyOf = earlier, false
	if r.MaxAtOnce > 0 {
		beginAsRecorded(r)
	}
}

// beginAsRecorded stands in for the limit of an array whose other elements are in another request.
func beginAsRecorded(r *Request) {
	var first time.Time
	for _, run := range r.Runs {
		if !run.Started.IsZero() && (first.IsZero() || run.Started.Before(first)) {
			first = run.Started
		}
	}
	if !first.After(r.Begin) {
		return
	}
	r.Begin = first
	for i := range r.Runs {
		r.Runs[i].Eligible = first
	}
}
