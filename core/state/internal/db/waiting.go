package db

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// WaitKey says what of a job, or of its array, a record waits for. An event concerns few keys, and each record under
// them gets another answer, so the records whose answer stays are not even read.
type WaitKey uint64

// What a record can wait for. They are keys for a whole job or array; OfElement gives those for an element.
const (
	ForStart   WaitKey = iota // after
	ForOutcome                // its end, or the first failure in it
	ForEnd                    // afterany
	forDelay                  // the time after its start
	kindsOfWait
)

// The keys beyond those of elements.
const (
	forCounterpart  WaitKey = 1 << 40 // plus its index: an element with aftercorr
	ForCounterparts WaitKey = 1 << 41 // an array's record with aftercorr; the last key of a record that waits for this job
	ForNamesakes    WaitKey = 1 << 42 // the record belongs to this job, and has singleton
	ByResult        WaitKey = 1 << 43 // an unstarted record whose dependencies name its result, whatever their answer is
)

// OfElement returns the key for waiting for one element.
func (k WaitKey) OfElement(index uint32) WaitKey { return k + kindsOfWait*(1+WaitKey(index)) }

// ForCounterpart returns the key of the elements that follow the one with an index.
func ForCounterpart(index uint32) WaitKey { return forCounterpart + WaitKey(index) }

func waitingKeys(j *core.Job) (keys []Triple) {
	if j.State != core.JobPending {
		return nil
	}
	add := func(on core.JobID, key WaitKey) { keys = append(keys, Triple{uint64(on), uint64(key), uint64(j.ID)}) }
	for _, d := range j.Spec.On().Dependencies {
		if j.Attempt == 0 && d.NamesResult() {
			add(d.On.ID, ByResult)
		}
	}
	if j.Awaits == nil || j.Awaits.Never {
		return keys
	}
	for i := range j.Awaits.List {
		if a := &j.Awaits.List[i]; a.Kind == core.Singleton {
			add(j.WholeID(), ForNamesakes)
		} else {
			add(a.On.ID, waitKeyOf(j, a))
		}
	}
	return keys
}

func waitKeyOf(j *core.Job, a *core.Awaited) WaitKey {
	key := ForOutcome
	switch corresponds := a.Kind == core.AfterCorr && j.ArrayID != 0 && a.On.Index == nil; {
	case corresponds && j.ArrayMaster():
		return ForCounterparts
	case corresponds:
		return ForCounterpart(j.ArrayIndex)
	case !a.From.IsZero():
		key = forDelay
	case a.Kind == core.After:
		key = ForStart
	case a.Kind == core.AfterAny:
		key = ForEnd
	}
	if a.On.Index != nil {
		return key.OfElement(*a.On.Index)
	}
	return key
}

// Waiters yields the records that wait for a job under the keys from first to last. It begins at an ID under the first.
func (t jobTable) Waiters(on core.JobID, first, last WaitKey, from core.JobID) iter.Seq2[WaitKey, *core.Job] {
	return func(yield func(WaitKey, *core.Job) bool) {
		for key, job := range t.waiting.From(Triple{uint64(on), uint64(first), uint64(from)}) {
			if key.Major != uint64(on) || WaitKey(key.Middle) > last || !yield(WaitKey(key.Middle), job) {
				return
			}
		}
	}
}

// HasWaiters reports whether any record waits for a job under the keys from first to last.
func (t jobTable) HasWaiters(on core.JobID, first, last WaitKey) bool {
	for range t.Waiters(on, first, last, 0) {
		return true
	}
	return false
}

// The levels below feature.Backlog tell all who wait of each event, in the order that the rest of this file gives.

// Awaiting returns the records that wait for another, or for its array, once or more.
func (t jobTable) Awaiting(on *core.Job) []*core.Job {
	if on.ArrayMaster() {
		return t.AwaitingAnyPart(on.ArrayID)
	}
	whole := t.awaitingWhole(on.PayloadID())
	if on.ArrayID == 0 {
		return whole
	}
	return append(whole, t.AwaitingElement(on)...)
}

// AwaitingElement returns the records that wait for an array element by its index.
func (t jobTable) AwaitingElement(on *core.Job) []*core.Job {
	return byID(t.Waiters(on.ArrayID, ForStart.OfElement(on.ArrayIndex), forDelay.OfElement(on.ArrayIndex), 0))
}

// AwaitingAnyPart returns the records that wait for a whole job, and then those that wait for each of its elements.
func (t jobTable) AwaitingAnyPart(id core.JobID) []*core.Job {
	jobs, done := t.awaitingWhole(id), WaitKey(math.MaxUint64)
	for key := range t.Waiters(id, ForStart.OfElement(0), forCounterpart-1, 0) {
		if first := key - key%kindsOfWait; first != done {
			jobs, done = append(jobs, byID(t.Waiters(id, first, first+forDelay, 0))...), first
		}
	}
	return jobs
}

func (t jobTable) awaitingWhole(id core.JobID) []*core.Job {
	return byID(t.Waiters(id, ForStart, forDelay, 0), t.Waiters(id, forCounterpart, ForCounterparts, 0))
}

// byID returns each record once.
func byID(lists ...iter.Seq2[WaitKey, *core.Job]) (jobs []*core.Job) {
	for _, list := range lists {
		for _, job := range list {
			jobs = append(jobs, job)
		}
	}
	slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Compact(jobs)
}
