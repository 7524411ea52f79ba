package state

import (
	"cmp"
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
)

// jobTable is the records of jobs, in every order in which they are looked up. An order
// holds only the records that are looked up by it.
type jobTable struct {
	ids      index[core.JobID, core.Job]
	phases   index[uint64, core.Job] // waiting, allocated or over; then ID
	arrays   index[pair, core.Job]   // jobs of arrays: array, then master before elements by index
	nodes    index[named, core.Job]  // jobs that hold resources: by each of their nodes, then ID
	owners   index[named, core.Job]  // likewise, those with --exclusive=user
	modified index[pair, core.Job]   // last change, then ID
	ended    index[pair, core.Job]   // jobs that are over: when, then ID
	users    index[pair, core.Job]   // pending jobs: a hash of the user's name, then ID

	components index[core.JobID, core.Job] // pending components of heterogeneous jobs

	queued index[string, Counts] // of unfinished jobs, by partition

	// Jobs that are not over by user and name, in the order of submission: a hash of both,
	// the WholeID, then the ID.
	names index[triple, core.Job]
	// Jobs that wait for others, by each of those: its PayloadID, its element from 1 or 0 for
	// all, then the ID.
	waiting index[triple, core.Job]
}

func newJobTable() jobTable {
	return jobTable{
		ids:      newIndex[core.JobID, core.Job](func(a, b core.JobID) bool { return a < b }),
		phases:   newIndex[uint64, core.Job](func(a, b uint64) bool { return a < b }),
		arrays:   newIndex[pair, core.Job](pair.less),
		nodes:    newIndex[named, core.Job](named.less),
		owners:   newIndex[named, core.Job](named.less),
		modified: newIndex[pair, core.Job](pair.less),
		ended:    newIndex[pair, core.Job](pair.less),
		users:    newIndex[pair, core.Job](pair.less),
		queued:   newIndex[string, Counts](cmp.Less[string]),
		names:    newIndex[triple, core.Job](triple.less),
		waiting:  newIndex[triple, core.Job](triple.less),

		components: newIndex[core.JobID, core.Job](cmp.Less[core.JobID]),
	}
}

func (t jobTable) copied() jobTable {
	return jobTable{
		ids: t.ids.copied(), phases: t.phases.copied(), arrays: t.arrays.copied(),
		nodes: t.nodes.copied(), modified: t.modified.copied(), ended: t.ended.copied(),
		names: t.names.copied(), waiting: t.waiting.copied(), owners: t.owners.copied(),
		users: t.users.copied(), queued: t.queued.copied(), components: t.components.copied(),
	}
}

// put writes a record and returns the one that it replaces, or nil.
func (t jobTable) put(job *core.Job) *core.Job {
	before := t.ids.set(job.ID, job)
	t.arrange(before, job)
	return before
}

func (t jobTable) remove(job *core.Job) {
	t.ids.remove(job.ID)
	t.arrange(job, nil)
}

// arrange replaces a record in all orders but that of the IDs; nil is none.
func (t jobTable) arrange(before, job *core.Job) {
	arrange(t.phases, before, job, phaseKey)
	arrange(t.arrays, before, job, arrayKey)
	arrange(t.modified, before, job, modifiedKey)
	arrange(t.ended, before, job, endedKey)
	arrange(t.names, before, job, nameKey)
	arrange(t.users, before, job, userKey)
	arrange(t.components, before, job, componentKey)
	t.count(before, job)
	arrangeAll(t.nodes, before, job, nodeKeys)
	arrangeAll(t.owners, before, job, ownerKeys)
	arrangeAll(t.waiting, before, job, waitingKeys)
}

func arrange[K comparable](x index[K, core.Job], before, job *core.Job, key func(*core.Job) (K, bool)) {
	var was, is K
	var had, has bool
	if before != nil {
		was, had = key(before)
	}
	if job != nil {
		is, has = key(job)
	}
	if had && (!has || was != is) {
		x.remove(was)
	}
	if has {
		x.set(is, job)
	}
}

// arrangeAll is arrange for an order with any number of keys for a record.
func arrangeAll[K any](x index[K, core.Job], before, job *core.Job, keys func(*core.Job) []K) {
	if before != nil {
		for _, key := range keys(before) {
			x.remove(key)
		}
	}
	if job != nil {
		for _, key := range keys(job) {
			x.set(key, job)
		}
	}
}

// phase is what an order of jobs by state needs to tell apart.
type phase uint64

const (
	phaseWaiting phase = iota
	phaseAllocated
	phaseOver
)

func phaseOf(s core.JobState) phase {
	switch {
	case s.Allocated():
		return phaseAllocated
	case s.Terminal():
		return phaseOver
	}
	return phaseWaiting
}

// phaseKey has both in one word: a queue is long, and no cluster ever has 2^60 jobs.
func phaseKey(j *core.Job) (uint64, bool) { return uint64(phaseOf(j.State))<<60 | uint64(j.ID), true }

