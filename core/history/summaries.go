package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// When room is short, the oldest records become summaries: they lose their texts and their index entries, and are
// compressed together in chunks. A summary keeps all that a report reads, so no bill changes. Queries, backups and other
// controllers get summaries like records. A chunk's key is the order key of its last record.
var (
	bucketSummaries    = []byte("summaries")     // chunk key -> compressed wire.StoredJobs
	bucketSummarySpans = []byte("summary-spans") // chunk key -> span

	keySummarizedEnd = []byte("summarized-end") // the latest end of any summary
)

// span bounds the jobs of a chunk, so that a reader can skip it. Times are in Unix nanoseconds.
type span struct {
	FirstIndex        uint64
	FirstID, LastID   uint64 // those of arrays and heterogeneous jobs too
	FirstEnd, LastEnd int64
	FirstSubmission   int64
}

func spanOf(jobs []*core.Job) span {
	s := span{FirstIndex: jobs[0].ModifyIndex, FirstID: math.MaxUint64, FirstEnd: math.MaxInt64, FirstSubmission: math.MaxInt64}
	for _, job := range jobs {
		end := clamp(job.EndedAt).UnixNano()
		s.FirstID, s.LastID = min(s.FirstID, uint64(job.ID), uint64(job.WholeID())), max(s.LastID, uint64(job.ID), uint64(job.WholeID()))
		s.FirstEnd, s.LastEnd = min(s.FirstEnd, end), max(s.LastEnd, end)
		s.FirstSubmission = min(s.FirstSubmission, clamp(job.SubmittedAt).UnixNano(), end)
	}
	return s
}

func (s span) mayHave(id core.JobID) bool { return s.FirstID <= uint64(id) && uint64(id) <= s.LastID }

// mayMatch reports whether a filter can take a job of the chunk.
func (s span) mayMatch(f *Filter) bool {
	isAfter := func(t int64, limit time.Time) bool { return !limit.IsZero() && time.Unix(0, t).After(limit) }
	switch {
	case len(f.IDs) > 0 && !slices.ContainsFunc(f.IDs, s.mayHave), time.Unix(0, s.LastEnd).Before(f.Since):
		return false
	case isAfter(s.FirstEnd, f.From.EndedAt), isAfter(s.FirstSubmission, f.Until), isAfter(s.FirstSubmission, f.SubmittedBefore):
		return false
	}
	return true
}

// summaryOf returns a record without the texts that a user can make large.
func summaryOf(record *core.Job) *core.Job {
	job, spec, on := *record, *record.Spec, record.Spec.On()
	spec.Comment, spec.WorkDir, spec.Output, spec.Error, spec.Origin, spec.Terms = "", "", "", "", nil, nil
	kept := core.Terms{
		Licenses: on.Licenses, Reservation: on.Reservation, WCKey: on.WCKey, HetOffset: on.HetOffset, HetSize: on.HetSize,
	}
	if !kept.Empty() {
		spec.Terms = &kept
	}
	pause := job.Paused()
	pause.Next, pause.Rerun, pause.EarlierNodes = core.NextAttempt{}, core.Message{}, ""
	job.SetPause(pause)
	job.Spec, job.Message, job.Coded, job.Awaits = &spec, "", core.Message{}, nil
	return &job
}

func orderKeyOf(job *core.Job) []byte {
	return orderKey(job.ModifyIndex, recordKey(job.ID, AttemptOf(job)))
}

// putChunk stores the summaries of some records, which are in the order of their changes.
func putChunk(tx *bolt.Tx, jobs []*core.Job) error {
	var stored wire.StoredJobs
	for _, job := range jobs {
		encoded, err := encoding.Marshal(wire.FromJob(summaryOf(job)))
		if err != nil {
			return err
		}
		stored.Jobs = append(stored.Jobs, &wire.StoredJob{Job: encoded})
	}
	bounds := spanOf(jobs)
	chunk, chunkErr := proto.Marshal(&stored)
	encodedBounds, boundsErr := binary.Append(nil, binary.BigEndian, bounds)
	if err := errors.Join(chunkErr, boundsErr); err != nil {
		return err
	}
	key := orderKeyOf(jobs[len(jobs)-1])
	return errors.Join(
		tx.Bucket(bucketSummaries).Put(key, compress(chunk)),
		tx.Bucket(bucketSummarySpans).Put(key, encodedBounds),
		raiseTime(tx, keySummarizedEnd, time.Unix(0, bounds.LastEnd)),
	)
}

// chunk is one entry of bucketSummarySpans.
type chunk struct {
	key []byte
	span
}

