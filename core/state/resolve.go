package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// resolve finds the records that a reference names.
// An array's own ID names the whole array, also when its record has become that of the
// last element, and when that one is forgotten already while others are not. A leader's ID names all components.
func (t jobTable) resolve(ref core.JobRef) ([]*core.Job, error) {
	if ref.Offset != nil {
		return t.resolveComponent(ref)
	}
	if ref.Index != nil {
		job, err := t.resolveElement(ref.ID, *ref.Index)
		if err != nil {
			return nil, err
		}
		return []*core.Job{job}, nil
	}
	job := t.ids.get(ref.ID)
	if namesOnly(ref, job) {
		return []*core.Job{job}, nil
	}
	jobs := slices.Collect(t.ofArray(ref.ID))
	if job != nil {
		for id := range job.Components() {
			jobs = append(jobs, t.ids.get(id))
		}
	}
	if len(jobs) == 0 {
		return nil, core.Refuse(core.NotFound, "job_not_found", ref.ID)
	}
	return jobs, nil
}

// namesOnly reports whether a reference names nothing but the record with its ID, which may be nil.
func namesOnly(ref core.JobRef, job *core.Job) bool {
	return ref.Index == nil && ref.Offset == nil && job != nil && job.ArrayID != ref.ID && job.HetLeader() != ref.ID
}

func (t jobTable) resolveComponent(ref core.JobRef) ([]*core.Job, error) {
	switch leader := t.ids.get(ref.ID); {
	case leader == nil:
		return nil, core.Refuse(core.NotFound, "job_not_found", ref.ID)
	case leader.HetLeader() != ref.ID || ref.Index != nil || *ref.Offset >= leader.Spec.On().HetSize:
		return nil, core.Refuse(core.NotFound, "component_not_found", ref.ID, *ref.Offset)
	}
	return []*core.Job{t.ids.get(ref.ID + core.JobID(*ref.Offset))}, nil
}

// resolveFirst returns the first record of resolve, without listing the others.
func (t jobTable) resolveFirst(ref core.JobRef) (*core.Job, error) {
	if ref.Index == nil && ref.Offset == nil {
		for job := range t.ofArray(ref.ID) {
			return job, nil
		}
	}
	jobs, err := t.resolve(ref)
	if err != nil {
		return nil, err
	}
	return jobs[0], nil
}

// isArray reports whether id names an array of which the state has a record.
func (t jobTable) isArray(id core.JobID) bool {
	for range t.ofArray(id) {
		return true
	}
	return false
}

func (t jobTable) resolveElement(array core.JobID, index uint32) (*core.Job, error) {
	if element := t.arrays.get(elementKey(array, index)); element != nil {
		return element, nil
	}
	master := t.arrays.get(pair{uint64(array), arrayMaster})
	if master != nil && master.ArrayPending.Contains(index) {
		return master, nil
	}
	job := t.ids.get(array)
	if job != nil && job.ArrayID != array {
		return nil, core.Refuse(core.NotFound, "job_not_array", array, index)
	}
	return nil, core.Refuse(core.NotFound, "array_element_not_found", array, index)
}
