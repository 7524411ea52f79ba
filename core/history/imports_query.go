package history

import (
	"bytes"
	"cmp"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// candidate is a batch that may have jobs for a query.
type candidate struct {
	number  batchNumber
	lastEnd time.Time // zero: not known
}

// queryImported adds the imported jobs to what a query has found, which is sorted.
func (h *History) queryImported(q *query) error {
	limit := q.filter.Limit
	var oldest time.Time // once the list is truncated, jobs that ended before this cannot enter it
	trim := func() {
		if q.trim(); q.truncated {
			oldest = q.found[limit-1].EndedAt
		}
	}
	trim()
	err := h.scanImported(q, func(lastEnd time.Time) bool {
		if limit > 0 && len(q.found) > limit+limit/8 {
			trim()
		}
		return lastEnd.IsZero() || !lastEnd.Before(oldest)
	}, func(job *core.Job) { q.found = append(q.found, job) })
	trim()
	return err
}

// scanImported gives the imported jobs that the filter takes to each. It goes from the newest batch to the oldest while
// more returns true. Each batch is read in a transaction of its own, and several are decoded at once.
func (h *History) scanImported(q *query, more func(lastEnd time.Time) bool, each func(*core.Job)) error {
	var candidates []candidate
	err := h.db.View(func(tx *bolt.Tx) error {
		if len(q.filter.IDs) > 0 {
			candidates = batchesOfIDs(tx, q.filter.IDs)
		} else {
			candidates = batchesOfPeriod(tx, &q.filter)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for group := range slices.Chunk(candidates, min(max(runtime.GOMAXPROCS(0)/2, 1), 8)) {
		if !more(group[0].lastEnd) {
			break
		}
		jobs, errs := make([][]*core.Job, len(group)), make([]error, len(group))
		var decoding sync.WaitGroup
		for i, c := range group {
			decoding.Go(func() { jobs[i], errs[i] = h.importedJobs(c.number, &q.filter) })
		}
		decoding.Wait()
		if err := cmp.Or(errs...); err != nil {
			return err
		}
		for _, job := range slices.Concat(jobs...) {
			each(job)
		}
	}
	return nil
}

func batchesOfPeriod(tx *bolt.Tx, f *Filter) (found []candidate) {
	at := func(value []byte) time.Time { return time.Unix(0, int64(number(value[:8]))) }
	after := func(t, limit time.Time) bool { return !limit.IsZero() && t.After(limit) }
	oldest, ends := endedPrefix(f.Since), tx.Bucket(bucketBatchEnds).Cursor()
	for key, span := ends.Last(); key != nil && bytes.Compare(key, oldest) >= 0; key, span = ends.Prev() {
		firstEnd, firstSubmission := at(span), at(span[8:])
		if !after(firstEnd, f.From.EndedAt) && !after(firstSubmission, f.Until) && !after(firstSubmission, f.SubmittedBefore) {
			found = append(found, candidate{batchNumber(key[8:]), at(key)})
		}
	}
	return found
}

func batchesOfIDs(tx *bolt.Tx, ids []core.JobID) (found []candidate) {
	numbers := map[batchNumber]bool{}
	jobs, arrays := tx.Bucket(bucketImported).Cursor(), tx.Bucket(bucketImportedArrays).Cursor()
	for _, id := range ids {
		prefix := idPrefix(id)
		for key, value := jobs.Seek(prefix); bytes.HasPrefix(key, prefix); key, value = jobs.Next() {
			numbers[batchNumber(value)] = true
		}
		for key, _ := arrays.Seek(prefix); bytes.HasPrefix(key, prefix); key, _ = arrays.Next() {
			numbers[batchNumber(key[len(prefix):])] = true
		}
	}
	for n := range maps.Keys(numbers) {
		found = append(found, candidate{number: n})
	}
	return found
}

// importedJobs returns the jobs of a batch that a filter takes.
func (h *History) importedJobs(at batchNumber, f *Filter) (jobs []*core.Job, err error) {
	var stored wire.StoredJobs
	if err := h.db.View(func(tx *bolt.Tx) error { return h.readPart(tx, at, keyBatchJobs, &stored) }); err != nil {
		return nil, err
	}
	for _, s := range stored.GetJobs() {
		named := len(f.IDs) == 0 || slices.Contains(f.IDs, core.JobID(s.GetId())) || slices.Contains(f.IDs, core.JobID(s.GetWholeId()))
		if !named || len(f.Users) > 0 && !slices.Contains(f.Users, s.GetUser()) {
			continue
		}
		var message wire.Job
		if err := proto.Unmarshal(s.GetJob(), &message); err != nil {
			return nil, err
		}
		job, err := wire.ToJob(&message)
		if err != nil {
			return nil, err
		}
		if f.Takes(job) {
			jobs = append(jobs, job)
		}
	}
	return jobs, nil
}

// maxCachedBatches bounds the decoded batches of one call of importedSteps, at about a megabyte each.
const maxCachedBatches = 64

// importedSteps is Steps for imported jobs.
func (h *History) importedSteps(jobs []core.JobID, from core.StepKey, limit int) (steps []core.Step, more bool, err error) {
	cache, size := map[batchNumber]*batch{}, 0
	err = h.db.View(func(tx *bolt.Tx) error {
		for _, id := range jobs {
			ofJob, err := h.stepsOfID(tx, id, cache)
			if err != nil {
				return err
			}
			for _, step := range ofJob {
				if step.Compare(from) < 0 {
					continue
				}
				if more = len(steps) == limit || size > maxStepPage; more {
					return nil
				}
				steps, size = append(steps, step), size+step.Size()
			}
		}
		return nil
	})
	return steps, more, err
}

// stepsOfID returns the steps of all imported jobs with an ID, in key order.
func (h *History) stepsOfID(tx *bolt.Tx, id core.JobID, cache map[batchNumber]*batch) (steps []core.Step, err error) {
	prefix, index := idPrefix(id), tx.Bucket(bucketImported).Cursor()
	for key, value := index.Seek(prefix); bytes.HasPrefix(key, prefix); key, value = index.Next() {
		at, submitted := batchNumber(value), int64(number(key[len(prefix):]))
		if cache[at] == nil {
			if len(cache) == maxCachedBatches {
				clear(cache)
			}
			if cache[at], err = h.readBatch(tx, at); err != nil {
				return nil, err
			}
		}
		for i, job := range cache[at].jobs {
			if core.JobID(job.GetId()) != id || job.GetSubmittedUnixNano() != submitted {
				continue
			}
			var message wire.StepBatch
			if err := proto.Unmarshal(cache[at].steps[i], &message); err != nil {
				return nil, err
			}
			decoded, err := wire.ToSteps(message.GetSteps())
			if err != nil {
				return nil, err
			}
			steps = append(steps, decoded...)
		}
	}
	slices.SortStableFunc(steps, func(a, b core.Step) int { return a.Compare(b.StepKey) })
	return steps, nil
}
