package gate

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// An isolated job is tried again after a time that doubles from firstRetry to lastRetry, or when it is changed.
const firstRetry, lastRetry = 30 * time.Second, 30 * time.Minute

// reportLife is how long an error is shown for a job that the rule is not asked about again, such as a held one.
const reportLife = 10 * time.Minute

// Failures remembers for which jobs the rules fail. Any goroutine may use it. The zero value is ready.
type Failures struct {
	mu   sync.Mutex
	logs map[logKey]*failureLog // guarded by mu, like their fields
}

type logKey struct {
	ruleKey
	purpose purpose
}

// failureLog is the failures of one rule for one purpose.
type failureLog struct {
	mu      *sync.Mutex
	edition [2]uint64
	jobs    map[place]failure
	groups  int       // numbers those of suspects
	paused  time.Time // until then, no group is tried
	cleared bool      // the last search has cleared all its suspects so far

	fault   error     // of the last call, if no job is the cause
	retryAt time.Time // no call is made before
}

type failureState uint8

const (
	reported  failureState = iota + 1 // the rule has answered with a JobError
	suspected                         // it was in a call that has failed
	isolated                          // a call for it alone has failed
)

// failure is what is known about one job.
type failure struct {
	state    failureState
	spec     *core.JobSpec
	function string // of a reported one
	reason   string
	mistake  bool // see abi.JobError
	since    time.Time
	group    int           // of a suspected one
	backoff  time.Duration // of an isolated one, from since
}

func failureText(function, reason string) string {
	return cmp.Or(function, "the rule") + " fails for this job: " + reason
}

func (f *Failures) logOf(g *Gate, calls purpose) *failureLog {
	f.mu.Lock()
	defer f.mu.Unlock()
	key := logKey{ruleKey: g.key(), purpose: calls}
	if f.logs == nil {
		f.logs = map[logKey]*failureLog{}
	}
	if log := f.logs[key]; log == nil || log.edition != g.Edition {
		f.logs[key] = &failureLog{mu: &f.mu, edition: g.Edition, jobs: map[place]failure{}}
	}
	return f.logs[key]
}

// omits reports whether any calls of a rule leave out a job. f may be nil.
func (f *Failures) omits(g *Gate, at place) bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc([]purpose{forScores, forVerdicts}, func(calls purpose) bool {
		log := f.logs[logKey{ruleKey: g.key(), purpose: calls}]
		return log != nil && (log.jobs[at].state == suspected || log.jobs[at].state == isolated)
	})
}

// snapshot returns a log of its own for some jobs, whose requests may be copies.
func (l *failureLog) snapshot(jobs []*eligible.Candidate) *failureLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	copied := &failureLog{mu: new(sync.Mutex), jobs: map[place]failure{}, fault: l.fault, retryAt: l.retryAt}
	for _, c := range jobs {
		if f, known := l.jobs[placeOf(c)]; known {
			f.spec = c.Job.Spec
			copied.jobs[placeOf(c)] = f
		}
	}
	return copied
}

// of returns the failure for a job's present request, or the zero value. mu is held.
func (l *failureLog) of(c *eligible.Candidate) failure {
	if f := l.jobs[placeOf(c)]; f.spec == c.Job.Spec {
		return f
	}
	return failure{}
}

// divide separates the jobs that a call must leave out.
func (l *failureLog) divide(jobs []*eligible.Candidate) (asked []*eligible.Candidate, omitted map[*eligible.Candidate]failure) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.jobs) == 0 {
		return jobs, nil
	}
	omitted = map[*eligible.Candidate]failure{}
	for _, c := range jobs {
		if f := l.of(c); f.state == suspected || f.state == isolated {
			omitted[c] = f
		} else {
			asked = append(asked, c)
		}
	}
	return asked, omitted
}

// nextGroup returns the oldest group of suspects among some jobs, or else an isolated job that is due.
func (l *failureLog) nextGroup(jobs []*eligible.Candidate, now time.Time) (group []*eligible.Candidate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.jobs) == 0 || now.Before(l.paused) {
		return nil
	}
	var due []*eligible.Candidate
	number := 0
	for _, c := range jobs {
		switch f := l.of(c); {
		case f.state == isolated && now.Sub(f.since).Abs() >= f.backoff:
			due = []*eligible.Candidate{c}
		case f.state != suspected:
		case group == nil || f.group < number:
			group, number = []*eligible.Candidate{c}, f.group
		case f.group == number:
			group = append(group, c)
		}
	}
	if group == nil {
		return due
	}
	return group
}

func (l *failureLog) pause(until time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paused = until
}

// suspect notes the jobs of a failed call. It returns false instead if the last search has found no cause.
func (l *failureLog) suspect(jobs []*eligible.Candidate, cause error, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	searching := slices.ContainsFunc(slices.Collect(maps.Values(l.jobs)), func(f failure) bool { return f.state == suspected })
	if l.cleared && !searching {
		l.cleared = false
		return false
	}
	l.cleared, l.fault = true, nil
	l.halve(jobs, cause, now)
	return true
}

