package history

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// Filter says which records a query wants. The zero value wants all.
type Filter struct {
	IDs    []core.JobID // an array's ID names all its records
	Users  []string
	States []core.JobState

	Accounts   []string
	Partitions []string
	Names      []string
	QOS        []string
	Nodes      []string // that had a part of them

	Attempts bool // also those whose jobs were queued again

	Since time.Time // ended at or after
	Until time.Time // started before; what never started: ended, else submitted before
	Limit int       // at most so many, the newest; 0: no limit

	SubmittedBefore time.Time
	From            Position // where a page begins: only this record, and those that Query returns after it
}

// Position is a place in the order of Query. The zero value is its beginning.
type Position struct {
	EndedAt time.Time
	ID      core.JobID
}

func (p Position) precedes(job *core.Job) bool {
	return p.EndedAt.IsZero() || !job.EndedAt.IsZero() && cmp.Or(job.EndedAt.Compare(p.EndedAt), cmp.Compare(job.ID, p.ID)) <= 0
}

// Takes reports whether the filter, its Limit aside, wants job. A job that has not
// ended counts as ending later than any Since, so that live records can be matched too.
func (f *Filter) Takes(job *core.Job) bool {
	if len(f.IDs) > 0 && !slices.Contains(f.IDs, job.ID) && !slices.Contains(f.IDs, job.WholeID()) {
		return false
	}
	if !f.Attempts && job.QueuedAgain() || !f.From.precedes(job) {
		return false
	}
	if !f.SubmittedBefore.IsZero() && !job.SubmittedAt.Before(f.SubmittedBefore) {
		return false
	}
	for _, list := range []struct {
		wanted []string
		has    string
	}{
		{f.Users, job.Spec.User},
		{f.Accounts, job.Spec.Account},
		{f.Partitions, job.Spec.Partition},
		{f.Names, job.Spec.Name},
		{f.QOS, job.Spec.QOS},
	} {
		if len(list.wanted) > 0 && !slices.Contains(list.wanted, list.has) {
			return false
		}
	}
	if len(f.States) > 0 && !slices.Contains(f.States, job.State) {
		return false
	}
	if len(f.Nodes) > 0 && !slices.ContainsFunc(job.Placements, func(p core.Placement) bool { return slices.Contains(f.Nodes, p.Node) }) {
		return false
	}
	if !f.Since.IsZero() && !job.EndedAt.IsZero() && job.EndedAt.Before(f.Since) {
		return false
	}
	began := job.StartedAt
	if began.IsZero() {
		began = job.EndedAt
	}
	if began.IsZero() {
		began = job.SubmittedAt
	}
	return f.Until.IsZero() || began.Before(f.Until)
}

// CorruptError says which records of the history's file cannot be read.
type CorruptError struct {
	Job     core.JobID // of the first of them
	Attempt uint32
	Count   int
	Cause   error // of the first

	path string
}

// Error returns the sentence for the operator.
func (e *CorruptError) Error() string {
	text := fmt.Sprintf("job history: %d records cannot be read, the first is that of job %d, attempt %d: %v", e.Count, e.Job, e.Attempt, e.Cause)
	if e.path != "" {
		text += fmt.Sprintf("; the file %q is corrupt: %s", e.path, remedy)
	}
	return text
}

func (h *History) withRemedy(e *CorruptError) error {
	e.path = h.db.handle.Name()
	return e
}

// corruptAt returns the error for the record or the step with a key.
func (h *History) corruptAt(key []byte, cause error) error {
	job, attempt := splitRecordKey(key[:min(len(key), recordKeyBytes)])
	return h.withRemedy(&CorruptError{Job: job, Attempt: attempt, Count: 1, Cause: cause})
}

// Unwrap returns what is wrong with the first record.
func (e *CorruptError) Unwrap() error { return e.Cause }

// Query returns the records that the filter wants, the newest end first, and whether
// its limit cut some off. It reads the disk as of one moment and holds up no writer.
// Records asked for by ID or bounded by Since cost what they are; anything else costs a
// look at each record, newest first, until the limit is reached.
//
// A record that cannot be read is never passed over in silence: Query then returns what
// it could read together with a *CorruptError.
func (h *History) Query(filter Filter) (jobs []*core.Job, truncated bool, err error) {
	q := query{filter: filter}
	err = h.db.View(func(tx *bolt.Tx) error {
		q.jobs = tx.Bucket(bucketJobs)
		if len(filter.IDs) > 0 {
			q.byID(tx.Bucket(bucketArrays))
		} else {
			q.byEnd(tx.Bucket(bucketEnded).Cursor())
		}
		return q.addSummaries(tx)
	})
	if err == nil {
		err = h.queryImported(&q)
	}
	if err != nil {
		return nil, false, fmt.Errorf("query job history: %w", err)
	}
	if q.corrupt != nil {
		return q.found, q.truncated, h.withRemedy(q.corrupt)
	}
	return q.found, q.truncated, nil
}

