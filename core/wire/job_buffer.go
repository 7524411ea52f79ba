package wire

import "github.com/rowelhq/rowel/core"

// JobBuffer converts many records, one at a time, in memory that it reuses. The zero value is ready.
type JobBuffer struct {
	job    Job
	spec   JobSpec
	source *core.JobSpec // of spec; consecutive records often share it
}

// From is FromJob. The message must not be changed, and is valid until the next call.
func (b *JobBuffer) From(j *core.Job) *Job {
	if j.Spec != b.source {
		b.source, b.spec = j.Spec, JobSpec{}
		encodeJobSpec(&b.spec, j.Spec)
	}
	return setJob(&b.job, j, &b.spec)
}
