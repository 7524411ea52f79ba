package history

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// keyPeriods has the periods whose jobs were all imported, as pairs of times. It is the position of an import.
var keyPeriods = []byte("imported")

const batchIDBytes = 16

// Import stores the jobs of a batch that are new, or that were read later than the stored version and differ from it,
// and returns their number. It skips jobs of which the history has a record of Rowel's own. The order in which batches
// arrive does not change the result. An invalid job gives an Invalid error, and nothing is stored.
func (h *History) Import(in *wire.ImportBatch) (stored int, err error) {
	all, err := encodeBatch(in)
	if err != nil {
		return 0, err
	}
	err = h.db.Update(func(tx *bolt.Tx) error {
		if err := errors.Join(addPeriods(tx, in.GetImported()), adoptPruned(tx, in.GetPrunedUnixNano())); err != nil || len(in.GetId()) == 0 {
			return err
		}
		taken, err := h.makeRoom(tx, all)
		if err != nil {
			return err
		}
		fresh := batch{head: all.head}
		for _, i := range taken {
			fresh.jobs, fresh.steps = append(fresh.jobs, all.jobs[i]), append(fresh.steps, all.steps[i])
			if err := putScript(tx, storedKey(all.jobs[i]), in.GetJobs()[i].GetScript()); err != nil {
				return err
			}
		}
		ids := tx.Bucket(bucketBatchIDs)
		if ids.Get(in.GetId()) != nil {
			if len(taken) == 0 {
				return nil
			}
			fresh.head.Id = []byte(rand.Text()[:batchIDBytes]) // another part of the batch has its ID
		}
		sequence, err := tx.Bucket(bucketBatches).NextSequence()
		at := batchNumber(binary.BigEndian.AppendUint32(nil, uint32(sequence)))
		stored = len(taken)
		return errors.Join(err, ids.Put(fresh.head.GetId(), at[:]), fresh.write(tx, at))
	})
	if err != nil {
		return 0, fmt.Errorf("store imported jobs: %w", err)
	}
	return stored, nil
}

// encodeBatch validates a batch, and returns it in the stored form.
func encodeBatch(in *wire.ImportBatch) (*batch, error) {
	b := &batch{head: &wire.ImportBatch{Id: in.GetId(), ReadUnixNano: in.GetReadUnixNano()}}
	for _, imported := range in.GetJobs() {
		job, problem := checkImported(imported)
		if len(in.GetId()) != batchIDBytes {
			problem = "its batch needs an ID of 16 bytes"
		}
		if problem != "" {
			return nil, core.Refuse(core.Invalid, "history_import_invalid", imported.GetJob().GetId(), problem)
		}
		record, jobErr := proto.Marshal(imported.GetJob())
		steps, err := proto.Marshal(&wire.StepBatch{Steps: imported.GetSteps()})
		if err := cmp.Or(jobErr, err); err != nil {
			return nil, err
		}
		b.steps = append(b.steps, steps)
		b.jobs = append(b.jobs, &wire.StoredJob{
			Id: uint64(job.ID), SubmittedUnixNano: job.SubmittedAt.UnixNano(), EndedUnixNano: job.EndedAt.UnixNano(),
			WholeId: uint64(job.WholeID()), User: job.Spec.User, Digest: imported.GetDigest(), Job: record,
		})
	}
	return b, nil
}

func checkImported(m *wire.ImportedJob) (job *core.Job, problem string) {
	job, err := wire.ToJob(m.GetJob())
	switch {
	case err != nil:
		return nil, err.Error()
	case job.ID == 0, !job.State.Terminal(), job.Imported() == "":
		return nil, "it needs an ID, a final state and the field imported"
	case !clamp(job.SubmittedAt).Equal(job.SubmittedAt), !clamp(job.EndedAt).Equal(job.EndedAt):
		return nil, "its submission and its end must lie between 1970 and 2242"
	}
	for _, record := range m.GetSteps() {
		step, err := wire.ToStep(record)
		if err != nil || step.Job != job.ID || !step.JobSubmittedAt.Equal(job.SubmittedAt) || step.Imported == "" {
			return nil, fmt.Sprintf("step %s is invalid, or belongs to another job", step.ID)
		}
	}
	return job, ""
}

// makeRoom returns the positions of the jobs to store, and removes their earlier versions.
func (h *History) makeRoom(tx *bolt.Tx, b *batch) (taken []int, err error) {
	summarized := &summaries{tx: tx}
	keys, outdated := map[string]bool{}, map[batchNumber]bool{}
	for i, job := range b.jobs {
		key := storedKey(job)
		at, digest, found := locate(tx, key)
		if keys[string(key)] || (found && digest == job.GetDigest()) || isOwn(tx, summarized, job.GetId(), job.GetSubmittedUnixNano()) {
			continue
		}
		if found {
			var head wire.ImportBatch
			if err := h.readPart(tx, at, keyBatchHead, &head); err != nil {
				return nil, err
			}
			if head.GetReadUnixNano() >= b.head.GetReadUnixNano() {
				continue
			}
			outdated[at] = true
		}
		keys[string(key)], taken = true, append(taken, i)
	}
	for at := range outdated {
		if _, err := h.remove(tx, at, func(key []byte) bool { return keys[string(key)] }); err != nil {
			return nil, err
		}
	}
	return taken, nil
}