func componentKey(j *core.Job) (core.JobID, bool) {
	return j.ID, j.State == core.JobPending && j.HetLeader() != 0
}

func modifiedKey(j *core.Job) (pair, bool) { return pair{j.ModifyIndex, uint64(j.ID)}, true }

func endedKey(j *core.Job) (pair, bool) {
	return pair{sortableTime(j.EndedAt), uint64(j.ID)}, j.State.Terminal()
}

// arrayMaster is the minor key of the record of what has not started of an array: before
// those of its elements. An array has at most one record of each key.
const arrayMaster = 0

func elementKey(array core.JobID, index uint32) pair { return pair{uint64(array), 1 + uint64(index)} }

func arrayKey(j *core.Job) (pair, bool) {
	if j.ArrayMaster() {
		return pair{uint64(j.ArrayID), arrayMaster}, true
	}
	return elementKey(j.ArrayID, j.ArrayIndex), j.ArrayID != 0
}

func nodeKeys(j *core.Job) []named {
	if !j.State.Allocated() {
		return nil
	}
	keys := make([]named, len(j.Placements))
	for i, p := range j.Placements {
		keys[i] = named{p.Node, uint64(j.ID)}
	}
	return keys
}

// in yields the records of a phase by ID.
func (t jobTable) in(p phase) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, job := range t.phases.from(uint64(p) << 60) {
			if key>>60 != uint64(p) || !yield(job) {
				return
			}
		}
	}
}

// ofArray yields the records of an array: first what has not started, then the elements
// by index.
func (t jobTable) ofArray(array core.JobID) iter.Seq[*core.Job] { return of(t.arrays, uint64(array)) }

// on yields the records that hold resources on a node, by ID.
func (t jobTable) on(node string) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, job := range t.nodes.from(named{name: node}) {
			if key.name != node || !yield(job) {
				return
			}
		}
	}
}

// endedBefore returns the records that were over earlier than at.
func (t jobTable) endedBefore(at time.Time) []*core.Job {
	var earlier []*core.Job
	for job := range records(t.ended) {
		if !job.EndedAt.Before(at) {
			break
		}
		earlier = append(earlier, job)
	}
	return earlier
}

func nameKey(j *core.Job) (triple, bool) {
	return triple{nameHash(j.Spec), uint64(j.WholeID()), uint64(j.ID)}, !j.State.Terminal()
}

// nameHash is FNV-1a of a job's name and user. Who looks by it compares both.
func nameHash(s *core.JobSpec) uint64 { return fnv(s.UID, s.Name) }

func fnv(seed uint32, text string) uint64 {
	h := uint64(14695981039346656037) ^ uint64(seed)
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 1099511628211
	}
	return h
}

func waitingKeys(j *core.Job) []triple {
	if j.Awaits == nil || j.Awaits.Never || j.State != core.JobPending {
		return nil
	}
	var keys []triple
	for _, awaited := range j.Awaits.List {
		if awaited.Kind == core.Singleton {
			continue
		}
		key := triple{major: uint64(awaited.On.ID), minor: uint64(j.ID)}
		if awaited.On.Index != nil {
			key.middle = 1 + uint64(*awaited.On.Index)
		}
		keys = append(keys, key)
	}
	return keys
}

// awaiting yields the records that wait for another, or for its array, once or more.
func (t jobTable) awaiting(on *core.Job) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		array := uint64(on.PayloadID())
		for key, job := range t.waiting.from(triple{major: array}) {
			if key.major != array || key.middle > 0 && !on.ArrayMaster() || !yield(job) {
				break
			}
		}
		if on.ArrayID != 0 && !on.ArrayMaster() {
			t.awaitingElement(on)(yield)
		}
	}
}

// awaitingElement yields the records that wait for an array element by its index.
func (t jobTable) awaitingElement(on *core.Job) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		array := uint64(on.ArrayID)
		element := triple{major: array, middle: 1 + uint64(on.ArrayIndex)}
		for key, job := range t.waiting.from(element) {
			if key.major != array || key.middle != element.middle || !yield(job) {
				return
			}
		}
	}
}

// ofName yields the records that are not over and have a job's name and user, in the order
// of submission.
func (t jobTable) ofName(job *core.Job) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		hash := nameHash(job.Spec)
		for key, other := range t.names.from(triple{major: hash}) {
			if key.major != hash {
				return
			}
			if other.Spec.UID == job.Spec.UID && other.Spec.Name == job.Spec.Name && !yield(other) {
				return
			}
		}
	}
}

// nextOfName returns the records of the first job of a name and user that is left.
func (t jobTable) nextOfName(job *core.Job) []*core.Job {
	var first []*core.Job
	for other := range t.ofName(job) {
		if len(first) > 0 && other.WholeID() != first[0].WholeID() {
			break
		}
		first = append(first, other)
	}
	return first
}
