package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Running returns the jobs of a selection that have processes and that a user may touch, or
// why there are none. What the filter does not let pass is no error.
func (v *View) Running(s core.JobSelection, by string) ([]*core.Job, error) {
	if len(s.Refs) == 0 && s.Filter.Empty() {
		return nil, core.Refuse(core.Invalid, "selection_empty")
	}
	var running []*core.Job
	for _, ref := range s.Refs {
		jobs, err := v.tables.jobs.resolve(ref)
		if err != nil {
			return nil, err
		}
		if err := owned(v.rules, &s, by, jobs[0]); err != nil {
			return nil, err
		}
		some := slices.DeleteFunc(jobs, func(job *core.Job) bool { return !hasProcesses(job) })
		if len(some) == 0 {
			return nil, core.Refuse(core.Conflict, "job_not_running", ref)
		}
		running = append(running, some...)
	}
	if len(s.Refs) == 0 {
		for job := range v.Allocated() {
			if hasProcesses(job) && owned(v.rules, &s, by, job) == nil {
				running = append(running, job)
			}
		}
	}
	passes := matcher(&s.Filter)
	return slices.DeleteFunc(running, func(job *core.Job) bool { return !passes(job) }), nil
}

func hasProcesses(job *core.Job) bool {
	return job.State == core.JobRunning || job.State == core.JobSuspended
}
