package core

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Awaits holds the unmet dependencies of a pending job. It is immutable: the record gets a new one when a job
// that it depends on starts or ends, so the outcome is kept after that job leaves the state.
type Awaits struct {
	List  []Awaited // all must be met, or any one with Terms.AnyOf
	Never bool      // they can no longer be met

	// The aftercorr dependencies of an array count as one, which has an answer for each element. Elements with an
	// answer stay in the array's record. These are set from feature level 10.
	Ready  IndexSet // the elements for which it is met
	Doomed IndexSet // those for which it can no longer be met
}

// Awaited is a dependency that is not met yet.
type Awaited struct {
	Dependency
	From time.Time // the time from which it is met; zero: not known yet

	// These are for aftercorr in an array, from feature level 10.
	Compared bool     // the answers include the counterparts that had ended before the dependency was given
	Passed   IndexSet // the elements whose answer is left to the other aftercorr dependencies
}

// HasReady reports whether the aftercorr dependencies are met for some element. a may be nil.
func (a *Awaits) HasReady() bool { return a != nil && !a.Ready.Empty() }

// Element returns the record that one element of an array's record would have, with only its own answers.
func (j *Job) Element(index uint32) Job {
	element := *j
	element.ArrayPending, element.ArrayIndex, element.ArrayRunning = IndexSet{}, index, 0
	if !j.Awaits.hasElementAnswers() {
		return element
	}
	own := *j.Awaits
	own.Ready, own.Doomed, own.List = own.Ready.Between(index, index), own.Doomed.Between(index, index), slices.Clone(own.List)
	for i := range own.List {
		own.List[i].Passed = own.List[i].Passed.Between(index, index)
	}
	element.Awaits = &own
	if j.Held == NotHeld && !own.HasReady() && !own.Never {
		hasAlternative := j.Spec.On().AnyOf && slices.ContainsFunc(own.List, func(a Awaited) bool { return a.Kind != AfterCorr })
		shown := Awaits{List: own.List, Never: !own.Doomed.Empty() && !hasAlternative}
		element.Reason, element.Coded = shown.Why()
		element.Message = element.Coded.String()
	}
	return element
}

func (a *Awaits) hasElementAnswers() bool {
	hasPassed := func(awaited Awaited) bool { return !awaited.Passed.Empty() }
	return a != nil && (a.HasReady() || !a.Doomed.Empty() || slices.ContainsFunc(a.List, hasPassed))
}

// String returns the dependency in the syntax of --dependency: "afterok:12_3", "after:7+10".
func (d Dependency) String() string {
	text := d.Kind
	if d.On.ID > 0 {
		text += ":" + d.On.String()
	}
	if d.Delay > 0 {
		text += fmt.Sprintf("+%d", d.Delay/time.Minute)
	}
	return text
}

// String returns the reference as squeue prints jobs: "12", "12_3", "12+1".
func (r JobRef) String() string {
	if r.Offset != nil {
		return fmt.Sprintf("%d+%d", r.ID, *r.Offset)
	}
	if r.Index == nil {
		return r.ID.String()
	}
	return fmt.Sprintf("%d_%d", r.ID, *r.Index)
}

// toldDependencies bounds how many dependencies one sentence repeats.
const toldDependencies = 8

// Verdict returns Slurm's reason code and a message for a job with these unmet dependencies.
func (a *Awaits) Verdict() (Reason, string) { return sentenceOf(a.Why()) }

func sentenceOf(reason Reason, m Message) (Reason, string) { return reason, m.String() }

// Why is Verdict with the message as a code.
func (a *Awaits) Why() (Reason, Message) {
	var list []string
	for _, awaited := range a.List {
		if len(list) == toldDependencies {
			list = append(list, fmt.Sprintf("%d more", len(a.List)-toldDependencies))
			break
		}
		list = append(list, awaited.Dependency.String())
	}
	if a.Never {
		return ReasonDependencyNeverSatisfied, NewMessage("dependency_never_met", strings.Join(list, ", "))
	}
	return ReasonDependency, NewMessage("dependency_pending", strings.Join(list, ", "))
}

// EarliestRequested is Earliest by the job's begin time and dependencies alone, without its Backoff.
func (j *Job) EarliestRequested() (time.Time, bool) {
	begin := j.Spec.On().Begin
	if j.Awaits == nil {
		return begin, true
	}
	from, known := j.Awaits.from(j.Spec.On().AnyOf)
	if begin.After(from) {
		from = begin
	}
	return from, known
}

// from returns when all of the list is met, or any of it, and false if that is not known.
func (a *Awaits) from(anyOf bool) (from time.Time, known bool) {
	for _, awaited := range a.List {
		switch isMet := awaited.Kind == AfterCorr && a.HasReady() && !a.Never; {
		case isMet && anyOf:
			return time.Time{}, true
		case isMet:
			known = true
		case a.Never, awaited.From.IsZero() && !anyOf:
			return time.Time{}, false
		case awaited.From.IsZero():
		case !known, awaited.From.Before(from) == anyOf:
			from, known = awaited.From, true
		}
	}
	return from, known
}

// TooEarly returns the pending reason and message for a job that must not start before a time.
func TooEarly(before time.Time) (Reason, string) { return ReasonBeginTime, notBefore(before).String() }

func notBefore(t time.Time) Message { return NewMessage("begin_time", t.UTC().Format(time.RFC3339)) }

// LimitAt returns the job's time limit if it starts at the given time. A deadline shortens it to the time
// remaining.
func (j *Job) LimitAt(at time.Time) time.Duration { return j.Spec.LimitAt(at) }

// LimitAt is like Job.LimitAt for a job with this request.
func (s *JobSpec) LimitAt(at time.Time) time.Duration {
	end := s.On().End
	if end.IsZero() {
		return s.TimeLimit
	}
	left := max(end.Sub(at).Truncate(time.Second), time.Second)
	if s.TimeLimit != Unlimited {
		left = min(left, s.TimeLimit)
	}
	return left
}

// Latest returns the latest start time at which a pending job can finish by its deadline, and false if it has
// no deadline.
func (j *Job) Latest() (time.Time, bool) {
	on := j.Spec.On()
	if on.End.IsZero() {
		return time.Time{}, false
	}
	shortest := on.MinTime
	if shortest == 0 {
		shortest = j.Spec.TimeLimit
	}
	return on.End.Add(-shortest), true
}
