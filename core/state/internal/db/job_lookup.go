package db

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Resolve finds the records that a reference names.
// An array's own ID names the whole array, also when its record has become that of the
// last element, and when that one is forgotten already while others are not. A leader's ID names all components.
func (t jobTable) Resolve(ref core.JobRef) ([]*core.Job, error) {
	if ref.Offset != nil {
		return t.resolveComponent(ref)
	}
	if ref.Index != nil {
		job, err := t.ResolveElement(ref.ID, *ref.Index)
		if err != nil {
			return nil, err
		}
		return []*core.Job{job}, nil
	}
	job := t.ByID.Get(ref.ID)
	if NamesOnly(ref, job) {
		return []*core.Job{job}, nil
	}
	jobs := slices.Collect(t.OfArray(ref.ID))
	if job != nil {
		for id := range job.Components() {
			jobs = append(jobs, t.ByID.Get(id))
		}
	}
	if len(jobs) == 0 {
		return nil, core.Refuse(core.NotFound, "job_not_found", ref.ID)
	}
	return jobs, nil
}

// NamesOnly reports whether a reference names nothing but the record with its ID, which may be nil.
func NamesOnly(ref core.JobRef, job *core.Job) bool {
	return ref.Index == nil && ref.Offset == nil && job != nil && job.ArrayID != ref.ID && job.HetLeader() != ref.ID
}

func (t jobTable) resolveComponent(ref core.JobRef) ([]*core.Job, error) {
	switch leader := t.ByID.Get(ref.ID); {
	case leader == nil:
		return nil, core.Refuse(core.NotFound, "job_not_found", ref.ID)
	case leader.HetLeader() != ref.ID || ref.Index != nil || *ref.Offset >= leader.Spec.On().HetSize:
		return nil, core.Refuse(core.NotFound, "component_not_found", ref.ID, *ref.Offset)
	}
	return []*core.Job{t.ByID.Get(ref.ID + core.JobID(*ref.Offset))}, nil
}

// ResolveFirst returns the first record of resolve, without listing the others.
func (t jobTable) ResolveFirst(ref core.JobRef) (*core.Job, error) {
	if ref.Index == nil && ref.Offset == nil {
		for job := range t.OfArray(ref.ID) {
			return job, nil
		}
	}
	jobs, err := t.Resolve(ref)
	if err != nil {
		return nil, err
	}
	return jobs[0], nil
}

// IsArray reports whether id names an array of which the state has a record.
func (t jobTable) IsArray(id core.JobID) bool {
	for range t.OfArray(id) {
		return true
	}
	return false
}

// ResolveElement returns an element's own record, or the one that stands for it, or a NotFound error.
func (t jobTable) ResolveElement(array core.JobID, index uint32) (*core.Job, error) {
	if element := t.ElementOutsideParts(array, index); element != nil {
		return element, nil
	}
	for part := range t.PartsOf(array) {
		if part.ArrayPending.Contains(index) {
			return part, nil
		}
	}
	job := t.ByID.Get(array)
	if job != nil && job.ArrayID != array {
		return nil, core.Refuse(core.NotFound, "job_not_array", array, index)
	}
	return nil, core.Refuse(core.NotFound, "array_element_not_found", array, index)
}

// ElementOutsideParts returns an element's own record, or the array's if it has none yet, or nil.
func (t jobTable) ElementOutsideParts(array core.JobID, index uint32) *core.Job {
	if element := t.arrays.Get(elementKey(array, index)); element != nil {
		return element
	}
	master := t.arrays.Get(Pair{uint64(array), arrayMaster})
	if master != nil && master.ArrayPending.Contains(index) {
		return master
	}
	return nil
}

// PartsOf yields the parts of an array; see IsPart.
func (t jobTable) PartsOf(array core.JobID) iter.Seq[*core.Job] {
	return t.OfArrayFrom(array, firstPart)
}

// Referred returns the records that a reference names.
func (tx *Tx) Referred(ref core.JobRef) ([]*core.Job, error) {
	if job := tx.Job(ref.ID); NamesOnly(ref, job) {
		return []*core.Job{job}, nil // by far the most; needs no index, so no flush
	}
	tx.Flush()
	return tx.Tables.Jobs.Resolve(ref)
}

// Components returns the records of a component's job, to read.
func (tx *Tx) Components(job *core.Job) (all []*core.Job) {
	for id := range job.Components() {
		all = append(all, tx.Job(id))
	}
	return all
}

// OfName yields the records that are not over and have a job's name and user, in the order
// of submission.
func (t jobTable) OfName(job *core.Job) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		hash := nameHash(job.Spec)
		for key, other := range t.Names.From(Triple{Major: hash}) {
			if key.Major != hash {
				return
			}
			if other.Spec.UID == job.Spec.UID && other.Spec.Name == job.Spec.Name && !yield(other) {
				return
			}
		}
	}
}

// NextOfName returns the records of the first job of a name and user that is left.
func (t jobTable) NextOfName(job *core.Job) []*core.Job {
	var first []*core.Job
	for other := range t.OfName(job) {
		if len(first) > 0 && other.WholeID() != first[0].WholeID() {
			break
		}
		first = append(first, other)
	}
	return first
}
