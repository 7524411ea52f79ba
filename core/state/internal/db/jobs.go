package db

import (
	"cmp"
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
)

// jobTable is the records of jobs, in every order in which they are looked up. An order
// holds only the records that are looked up by it.
type jobTable struct {
	ByID     Tree[core.JobID, core.Job]
	phases   Tree[uint64, core.Job] // waiting, allocated or over; then ID
	arrays   Tree[Pair, core.Job]   // jobs of arrays: array, then PlaceInArray
	Nodes    Tree[Named, core.Job]  // jobs that hold resources: by each of their nodes, then ID
	Owners   Tree[Named, core.Job]  // likewise, those with --exclusive=user
	Modified Tree[Pair, core.Job]   // last change, then ID
	Ended    Tree[Pair, core.Job]   // jobs that are over: when, then ID
	Users    Tree[Pair, core.Job]   // pending jobs: a hash of the user's name, then ID

	Components Tree[core.JobID, core.Job] // pending components of heterogeneous jobs

	Queued Tree[string, Counts] // of unfinished jobs, by partition

	// Jobs that are not over by user and name, in the order of submission: a hash of both,
	// the WholeID, then the ID.
	Names Tree[Triple, core.Job]
	// Jobs that wait for others, by each of those: its PayloadID, a WaitKey, then the ID.
	waiting Tree[Triple, core.Job]

	summaries
}

func newJobTable() jobTable {
	return jobTable{
		ByID:     newTree[core.JobID, core.Job](func(a, b core.JobID) bool { return a < b }),
		phases:   newTree[uint64, core.Job](func(a, b uint64) bool { return a < b }),
		arrays:   newTree[Pair, core.Job](Pair.less),
		Nodes:    newTree[Named, core.Job](Named.less),
		Owners:   newTree[Named, core.Job](Named.less),
		Modified: newTree[Pair, core.Job](Pair.less),
		Ended:    newTree[Pair, core.Job](Pair.less),
		Users:    newTree[Pair, core.Job](Pair.less),
		Queued:   newTree[string, Counts](cmp.Less[string]),
		Names:    newTree[Triple, core.Job](Triple.less),
		waiting:  newTree[Triple, core.Job](Triple.less),

		Components: newTree[core.JobID, core.Job](cmp.Less[core.JobID]),
		summaries:  newSummaries(),
	}
}

func (t jobTable) copied() jobTable {
	return jobTable{
		ByID: t.ByID.copied(), phases: t.phases.copied(), arrays: t.arrays.copied(),
		Nodes: t.Nodes.copied(), Modified: t.Modified.copied(), Ended: t.Ended.copied(),
		Names: t.Names.copied(), waiting: t.waiting.copied(), Owners: t.Owners.copied(),
		Users: t.Users.copied(), Queued: t.Queued.copied(), Components: t.Components.copied(),
		summaries: t.summaries.copied(),
	}
}

// Put writes a record and returns the one that it replaces, or nil.
func (t jobTable) Put(job *core.Job) *core.Job {
	before := t.ByID.Set(job.ID, job)
	t.arrange(before, job)
	return before
}

func (t jobTable) remove(job *core.Job) {
	t.ByID.Remove(job.ID)
	t.arrange(job, nil)
}

// arrange replaces a record in all orders but that of the IDs; nil is none.
func (t jobTable) arrange(before, job *core.Job) {
	arrange(t.phases, before, job, phaseKey)
	arrange(t.arrays, before, job, arrayKey)
	arrange(t.Modified, before, job, modifiedKey)
	arrange(t.Ended, before, job, endedKey)
	arrange(t.Names, before, job, nameKey)
	arrange(t.Users, before, job, userKey)
	arrange(t.Components, before, job, componentKey)
	t.count(before, job)
	t.summarize(before, job)
	arrangeAll(t.Nodes, before, job, nodeKeys)
	arrangeAll(t.Owners, before, job, ownerKeys)
	arrangeAll(t.waiting, before, job, waitingKeys)
}

func arrange[K comparable](x Tree[K, core.Job], before, job *core.Job, key func(*core.Job) (K, bool)) {
	var was, is K
	var had, has bool
	if before != nil {
		was, had = key(before)
	}
	if job != nil {
		is, has = key(job)
	}
	if had && (!has || was != is) {
		x.Remove(was)
	}
	if has {
		x.Set(is, job)
	}
}

// arrangeAll is arrange for an order with any number of keys for a record.
func arrangeAll[K any](x Tree[K, core.Job], before, job *core.Job, keys func(*core.Job) []K) {
	if before != nil {
		for _, key := range keys(before) {
			x.Remove(key)
		}
	}
	if job != nil {
		for _, key := range keys(job) {
			x.Set(key, job)
		}
	}
}

// Phase is what an order of jobs by state needs to tell apart.
type Phase uint64

const (
	PhasePending Phase = iota
	PhaseAllocated
	PhaseFinished
)

func phaseOf(s core.JobState) Phase {
	switch {
	case s.Allocated():
		return PhaseAllocated
	case s.Terminal():
		return PhaseFinished
	}
	return PhasePending
}

// phaseKey has both in one word: a queue is long, and no cluster ever has 2^60 jobs.
func phaseKey(j *core.Job) (uint64, bool) { return uint64(phaseOf(j.State))<<60 | uint64(j.ID), true }

