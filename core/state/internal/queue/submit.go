// Package queue applies users' commands about jobs, such as submissions and updates, and forgets finished jobs.
package queue

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dependencies"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/state/internal/receipts"
	"github.com/rowelhq/rowel/core/state/internal/reservations"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Queue is this part of the state machine for one log entry.
type Queue struct {
	*db.Tx
	Dependencies *dependencies.Resolver
	Jobs         *lifecycle.Jobs
	Plugins      *plugins.Registry
	Receipts     *receipts.Log
	Reservations *reservations.Checker
	Usage        *usage.Ledger

	ancestors *dependencies.Ancestors // of the update that is being applied; nil until needed
}

// Submit queues all jobs or none. It checks what the API and admission have checked
// before: an entry may come from an older leader with laxer rules.
func (q *Queue) Submit(c core.SubmitJobs) (core.Submitted, error) {
	if n := len(c.RequestKey); n == 0 || n > core.MaxRequestKeyBytes {
		return core.Submitted{}, core.Refuse(core.Invalid, "idempotency_key_invalid", n, core.MaxRequestKeyBytes)
	}
	request := &db.StoredRequest{Key: c.RequestKey, At: db.UnixNano(q.At)}
	known := q.Tables.Requests.Keys.Get(c.RequestKey)
	if known != nil && !known.Incomplete {
		return core.Submitted{Jobs: known.Jobs(), Duplicate: true}, nil
	}
	if known != nil {
		*request = *known
	}
	if request.Count() != c.Before {
		return core.Submitted{}, core.Refuse(core.Unavailable, "submission_interrupted")
	}
	ids, err := q.Enqueue(c.Jobs, c.State)
	if err != nil {
		return core.Submitted{}, err
	}
	if known != nil {
		q.Tables.Requests.Remove(known)
	}
	request.AddJobs(ids)
	request.Incomplete = c.More
	q.Tables.Requests.Put(request)
	q.Rehash(db.OrNil(known), request)
	return core.Submitted{Jobs: ids}, nil
}

// Enqueue is Submit without an idempotency key. It completes the submissions.
func (q *Queue) Enqueue(jobs []core.Submission, state []core.StateChange) ([]core.JobID, error) {
	if err := q.Accept(jobs, state); err != nil {
		return nil, err
	}
	q.Plugins.WriteStates(state)
	ids := make([]core.JobID, 0, len(jobs))
	for i := range jobs {
		ids = append(ids, q.enqueue(&jobs[i]))
	}
	return ids, nil
}

// Accept is the part of Enqueue that can refuse the jobs. It counts them against their limits.
func (q *Queue) Accept(jobs []core.Submission, state []core.StateChange) error {
	if err := q.checkSubmissions(jobs); err != nil {
		return err
	}
	if err := q.Plugins.CheckStates(state); err != nil {
		return err
	}
	return q.admitAll(jobs)
}

// checkSubmissions returns why jobs are invalid, and completes components.
func (q *Queue) checkSubmissions(jobs []core.Submission) error {
	if err := core.ValidateComponents(jobs); err != nil {
		return err
	}
	completeComponents(jobs)
	if err := validateSubmissions(jobs, q.Level); err != nil {
		return err
	}
	for i := range jobs {
		if err := q.Dependencies.Validate(&jobs[i].Spec); err != nil {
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

// enqueue adds one record, also for an array: its elements get theirs when they start.
func (q *Queue) enqueue(s *core.Submission) core.JobID {
	spec := s.Spec
	awaits := q.Dependencies.Initial(&spec)
	job := q.AddJob(core.Job{
		Spec:        &spec,
		State:       core.JobPending,
		Priority:    cmp.Or(spec.On().Priority, spec.Priority()),
		SubmittedAt: q.At,
		Awaits:      awaits,
		Interactive: q.Has(feature.Steps) && len(s.Payload.Script) == 0 &&
			slices.Equal(s.Payload.Argv, []string{core.HoldCommand}),
	})
	if awaits != nil {
		q.ToReview = append(q.ToReview, job.ID)
	}
	q.Dependencies.SetPendingReason(job)
	if spec.Hold {
		q.Jobs.Hold(job, core.HeldByUser, spec.User)
	}
	if spec.Array != nil {
		job.ArrayID = job.ID
		job.ArrayPending = spec.Array.Indices
	}
	q.AddPayload(job, &s.Payload).Unfinished = db.Elements(job)
	db.ShareSpec(job, q.Job)
	db.ShareReason(job, q.Job(job.ID-1))
	return job.ID
}

// completeComponents gives submitted components the values that the whole job determines.
func completeComponents(submissions []core.Submission) {
	for i := range submissions {
		s := &submissions[i]
		if s.Spec.On().HetSize == 0 {
			continue
		}
		terms := *s.Spec.On()
		terms.EvenShares, s.Spec.Terms = true, &terms
		if terms.HetOffset == 0 {
			continue
		}
		leader, origin := &submissions[i-int(terms.HetOffset)].Spec, s.Spec.From()
		origin.Attached = false // the client attends the leader
		origin.Omitted = origin.Omitted&^core.OmittedRequeue | leader.From().Omitted&core.OmittedRequeue
		s.Spec.Origin, s.Payload = &origin, lifecycle.HoldPayload(submissions[i-int(terms.HetOffset)].Payload.Groups)
		s.Spec.Requeue, s.Spec.NoRequeue, terms.MailOn = leader.Requeue, leader.NoRequeue, ""
	}
}

// MaxWeight is the Weight of the submissions that one entry should queue.
const MaxWeight = 1000

// Weight returns how many small jobs cost as much to queue as a submission.
func Weight(s *core.Submission) int {
	const bytesPerJob, namesPerJob = 2048, 128
	return db.Weight(&core.Job{Spec: &s.Spec}) + s.Payload.Size()/bytesPerJob + int(ListExpansion(s.Spec.On())/namesPerJob)
}

// FirstPart returns how many of some submissions one entry should queue. That is at least one, and divides no
// heterogeneous job.
func FirstPart(jobs []core.Submission) int {
	weight := 0
	for i := range jobs {
		weight += Weight(&jobs[i])
		if i > 0 && weight > MaxWeight && jobs[i].Spec.On().HetOffset == 0 {
			return i
		}
	}
	return len(jobs)
}
