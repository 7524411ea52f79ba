package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// resolve finds the records that a reference names.
// An array's own ID names the whole array, also when its record has become that of the
// last element, and when that one is forgotten already while others are not.
func (t jobTable) resolve(ref core.JobRef) ([]*core.Job, error) {
	if ref.Index != nil {
		job, err := t.resolveElement(ref.ID, *ref.Index)
		if err != nil {
			return nil, err
		}
		return []*core.Job{job}, nil
	}
	job := t.ids.get(ref.ID)
	if job != nil && job.ArrayID != ref.ID {
		return []*core.Job{job}, nil
	}
	jobs := slices.Collect(t.ofArray(ref.ID))
	if len(jobs) == 0 {
		return nil, core.Refuse(core.NotFound, "job_not_found", ref.ID)
	}
	return jobs, nil
}

// resolveFirst returns the first record of resolve, without listing the others.
func (t jobTable) resolveFirst(ref core.JobRef) (*core.Job, error) {
	if ref.Index == nil {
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
