package wire

import (
	"math"

	"github.com/rowelhq/rowel/core"
)

// FromJob returns the record's message.
func FromJob(j *core.Job) *Job { return FromJobSharing(j, FromSpec(j.Spec)) }

// FromJobSharing returns the record's message with that of its spec, which the caller has already.
func FromJobSharing(j *core.Job, spec *JobSpec) *Job { return setJob(new(Job), j, spec) }

func setJob(m *Job, j *core.Job, spec *JobSpec) *Job {
	*m = Job{Spec: spec, Usage: fromUsage(j.Usage, 0, core.GPUUsage{})}
	encodeJob(m, j)
	return m
}

// ToJob returns the record in m.
func ToJob(m *Job) (*core.Job, error) {
	spec, err := ToSpec(m.GetSpec())
	if err != nil {
		return nil, err
	}
	return ToJobSharing(m, spec)
}

// ToJobSharing returns the record in m with a spec that the caller holds already, so
// that the elements of an array keep sharing one.
func ToJobSharing(m *Job, spec *core.JobSpec) (*core.Job, error) {
	job := &core.Job{Spec: spec}
	if err := decodeJob(job, m); err != nil {
		return nil, err
	}
	job.Message = sentence(job.Message, job.Coded)
	job.Usage, _, _ = toUsage(m.GetUsage())
	return job, nil
}

// FromSpec returns the message of a spec whose time limit is valid.
func FromSpec(s *core.JobSpec) *JobSpec {
	m := new(JobSpec)
	encodeJobSpec(m, s)
	return m
}

// ToSpec returns the spec in m, not yet validated beyond what core.JobSpec can hold.
func ToSpec(m *JobSpec) (*core.JobSpec, error) {
	s, err := toRequiredSpec(m)
	if err != nil {
		return nil, err
	}
	return &s, nil
}

func toRequiredSpec(m *JobSpec) (s core.JobSpec, err error) {
	if m == nil {
		return s, core.Errorf(core.Invalid, "the job has no specification")
	}
	err = decodeJobSpec(&s, m)
	return s, err
}

// noIndex is an index that no array has.
const noIndex = math.MaxUint32

// FromJobRef returns the reference's message. A component also gets noIndex, because a controller
// that does not know offsets would take it for the whole job.
func FromJobRef(r core.JobRef) *JobRef {
	if r.Offset != nil && r.Index == nil {
		r.Index = new(uint32(noIndex))
	}
	return &JobRef{Id: uint64(r.ID), Index: r.Index, Offset: r.Offset}
}

// ToJobRef returns the reference in m; a nil message names job 0, which never exists.
func ToJobRef(m *JobRef) core.JobRef {
	ref := core.JobRef{ID: core.JobID(m.GetId())}
	if m != nil {
		ref.Index, ref.Offset = m.Index, m.Offset
	}
	if ref.Offset != nil && m.GetIndex() == noIndex {
		ref.Index = nil
	}
	return ref
}

// FromJobFilter returns the filter's message, nil if every job passes, or an Invalid
// error if it names a state that does not exist.
func FromJobFilter(f *core.JobFilter) (*JobFilter, error) {
	if f.Empty() {
		return nil, nil
	}
	for _, s := range f.States {
		if !s.Known() {
			return nil, core.Errorf(core.Invalid, "unknown job state %d", s)
		}
	}
	m := new(JobFilter)
	encodeJobFilter(m, f)
	return m, nil
}

// ToJobFilter returns the filter in m, or an Invalid error if it names a state that this
// version does not know.
func ToJobFilter(m *JobFilter) (f core.JobFilter, err error) {
	err = decodeJobFilter(&f, m)
	return f, err
}

func afterEncodeJobChanges(_ *JobChanges, v *core.JobChanges) error {
	if v.TimeLimit == nil {
		return nil
	}
	return checkTimeLimit(*v.TimeLimit)
}

func afterEncodeExplainResponse(m *ExplainResponse, v *core.Explanation) {
	if v.Expected.Job == 0 {
		m.Expected = nil
	}
}