func componentKey(j *core.Job) (core.JobID, bool) {
	return j.ID, j.State == core.JobPending && j.HetLeader() != 0
}

func modifiedKey(j *core.Job) (Pair, bool) { return Pair{j.ModifyIndex, uint64(j.ID)}, true }

func endedKey(j *core.Job) (Pair, bool) {
	return Pair{sortableTime(j.EndedAt), uint64(j.ID)}, j.State.Terminal()
}

// arrayMaster is the minor key of the record of what has not started of an array: before
// those of its elements. An array has at most one record of each key.
const arrayMaster = 0

// firstPart is the minor key from which an array has its parts, by ID.
const firstPart = 1 << 33

func elementKey(array core.JobID, index uint32) Pair { return Pair{uint64(array), 1 + uint64(index)} }

func arrayKey(j *core.Job) (Pair, bool) {
	return Pair{uint64(j.ArrayID), PlaceInArray(j)}, j.ArrayID != 0
}

// PlaceInArray returns a number that grows in the order of OfArray.
func PlaceInArray(j *core.Job) uint64 {
	switch {
	case IsPart(j):
		return firstPart + uint64(j.ID)
	case j.ArrayMaster():
		return arrayMaster
	}
	return elementKey(j.ArrayID, j.ArrayIndex).minor
}

func nodeKeys(j *core.Job) []Named {
	if !j.State.Allocated() {
		return nil
	}
	keys := make([]Named, len(j.Placements))
	for i, p := range j.Placements {
		keys[i] = Named{p.Node, uint64(j.ID)}
	}
	return keys
}

// In yields the records of a phase by ID.
func (t jobTable) In(p Phase) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, job := range t.phases.From(uint64(p) << 60) {
			if key>>60 != uint64(p) || !yield(job) {
				return
			}
		}
	}
}

// PlaceInQueue returns a number that grows in the order of UnfinishedFrom. For a pending record, it is the ID.
func PlaceInQueue(j *core.Job) uint64 {
	key, _ := phaseKey(j)
	return key
}

// UnfinishedFrom yields the pending records by ID and then those that hold resources, from a PlaceInQueue on.
func (t jobTable) UnfinishedFrom(place uint64) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range Since(t.phases, place) {
			if job.State.Terminal() || !yield(job) {
				return
			}
		}
	}
}

// OfArray yields the records of an array: first what has not started, then the elements
// by index, then its parts.
func (t jobTable) OfArray(array core.JobID) iter.Seq[*core.Job] {
	return WithMajor(t.arrays, uint64(array))
}

// OfArrayFrom is OfArray from a PlaceInArray on.
func (t jobTable) OfArrayFrom(array core.JobID, place uint64) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, job := range t.arrays.From(Pair{uint64(array), place}) {
			if key.Major != uint64(array) || !yield(job) {
				return
			}
		}
	}
}

// ElementsBetween yields the records of single elements of an array, with the indices from low to high.
func (t jobTable) ElementsBetween(array core.JobID, low, high uint32) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range t.OfArrayFrom(array, elementKey(array, low).minor) {
			if job.ArrayMaster() || job.ArrayIndex > high || !yield(job) {
				return
			}
		}
	}
}

// On yields the records that hold resources on a node, by ID.
func (t jobTable) On(node string) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, job := range t.Nodes.From(Named{Name: node}) {
			if key.Name != node || !yield(job) {
				return
			}
		}
	}
}

// EndedBefore returns the records that were over earlier than at.
func (t jobTable) EndedBefore(at time.Time) []*core.Job {
	var earlier []*core.Job
	for job := range Records(t.Ended) {
		if !job.EndedAt.Before(at) {
			break
		}
		earlier = append(earlier, job)
	}
	return earlier
}

// FirstEnded returns the first record that is over from a position on, or nil.
func (t jobTable) FirstEnded(from core.ForgetCursor) *core.Job {
	var key Pair
	if from.Job != 0 {
		key = Pair{sortableTime(from.EndedAt), uint64(from.Job)}
	}
	for job := range Since(t.Ended, key) {
		return job
	}
	return nil
}

func nameKey(j *core.Job) (Triple, bool) {
	return Triple{nameHash(j.Spec), uint64(j.WholeID()), uint64(j.ID)}, !j.State.Terminal()
}

// nameHash is FNV-1a of a job's name and user. Who looks by it compares both.
func nameHash(s *core.JobSpec) uint64 { return HashName(s.UID, s.Name) }

// HashName is FNV-1a of a text.
func HashName(seed uint32, text string) uint64 {
	h := uint64(14695981039346656037) ^ uint64(seed)
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 1099511628211
	}
	return h
}

// A job with --exclusive=user makes its user the owner of its nodes: until it ends, they run only jobs of its user.
// A job with --exclusive=topo is the owner of all nodes in its blocks, which run no other job.

func ownerKeys(j *core.Job) []Named {
	if blocked := j.PlacedBy().Blocked; blocked != "" && j.State.Allocated() {
		names, _ := core.ExpandHosts(blocked) // its start has checked the list
		keys := make([]Named, len(names))
		for i, name := range names {
			keys[i] = Named{Name: name, number: uint64(j.ID)}
		}
		return keys
	}
	if !j.Spec.On().ExclusiveUser {
		return nil
	}
	return nodeKeys(j)
}