// noteGroup takes the result of a call for a group.
func (l *failureLog) noteGroup(group []*eligible.Candidate, cause error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cause != nil {
		l.halve(group, cause, now)
		return
	}
	for _, c := range group {
		delete(l.jobs, placeOf(c))
	}
}

// halve makes two groups of the jobs of a failed call, or isolates its only one. A user's jobs stay together as long as
// possible, so that the others are cleared first. mu is held.
func (l *failureLog) halve(jobs []*eligible.Candidate, cause error, now time.Time) {
	if c := jobs[0]; len(jobs) == 1 {
		backoff := min(max(2*l.of(c).backoff, firstRetry), lastRetry)
		l.jobs[placeOf(c)] = failure{state: isolated, spec: c.Job.Spec, reason: cause.Error(), since: now, backoff: backoff}
		l.cleared = false
		return
	}
	jobs = slices.Clone(jobs)
	slices.SortStableFunc(jobs, func(a, b *eligible.Candidate) int { return cmp.Compare(a.Job.Spec.User, b.Job.Spec.User) })
	for i, c := range jobs {
		f := failure{state: suspected, spec: c.Job.Spec, reason: cause.Error(), since: now, group: l.groups + 2*i/len(jobs)}
		if before := l.of(c); before.state == suspected {
			f.since = before.since
		}
		l.jobs[placeOf(c)] = f
	}
	l.groups += 2
}

// noteAnswer replaces the errors that the rule has reported for some jobs.
func (l *failureLog) noteAnswer(jobs []*eligible.Candidate, errors []abi.JobError, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fault, l.cleared = nil, false
	for i := 0; i < len(jobs) && len(l.jobs) > 0; i++ {
		delete(l.jobs, placeOf(jobs[i]))
	}
	for _, e := range slices.Backward(errors) { // a job's first is shown
		c := jobs[e.Index]
		l.jobs[placeOf(c)] = failure{state: reported, spec: c.Job.Spec, function: e.Function, reason: e.Reason, mistake: e.Mistake, since: now}
	}
}

// noteFault notes and returns a failure of the whole rule.
func (l *failureLog) noteFault(fault error, retryAt time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fault, l.retryAt = fault, retryAt
	return fault
}

// resting returns the rule's fault while it is not to be called.
func (l *failureLog) resting(now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Before(l.retryAt) {
		return l.fault
	}
	return nil
}

// Prune forgets the rules that are no longer active as they were, and the jobs that have moved on.
func (f *Failures) Prune(c Cycle, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, log := range f.logs {
		if !slices.ContainsFunc(c.Gates, func(g Gate) bool { return g.key() == key.ruleKey && g.activation() == log.edition[0] }) {
			delete(f.logs, key)
		}
		maps.DeleteFunc(log.jobs, func(at place, known failure) bool {
			job := c.View.Job(at.job)
			if job == nil || job.Spec != known.spec {
				return true
			}
			isAskedAbout := job.State == core.JobPending
			if key.purpose == forCounts || key.purpose == forCosts {
				isAskedAbout = job.State.Allocated()
			}
			isOld := known.state != isolated && now.Sub(known.since) > reportLife
			return !isAskedAbout || isOld
		})
	}
}

// Trouble is the failures of one active rule.
type Trouble struct {
	Rule  string
	Fault string // why it fails for all jobs; empty: it does not

	Jobs     int        // for which it fails
	Job      core.JobID // the first of them
	Function string     // that fails for that one; empty: the call has trapped or timed out
	Reason   string

	Suspects int // jobs of which one or more have made a call fail
}

// Troubles lists by name the active rules that fail, for the jobs of a view.
func (f *Failures) Troubles(view *state.View) []Trouble {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []Trouble
	var failing map[core.JobID]bool
	for _, key := range slices.SortedFunc(maps.Keys(f.logs), func(a, b logKey) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.purpose, b.purpose))
	}) {
		if key.shadow {
			continue
		}
		if len(all) == 0 || all[len(all)-1].Rule != key.name {
			all = append(all, Trouble{Rule: key.name})
			failing = map[core.JobID]bool{}
		}
		all[len(all)-1].add(f.logs[key], view, failing)
	}
	return slices.DeleteFunc(all, func(t Trouble) bool { return t == Trouble{Rule: t.Rule} })
}

// add takes in one log. failing has the jobs that are counted already.
func (t *Trouble) add(log *failureLog, view *state.View, failing map[core.JobID]bool) {
	if log.fault != nil {
		t.Fault = cmp.Or(t.Fault, log.fault.Error())
	}
	for at, known := range log.jobs {
		switch job := view.Job(at.job); {
		case job == nil || job.State.Terminal():
		case known.state == suspected:
			t.Suspects = t.Suspects + 1
			t.Reason = cmp.Or(t.Reason, known.reason)
		case t.Job == 0 || at.job < t.Job:
			t.Job, t.Function, t.Reason = at.job, known.function, known.reason
			failing[at.job] = true
		default:
			failing[at.job] = true
		}
	}
	t.Jobs = len(failing)
}