// isOwn reports whether Rowel has a record of its own of a job: it moved from Slurm with its ID and submission time.
func isOwn(tx *bolt.Tx, summarized *summaries, id uint64, submitted int64) bool {
	prefix, records := idPrefix(core.JobID(id)), tx.Bucket(bucketJobs).Cursor()
	for key, value := records.Seek(prefix); bytes.HasPrefix(key, prefix); key, value = records.Next() {
		if job, err := decodeRecord(key, value); err == nil && job.SubmittedAt.UnixNano() == submitted {
			return true
		}
	}
	attempts, _ := summarized.of(core.JobID(id)) // queries report a corrupt chunk
	return slices.ContainsFunc(attempts, func(job *core.Job) bool { return job.SubmittedAt.UnixNano() == submitted })
}

// PlanImport returns the positions of the keys whose jobs Import would store, and the periods that are complete.
func (h *History) PlanImport(keys []*wire.JobKey) (missing []uint32, imported []*wire.ImportPeriod, err error) {
	err = h.db.View(func(tx *bolt.Tx) error {
		summarized := &summaries{tx: tx}
		for i, key := range keys {
			id, submitted := key.GetId(), key.GetSubmittedUnixNano()
			_, digest, found := locate(tx, jobKey(id, submitted))
			if (!found || digest != key.GetDigest()) && !isOwn(tx, summarized, id, submitted) {
				missing = append(missing, uint32(i))
			}
		}
		imported = periods(tx)
		return nil
	})
	return missing, imported, err
}

// Size returns the bytes that Retention.MaxSize bounds.
func (h *History) Size() (size int64, err error) {
	err = h.db.View(func(tx *bolt.Tx) error {
		size = h.used(tx)
		return nil
	})
	return size, err
}

func periods(tx *bolt.Tx) (list []*wire.ImportPeriod) {
	for value := tx.Bucket(bucketMeta).Get(keyPeriods); len(value) >= 16; value = value[16:] {
		list = append(list, &wire.ImportPeriod{Since: int64(number(value[:8])), Until: int64(number(value[8:16]))})
	}
	return list
}

// joinPeriods returns the value of keyPeriods with more periods.
func joinPeriods(tx *bolt.Tx, more []*wire.ImportPeriod) (value []byte) {
	list := append(periods(tx), more...)
	slices.SortFunc(list, func(a, b *wire.ImportPeriod) int { return cmp.Compare(a.GetSince(), b.GetSince()) })
	for len(list) > 0 {
		since, until := list[0].GetSince(), list[0].GetUntil()
		for list = list[1:]; len(list) > 0 && list[0].GetSince() <= until; list = list[1:] {
			until = max(until, list[0].GetUntil())
		}
		if since < until {
			value = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(value, uint64(since)), uint64(until))
		}
	}
	return value
}

func addPeriods(tx *bolt.Tx, more []*wire.ImportPeriod) error {
	if len(more) == 0 {
		return nil
	}
	return tx.Bucket(bucketMeta).Put(keyPeriods, joinPeriods(tx, more))
}

// pruneBatch drops the oldest batch if all its jobs ended before a time, and returns their number.
func (h *History) pruneBatch(ctx context.Context, keep Retention, oldest time.Time) (dropped int, err error) {
	var lastEnd time.Time
	var at batchNumber
	var head wire.ImportBatch
	err = h.db.View(func(tx *bolt.Tx) error {
		key, _ := tx.Bucket(bucketBatchEnds).Cursor().First()
		if len(key) != 8+numberBytes || bytes.Compare(key, endedPrefix(oldest)) >= 0 {
			return nil
		}
		lastEnd = time.Unix(0, int64(number(key[:8])))
		at = batchNumber(key[8:])
		return h.readPart(tx, at, keyBatchHead, &head)
	})
	if err != nil || head.GetId() == nil {
		return 0, err
	}
	if keep.KeptBatch != nil {
		if kept, err := keep.KeptBatch(ctx, head.GetId()); !kept {
			return 0, err
		}
	}
	err = h.db.Update(func(tx *bolt.Tx) (err error) {
		dropped, err = h.remove(tx, at, func([]byte) bool { return true })
		return errors.Join(err, raiseTime(tx, keyPruned, lastEnd))
	})
	return dropped, err
}