// chunksAfter lists the chunks that have records behind a mark, in order.
func chunksAfter(tx *bolt.Tx, mark Mark) (list []chunk) {
	spans := tx.Bucket(bucketSummarySpans).Cursor()
	for key, value := spans.Seek(mark); key != nil; key, value = spans.Next() {
		c := chunk{key: bytes.Clone(key)}
		if _, err := binary.Decode(value, binary.BigEndian, &c.span); err != nil { // the chunk itself has a checksum
			c.span = span{LastID: math.MaxUint64, LastEnd: math.MaxInt64}
		}
		list = append(list, c)
	}
	return list
}

// readChunk returns the summaries of a chunk, in the order of their changes.
func readChunk(tx *bolt.Tx, key []byte) (jobs []*core.Job, _ error) {
	var stored wire.StoredJobs
	encoded, err := decompress(tx.Bucket(bucketSummaries).Get(key))
	if err == nil {
		err = proto.Unmarshal(encoded, &stored)
	}
	if err != nil {
		return nil, corruptFile(tx.DB().Path(), err)
	}
	for _, s := range stored.GetJobs() {
		var message wire.Job
		if err := proto.Unmarshal(s.GetJob(), &message); err != nil {
			return nil, corruptFile(tx.DB().Path(), err)
		}
		job, err := wire.ToJob(&message)
		if err != nil {
			return nil, corruptFile(tx.DB().Path(), err)
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// summaries finds summaries by job ID within one transaction. It reads each chunk once.
type summaries struct {
	tx     *bolt.Tx
	unread []chunk // nil before the first search
	byID   map[core.JobID][]*core.Job
}

// of returns the summaries of a job's attempts.
func (s *summaries) of(id core.JobID) ([]*core.Job, error) {
	if s.byID == nil {
		s.unread, s.byID = chunksAfter(s.tx, nil), map[core.JobID][]*core.Job{}
	}
	for at := len(s.unread) - 1; at >= 0; at-- {
		if !s.unread[at].mayHave(id) {
			continue
		}
		jobs, err := readChunk(s.tx, s.unread[at].key)
		if err != nil {
			return nil, err
		}
		for _, job := range jobs {
			s.byID[job.ID] = append(s.byID[job.ID], job)
		}
		s.unread = slices.Delete(s.unread, at, at+1)
	}
	return s.byID[id], nil
}

// has reports whether an attempt has a summary, so that storing its record would count it twice.
func (s *summaries) has(job *core.Job) (bool, error) {
	if job.EndedAt.After(readTime(s.tx, keySummarizedEnd)) {
		return false, nil
	}
	attempts, err := s.of(job.ID)
	return slices.ContainsFunc(attempts, func(old *core.Job) bool {
		return AttemptOf(old) == AttemptOf(job) && old.SubmittedAt.Equal(job.SubmittedAt)
	}), err
}

// without removes the attempts that have a summary from a list.
func (s *summaries) without(jobs []*core.Job) (rest []*core.Job, _ error) {
	for _, job := range jobs {
		isSummarized, err := s.has(job)
		if err != nil {
			return nil, err
		}
		if !isSummarized {
			rest = append(rest, job)
		}
	}
	return rest, nil
}

// addSummaries gives a query the summaries that its filter takes.
func (q *query) addSummaries(tx *bolt.Tx) error {
	for _, c := range slices.Backward(chunksAfter(tx, nil)) {
		isTooOld := q.truncated && time.Unix(0, c.LastEnd).Before(q.found[len(q.found)-1].EndedAt)
		if isTooOld || !c.mayMatch(&q.filter) {
			continue
		}
		jobs, err := readChunk(tx, c.key)
		if err != nil {
			return err
		}
		for _, job := range jobs {
			switch {
			case !q.filter.Takes(job):
			case q.each != nil:
				q.each(job)
			default:
				q.found = append(q.found, job)
			}
		}
		if q.filter.Limit > 0 {
			q.trim()
		}
	}
	return nil
}

// mergeSummaries adds the summaries between two order keys to the first records between them, and keeps the first limit.
func mergeSummaries(tx *bolt.Tx, jobs []*core.Job, after, before Mark, limit int) ([]*core.Job, error) {
	for _, c := range chunksAfter(tx, after) {
		if len(jobs) == limit && c.FirstIndex > jobs[limit-1].ModifyIndex {
			continue
		}
		more, err := readChunk(tx, c.key)
		if err != nil {
			return nil, err
		}
		for _, job := range more {
			if key := orderKeyOf(job); bytes.Compare(key, after) > 0 && bytes.Compare(key, before) < 0 {
				jobs = append(jobs, job)
			}
		}
		slices.SortFunc(jobs, func(a, b *core.Job) int { return bytes.Compare(orderKeyOf(a), orderKeyOf(b)) })
		jobs = jobs[:min(len(jobs), limit)]
	}
	return jobs, nil
}
