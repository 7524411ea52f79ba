package db

import (
	"cmp"
	"iter"

	"github.com/rowelhq/rowel/core"
)

// Summaries answer questions about a whole array or the whole queue without a pass over it. They follow from the
// records, so they are in no snapshot and in no digest. Like an index, they are right after Flush.

// ArraySummary counts the records of an array.
type ArraySummary struct {
	Records   int32
	Ended     int32
	Failed    int32 // see ShowsFailure
	Allocated int32
	Waiting   int32 // pending, and never started
	Unstarted int32 // of single elements that have never started, in any state
	Parts     int32 // see IsPart
}

func (s *ArraySummary) add(job *core.Job, n int32) {
	if job == nil || job.ArrayID == 0 {
		return
	}
	count := func(counter *int32, counts bool) {
		if counts {
			*counter += n
		}
	}
	s.Records += n
	count(&s.Ended, job.State.Terminal())
	count(&s.Failed, ShowsFailure(job))
	count(&s.Allocated, job.State.Allocated())
	count(&s.Waiting, job.Attempt == 0 && !job.State.Terminal())
	count(&s.Unstarted, isUnstartedElement(job))
	count(&s.Parts, IsPart(job))
}

func isUnstartedElement(job *core.Job) bool {
	return job != nil && job.ArrayID != 0 && !job.ArrayMaster() && job.Attempt == 0
}

// pendingClass is all that a specification's rules need to know of a pending job to find its limits.
type pendingClass struct{ user, account, qos, partition, partitions string }

func (a pendingClass) less(b pendingClass) bool {
	return cmp.Or(
		cmp.Compare(a.user, b.user), cmp.Compare(a.account, b.account), cmp.Compare(a.qos, b.qos),
		cmp.Compare(a.partition, b.partition), cmp.Compare(a.partitions, b.partitions),
	) < 0
}

func pendingClassOf(job *core.Job) (class pendingClass, elements int64) {
	if job == nil || job.State != core.JobPending {
		return class, 0
	}
	spec := job.Spec
	class = pendingClass{
		user: spec.User, account: spec.Account, qos: spec.QOS, partition: spec.Partition, partitions: spec.On().Partitions,
	}
	return class, int64(Elements(job))
}

type summaries struct {
	ofArrays  Tree[core.JobID, ArraySummary]
	unstarted Tree[uint64, int64]       // by UID: the sum of ArraySummary.Unstarted
	pending   Tree[pendingClass, int64] // jobs, counting each array element
}

func newSummaries() summaries {
	return summaries{
		ofArrays:  newTree[core.JobID, ArraySummary](cmp.Less[core.JobID]),
		unstarted: newTree[uint64, int64](cmp.Less[uint64]),
		pending:   newTree[pendingClass, int64](pendingClass.less),
	}
}

func (s summaries) copied() summaries {
	return summaries{s.ofArrays.copied(), s.unstarted.copied(), s.pending.copied()}
}

// summarize replaces a record; nil is none.
func (s summaries) summarize(before, job *core.Job) {
	if array := cmp.Or(job, before).ArrayID; array != 0 {
		old := s.Array(array)
		next := old
		next.add(before, -1)
		next.add(job, 1)
		if next.Records == 0 {
			s.ofArrays.Remove(array)
		} else if next != old {
			s.ofArrays.Set(array, new(next))
		}
		addTo(s.unstarted, uint64(cmp.Or(job, before).Spec.UID), int64(next.Unstarted-old.Unstarted))
	}
	was, removed := pendingClassOf(before)
	is, added := pendingClassOf(job)
	if was == is {
		removed, added = 0, added-removed
	}
	addTo(s.pending, was, -removed)
	addTo(s.pending, is, added)
}

func addTo[K any](counts Tree[K, int64], key K, n int64) {
	if n == 0 {
		return
	}
	if stored := counts.Get(key); stored != nil { // views share it
		n += *stored
	}
	if n == 0 {
		counts.Remove(key)
	} else {
		counts.Set(key, new(n))
	}
}

// Array returns the summary of an array, which is zero if it has no record.
func (s summaries) Array(id core.JobID) ArraySummary {
	if summary := s.ofArrays.Get(id); summary != nil {
		return *summary
	}
	return ArraySummary{}
}

// UnstartedElements returns how many elements of a user's arrays have records, although they have never started.
func (s summaries) UnstartedElements(uid uint32) int {
	if n := s.unstarted.Get(uint64(uid)); n != nil {
		return int(*n)
	}
	return 0
}

// PendingClasses yields each user, account, QOS and partitions that pending jobs have, as a request without anything
// else, and the number of those jobs.
func (s summaries) PendingClasses() iter.Seq2[*core.JobSpec, uint32] {
	return func(yield func(*core.JobSpec, uint32) bool) {
		for class, jobs := range s.pending.From(pendingClass{}) {
			spec := &core.JobSpec{User: class.user, Account: class.account, QOS: class.qos, Partition: class.partition}
			if class.partitions != "" {
				spec.Terms = &core.Terms{Partitions: class.partitions}
			}
			if !yield(spec, uint32(*jobs)) {
				return
			}
		}
	}
}