// Each gives every record that the filter wants to each, the newest end first, and then the summaries and the imported ones. It reads
// all but those as of one moment, which is kept until they are done. Its Limit and IDs do not count.
func (h *History) Each(filter Filter, each func(*core.Job)) error {
	q := query{filter: filter, each: func(job *core.Job) {
		defer markCallerPanic()
		each(job)
	}}
	q.filter.Limit = 0
	err := h.db.View(func(tx *bolt.Tx) error {
		q.jobs = tx.Bucket(bucketJobs)
		q.byEnd(tx.Bucket(bucketEnded).Cursor())
		return q.addSummaries(tx)
	})
	if err == nil {
		q.filter.IDs = nil
		err = h.scanImported(&q, func(time.Time) bool { return true }, each)
	}
	if err != nil {
		return fmt.Errorf("read job history: %w", err)
	}
	if q.corrupt != nil {
		return h.withRemedy(q.corrupt)
	}
	return nil
}

// query is the state of one Query or Each.
type query struct {
	filter    Filter
	each      func(*core.Job) // nil: they are collected in found
	jobs      *bolt.Bucket
	found     []*core.Job
	truncated bool
	corrupt   *CorruptError // nil: none was met
}

// byEnd looks from the newest end down to Since.
func (q *query) byEnd(ended *bolt.Cursor) {
	oldest := endedPrefix(q.filter.Since)
	key, _ := ended.Last()
	if from := q.filter.From; !from.EndedAt.IsZero() {
		if after, _ := ended.Seek(endedKey(from.EndedAt, idPrefix(from.ID+1))); after != nil {
			key, _ = ended.Prev()
		} else {
			key, _ = ended.Last()
		}
	}
	for ; key != nil && bytes.Compare(key, oldest) >= 0; key, _ = ended.Prev() {
		record := key[len(oldest):]
		job := q.read(record, q.jobs.Get(record))
		if job == nil || !bytes.Equal(endedKey(job.EndedAt, record), key) || !q.filter.Takes(job) {
			continue
		}
		if q.filter.Limit > 0 && len(q.found) == q.filter.Limit {
			q.truncated = true
			return
		}
		if q.each != nil {
			q.each(job)
			continue
		}
		q.found = append(q.found, job)
	}
}

// byID looks at what the filter names: jobs, and the elements of arrays.
func (q *query) byID(arrays *bolt.Bucket) {
	records := make(map[string]*core.Job)
	for _, id := range q.filter.IDs {
		prefix := idPrefix(id)
		jobs := q.jobs.Cursor()
		for key, value := jobs.Seek(prefix); bytes.HasPrefix(key, prefix); key, value = jobs.Next() {
			records[string(key)] = q.read(key, value)
		}
		elements := arrays.Cursor()
		for key, _ := elements.Seek(prefix); bytes.HasPrefix(key, prefix); key, _ = elements.Next() {
			record := key[len(prefix):]
			if _, known := records[string(record)]; !known {
				records[string(record)] = q.read(record, q.jobs.Get(record))
			}
		}
	}
	for _, job := range records {
		if job != nil && q.filter.Takes(job) {
			q.found = append(q.found, job)
		}
	}
	q.trim()
}

// trim sorts what was found, and applies the limit.
func (q *query) trim() {
	slices.SortFunc(q.found, newestFirst)
	if q.filter.Limit > 0 && len(q.found) > q.filter.Limit {
		q.found, q.truncated = q.found[:q.filter.Limit], true
	}
}

// read returns the job of a record, or nil and notes that it cannot be read.
func (q *query) read(key, value []byte) *core.Job {
	job, err := decodeRecord(key, value)
	if err == nil {
		return job
	}
	if q.corrupt == nil {
		q.corrupt = &CorruptError{Cause: err}
		q.corrupt.Job, q.corrupt.Attempt = splitRecordKey(key)
	}
	q.corrupt.Count++
	return nil
}

// newestFirst orders by end, what has not ended before all, then by ID and attempt.
func newestFirst(a, b *core.Job) int {
	if a.EndedAt.IsZero() != b.EndedAt.IsZero() {
		if a.EndedAt.IsZero() {
			return -1
		}
		return 1
	}
	return cmp.Or(b.EndedAt.Compare(a.EndedAt), cmp.Compare(b.ID, a.ID), cmp.Compare(AttemptOf(b), AttemptOf(a)))
}
