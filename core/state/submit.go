package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// submitJobs queues all jobs or none. It checks what the API and admission have checked
// before: an entry may come from an older leader with laxer rules.
func (e *entry) submitJobs(c core.SubmitJobs) (core.Submitted, error) {
	if n := len(c.RequestKey); n == 0 || n > core.MaxRequestKeyBytes {
		return core.Submitted{}, core.Refuse(core.Invalid, "idempotency_key_invalid", n, core.MaxRequestKeyBytes)
	}
	known := e.tables.requests.keys.get(c.RequestKey)
	if known != nil {
		return core.Submitted{Jobs: known.jobs(), Duplicate: true}, nil
	}
	if err := e.checkSubmissions(c.Jobs); err != nil {
		return core.Submitted{}, err
	}
	if err := e.checkStates(c.State); err != nil {
		return core.Submitted{}, err
	}
	if err := e.enroll(c.Jobs); err != nil {
		return core.Submitted{}, err
	}
	e.writeStates(c.State)
	ids := make([]core.JobID, 0, len(c.Jobs))
	for i := range c.Jobs {
		ids = append(ids, e.queue(&c.Jobs[i]))
	}
	request := &storedRequest{key: c.RequestKey, first: ids[0], count: uint32(len(ids)), at: unixNano(e.at)}
	e.tables.requests.put(request)
	e.wrote(nil, request)
	return core.Submitted{Jobs: ids}, nil
}

// checkSubmissions returns why jobs are invalid, and completes components.
func (e *entry) checkSubmissions(jobs []core.Submission) error {
	if err := core.ValidateComponents(jobs); err != nil {
		return err
	}
	completeComponents(jobs)
	if err := validateSubmissions(jobs, e.level); err != nil {
		return err
	}
	for i := range jobs {
		if err := e.awaitable(&jobs[i].Spec); err != nil {
			return inSubmission(err, i, len(jobs))
		}
	}
	return nil
}

func validateSubmissions(submissions []core.Submission, level uint32) error {
	if n := len(submissions); n == 0 || n > core.MaxSubmissions {
		return core.Refuse(core.Invalid, "submission_count_invalid", core.MaxSubmissions, n)
	}
	for i := range submissions {
		err := submissions[i].Spec.ValidateAt(level)
		if err == nil {
			err = submissions[i].Payload.Validate()
		}
		if err != nil {
			return inSubmission(err, i, len(submissions))
		}
	}
	return nil
}

// inSubmission says which of several submissions an error is about.
func inSubmission(err error, i, of int) error {
	if of == 1 {
		return err
	}
	return core.Refuse(core.KindOf(err), "in_submission", i+1, of, err)
}

// queue adds one record, also for an array: its elements get theirs when they start.
func (e *entry) queue(s *core.Submission) core.JobID {
	spec := s.Spec
	awaits := e.awaits(&spec)
	job := e.addJob(core.Job{
		Spec:        &spec,
		State:       core.JobPending,
		Priority:    cmp.Or(spec.On().Priority, spec.Priority()),
		SubmittedAt: e.at,
		Awaits:      awaits,
		Interactive: e.has(feature.Steps) && len(s.Payload.Script) == 0 &&
			slices.Equal(s.Payload.Argv, []string{core.HoldCommand}),
	})
	if awaits != nil {
		e.dependent = append(e.dependent, job.ID)
	}
	e.tell(job)
	if spec.Hold {
		e.hold(job, core.HeldByUser, spec.User)
	}
	if spec.Array != nil {
		job.ArrayID = job.ID
		job.ArrayPending = spec.Array.Indices
	}
	e.addPayload(job, &s.Payload).unfinished = elements(job)
	shareSpec(job, e.job)
	shareReason(job, e.job(job.ID-1))
	return job.ID
}

// addPayload stages the payload of a record.
func (e *entry) addPayload(job *core.Job, content *core.Payload) *storedPayload {
	payload := &storedPayload{job: job.ID}
	e.codec.hasher.fast = e.fastHash
	e.codec.pack(payload, ownerOf(job.Spec), content)
	return e.payloads.put(job.ID, payload)
}
